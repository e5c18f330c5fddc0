// A host without kernel and gossip. It has its own credential and NATS connection, registers and sends heartbeats with the agent's
// classes, and confirms what the registry sends.

import {
  HeartbeatLoop,
  limitReports,
  PushChunks,
  ShareIntake,
  type AgentEvent,
  type HostReports,
  type ProgramReply,
  type ProgramRequest,
} from '@skein/agent';
import { silentLogger, type Messenger } from '@skein/messaging';
import { systemTime } from '@skein/machine';
import { ServiceTransport } from '@skein/service-boot';
import { serveControllers } from '@skein/simulation';
import { HeartbeatController } from '../../../../apps/host-agent/src/actor/heartbeat.controller';
import { ShareController } from '../../../../apps/host-agent/src/actor/share.controller';

/** One in this many hosts keeps its share and checks the digests. The shares of all hosts would not fit into one process. */
const checkingEvery = 20;
const bootId = 'boot-1';
const features = ['rest'];

export const hostIdOf = (index: number): string => `h${index + 1}`;

export class SimulatedHost {
  readonly id: string;
  /** More than one means that the host was marked as down. */
  registrations = 0;
  snapshots = 0;
  /** Pushes that did not fit the host's share. */
  refusals = 0;
  /** When the latest heartbeat that got a lease was sent. */
  leasedAt = 0;
  readonly #chunks = new PushChunks();
  readonly #intake: ShareIntake | undefined;
  #programmed = { programmed: 0, digest: '' };
  #reports: HostReports = { opinions: [], reachability: [] };
  #heartbeats: HeartbeatLoop | undefined;

  constructor(
    private readonly index: number,
    private readonly messenger: Messenger,
  ) {
    this.id = hostIdOf(index);
    this.#intake = index % checkingEvery === 0 ? new ShareIntake() : undefined;
  }

  /** Resolves when the host is registered. */
  start(): Promise<void> {
    const { id, index, messenger } = this;
    // From the range that is reserved for benchmarks. Nothing is sent there.
    const vtep = `198.18.${(index + 1) >> 8}.${(index + 1) & 255}`;
    const registration = { id, name: id, vtep, gossip: `${vtep}:7946`, underlayMtu: 1_500, bootId };
    const shares = new ShareController({ program: async (push) => this.#program(push) });
    const calls = new HeartbeatController({ beatNow: async () => this.#heartbeats?.beatNow() });
    serveControllers(new ServiceTransport(messenger, id), [shares, calls]);
    return new Promise((resolve, reject) => {
      const post = (event: AgentEvent): void => {
        if (event.kind === 'leaseGranted') this.leasedAt = event.sentAt.monotonicMs;
        if (event.kind === 'tooOld') reject(event.refusal);
        if (event.kind !== 'registered') return;
        this.registrations += 1;
        resolve();
      };
      this.#heartbeats = new HeartbeatLoop({
        messenger,
        time: systemTime,
        logger: silentLogger,
        registration: () => ({ ...registration, features }),
        heartbeat: () => ({
          host: id,
          bootId,
          repairs: {},
          features,
          ...this.#programmed,
          ...this.#reports,
        }),
        mailbox: { post },
      });
      this.#heartbeats.start();
    });
  }

  /** From now on, heartbeats are those of an agent whose gossip and probes reach all these hosts. */
  reach(hosts: readonly string[], network: string): void {
    const others = hosts.filter((host) => host !== this.id);
    this.#reports = limitReports(this.id, {
      opinions: others.map((host) => ({ host, state: 'alive', incarnation: 1 })),
      reachability: others.map((host) => ({ host, network, state: 'ok', rttMs: 0.123 })),
    });
  }

  stop(): Promise<void> {
    this.#heartbeats?.stop();
    return this.messenger.drain();
  }

  #program(request: ProgramRequest): ProgramReply {
    const push = this.#chunks.take(request);
    if (typeof push === 'number') return this.#reply({ partsHeld: push });
    if (push === null || push.revision < this.#programmed.programmed) {
      return this.#reply({ snapshotWanted: true });
    }
    if (this.#intake?.take(push) === false) {
      this.refusals += 1;
      return this.#reply({ snapshotWanted: true });
    }
    if (push.kind === 'snapshot') this.snapshots += 1;
    this.#programmed = { programmed: push.revision, digest: push.digest };
    return this.#reply({});
  }

  #reply(more: Partial<ProgramReply>): ProgramReply {
    const { id: host } = this;
    return { host, bootId, ...this.#programmed, snapshotWanted: false, faults: [], ...more };
  }
}
