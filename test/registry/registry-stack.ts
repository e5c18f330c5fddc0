// NATS, one consensus replica, ipam and registries in separate processes. The test simulates the agents and talks to all of them through
// NATS. It does not change the kernel.

import { spawn, type ChildProcess } from 'node:child_process';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import {
  agentStatusContract,
  heartbeatContract,
  programContract,
  registerHostContract,
  type Reachability,
  type Share,
} from '@skein/contracts';
import { builtProgram, inherited } from '@skein/harness';
import { Messenger } from '@skein/messaging';
import { KeptShare } from '@skein/share';
import { startNatsServer, type NatsServer } from '../support/nats-server';

export class Service {
  constructor(
    readonly child: ChildProcess,
    readonly name: string,
  ) {}

  async kill(signal: NodeJS.Signals): Promise<number | null> {
    if (this.child.exitCode !== null || this.child.signalCode !== null) return this.child.exitCode;
    const ended = new Promise<number | null>((resolve) => this.child.once('exit', resolve));
    this.child.kill(signal);
    return ended;
  }

  async residentMib(): Promise<number> {
    const status = await readFile(`/proc/${this.child.pid ?? 0}/status`, 'utf8');
    return Number(/^VmRSS:\s+(\d+) kB/m.exec(status)?.[1]) / 1_024;
  }
}

export class RegistryStack {
  readonly #services: Service[] = [];
  readonly #agents: SimulatedAgent[] = [];

  private constructor(
    readonly folder: string,
    readonly nats: NatsServer,
    readonly messenger: Messenger,
    readonly environmentOf: (app: string) => Record<string, string>,
  ) {}

  static async start(
    environmentOf: (app: string) => Record<string, string> = () => ({}),
  ): Promise<RegistryStack> {
    const folder = await mkdtemp(join(tmpdir(), 'skein-registry-'));
    const nats = await startNatsServer();
    const messenger = await Messenger.connect({ servers: [nats.url], name: 'test' });
    const stack = new RegistryStack(folder, nats, messenger, environmentOf);
    const dataDir = join(folder, 'm1');
    const environment = { SKEIN_VOTERS: 'm1', SKEIN_DATA_DIR: dataDir };
    await stack.service('consensus', 'm1', environment);
    await stack.service('ipam', 'ipam-1', {});
    return stack;
  }

  registry(id: string): Promise<Service> {
    return this.service('registry', id, { SKEIN_DATA_DIR: join(this.folder, id) });
  }

  async service(app: string, id: string, environment: Record<string, string>): Promise<Service> {
    const child = spawn(process.execPath, [builtProgram(app)], {
      stdio: ['ignore', 'pipe', 'inherit', 'pipe'],
      env: {
        ...inherited,
        SKEIN_NATS_URL: this.nats.url,
        SKEIN_REPLICA_ID: id,
        SKEIN_READY_FD: '3',
        SKEIN_CHECK_REPLIES: '1',
        SKEIN_LOG_LEVEL: process.env['TEST_LOG_LEVEL'] ?? 'error',
        ...this.environmentOf(app),
        ...environment,
      },
    });
    child.stdout?.pipe(process.stderr);
    await new Promise<void>((resolve, reject) => {
      child.stdio[3]?.once('data', () => resolve());
      child.once('exit', (code) => reject(new Error(`${app} ended with ${code}`)));
    });
    const service = new Service(child, `${app} ${id}`);
    this.#services.push(service);
    return service;
  }

  async agent(id: string, number: number): Promise<SimulatedAgent> {
    const agent = new SimulatedAgent(id, number, this.nats.url);
    this.#agents.push(agent);
    await agent.start();
    return agent;
  }

  async stop(): Promise<void> {
    for (const agent of this.#agents) await agent.kill();
    for (const service of this.#services.toReversed()) await service.kill('SIGKILL');
    await this.messenger.drain();
    await this.nats.stop();
    await rm(this.folder, { recursive: true, force: true });
  }
}

/** Accepts pushes, registers and sends heartbeats like a real agent, but has no kernel. */
export class SimulatedAgent {
  readonly kept = new KeptShare();
  programmed = 0;
  pushes = 0;
  bootId = 'boot-1';
  /** Hosts that its gossip considers dead, and alive. */
  dead: string[] = [];
  alive: string[] = [];
  /** The reachability of other hosts that it reports. */
  reachability: Reachability[] = [];
  #messenger: Messenger | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(
    readonly id: string,
    readonly number: number,
    readonly natsUrl: string,
  ) {}

  async start(): Promise<void> {
    const messenger = await Messenger.connect({ servers: [this.natsUrl], name: this.id });
    this.#messenger = messenger;
    const instance = this.id;
    messenger.serve(
      programContract,
      (push) => {
        this.pushes += 1;
        const fits = push.kind === 'snapshot' || push.base === this.programmed;
        if (push.kind === 'snapshot') this.kept.replace(push.share);
        else if (fits) this.kept.apply(push.delta);
        if (fits) this.programmed = push.revision;
        return { ...this.#report(), snapshotWanted: !fits, faults: [] };
      },
      { instance },
    );
    messenger.serve(
      agentStatusContract,
      () => ({ ...this.#report(), networks: [], repairs: {}, members: [], rows: this.#rows() }),
      { instance },
    );
    await this.register();
    this.#timer = setInterval(() => void this.#beat(), 250);
  }

  /** Stops at once, like a crashed agent. */
  async kill(): Promise<void> {
    clearInterval(this.#timer);
    const messenger = this.#messenger;
    this.#messenger = undefined;
    await messenger?.drain();
  }

  async register(): Promise<void> {
    const { id, number, bootId } = this;
    await this.#messenger?.request(
      registerHostContract,
      {
        id,
        name: id,
        vtep: `192.0.2.${number}`,
        gossip: `192.0.2.${number}:7946`,
        underlayMtu: 1_500,
        bootId,
      },
      { retryUnavailable: true, timeoutMs: 10_000 },
    );
  }

  get share(): Share {
    return this.kept.toShare();
  }

  async #beat(): Promise<void> {
    const { programmed, digest } = this.#report();
    const think = (state: 'dead' | 'alive', hosts: readonly string[]) =>
      hosts.map((each) => ({ host: each, state, incarnation: 1 }));
    const opinions = [...think('dead', this.dead), ...think('alive', this.alive)];
    const { id: host, bootId, reachability } = this;
    try {
      const reply = await this.#messenger?.request(
        heartbeatContract,
        { host, bootId, programmed, digest, repairs: {}, opinions, reachability },
        { timeoutMs: 1_000 },
      );
      if (reply?.registerAgain) await this.register();
    } catch {
      // The next heartbeat tries again.
    }
  }

  #report() {
    const { id: host, bootId, programmed, kept } = this;
    return { host, bootId, programmed, digest: kept.digest };
  }

  #rows() {
    return this.share.endpoints
      .filter(({ host }) => host !== this.id)
      .flatMap(({ networkId, mac, addresses }) => [
        { networkId, kind: 'fdb' as const, key: mac, value: 'vxlan0' },
        ...addresses.map((address) => {
          const key = address.split('/')[0] ?? '';
          return { networkId, kind: 'neighbor' as const, key, value: mac };
        }),
      ]);
  }
}
