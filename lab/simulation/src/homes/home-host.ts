// A host with the agent's own tunnel and reports, on a model of WireGuard and of the relay over
// TCP.

import { PathReporter, pingEveryMs, Tunnel, type TcpRelay } from '@skein/agent';
import { every, type Time } from '@skein/basics';
import type { PlannedPeer, TunnelPlan } from '@skein/dataplane';
import type { Peer } from '@skein/kernel';
import { silentLogger as logger, type Messenger } from '@skein/messaging';
import { defaultTunnelPort as port, type TunnelPeer } from '@skein/share';
import type { Random } from '../random';
import { TunnelDisk } from '../system/host-tunnel';
import type { Arrival, Internet, Lan, Machine } from './internet';

/** A peer of the WireGuard device. */
interface Session {
  readonly publicKey: string;
  planned: string | undefined;
  endpoint: string | undefined;
  hasSession: boolean;
  receivedBytes: number;
  triedAt: number;
}

export interface HomeHostOptions {
  readonly id: string;
  readonly lan: Lan;
  readonly addresses: readonly string[];
  readonly isManager: boolean;
  readonly internet: Internet<HomeHost>;
  readonly messenger: Pick<Messenger, 'request' | 'connected'>;
  readonly random: Random;
  readonly time: Time;
}

/** WireGuard repeats a handshake no sooner. */
const handshakeEveryMs = 5_000;
const netns = 'skein-tunnel';

export class HomeHost implements Machine {
  readonly id: string;
  readonly lan: Lan;
  readonly addresses: readonly string[];
  isOn = true;
  /** As its kernel has it. */
  plan: TunnelPlan | undefined;
  private readonly tunnel: Tunnel;
  /** By host id. */
  private sessions = new Map<string, Session>();
  /** The managers to which it has a connection for packets. */
  private connected = new Set<string>();

  constructor(readonly options: HomeHostOptions) {
    const { id: hostId, lan, addresses, isManager, messenger, random, time } = options;
    this.id = hostId;
    this.lan = lan;
    this.addresses = addresses;
    const tunnel = (this.tunnel = new Tunnel({
      hostId,
      port,
      netnsPrefix: 'skein-',
      underlay: { tunnelMtu: 1_420 },
      storage: new TunnelDisk(random),
      kernel: { peers: async () => this.found() },
      tcpRelay: isManager ? undefined : this.tcpRelay(),
      mailbox: {
        post: ({ kind }) => {
          if (kind === 'program') time.soon(() => this.program());
          if (kind === 'handshakesRead') void reporter.follow();
        },
      },
      messenger,
      time,
      logger,
    }));
    const reporter = new PathReporter({
      hostId,
      tunnel,
      otherAddresses: () => addresses.slice(1),
      rttMsTo: () => 1,
      accepts: async () => true,
      messenger,
      time,
    });
    every(time, pingEveryMs, () => this.sendToAll());
    every(time, handshakeEveryMs / 10, () => this.sendToAll(({ hasSession }) => !hasSession));
  }

  get peers(): readonly TunnelPeer[] {
    return this.tunnel.peers;
  }

  async take(peers: readonly TunnelPeer[]): Promise<void> {
    if (!this.isOn) return;
    await this.tunnel.follow(peers);
    this.program();
  }

  peerFor(other: HomeHost): PlannedPeer | undefined {
    return this.plan?.peers.find(({ host }) => host === other.id);
  }

  /** Whether a packet of its WireGuard device would be accepted by that of the other. */
  reaches(other: HomeHost): boolean {
    const session = this.sessions.get(other.id);
    const isKnown = session?.hasSession === true && other.sessions.has(this.id);
    return isKnown && this.deliver(session, true)?.machine === other;
  }

  private program(): void {
    const { plan } = this.tunnel;
    const before = this.sessions;
    this.plan = plan;
    this.sessions = new Map();
    for (const { host, keys } of plan?.peers ?? []) {
      const { publicKey, endpoint } = keys[0]!;
      const fresh = {
        publicKey,
        planned: endpoint,
        endpoint,
        receivedBytes: 0,
        triedAt: -Infinity,
      };
      const known = before.get(host);
      const session = known?.publicKey === publicKey ? known : { ...fresh, hasSession: false };
      if (endpoint !== undefined && endpoint !== session.planned) session.endpoint = endpoint;
      session.planned = endpoint;
      this.sessions.set(host, session);
    }
    this.sendToAll(({ hasSession }) => !hasSession);
    this.tunnel.programmed(plan, false);
  }

  /** The nested device has a session with each peer whose relay has one. */
  private found(): Peer[] {
    return [...this.sessions].flatMap(
      ([id, { publicKey, endpoint, hasSession, receivedBytes }]) => {
        const peer = { kind: 'peer', netns, publicKey, allowed: [] } as const;
        const relay = this.plan?.peers.find(({ host }) => host === id)?.relay ?? '';
        const status = { hasSession, receivedBytes, sentBytes: 0 };
        const nested = { ...status, hasSession: this.sessions.get(relay)?.hasSession === true };
        return [
          { ...peer, device: 'wg0', status, ...(endpoint && { endpoint }) },
          { ...peer, device: 'wgr0', status: nested },
        ];
      },
    );
  }

  /** Sends a ping or a handshake, and takes the answer. */
  private sendToAll(isDue: (session: Session) => boolean = () => true): void {
    const now = this.options.time.monotonicMs();
    for (const [id, session] of this.sessions) {
      if (!isDue(session)) continue;
      if (!session.hasSession && now - session.triedAt < handshakeEveryMs) continue;
      session.triedAt = now;
      const arrival = this.deliver(session);
      const theirs = arrival?.machine.id === id && arrival.machine.receive(this, arrival.from);
      const answer = theirs ? arrival.machine.deliver(theirs) : undefined;
      if (!theirs || answer?.machine !== this) continue;
      this.receive(arrival.machine, answer.from);
      session.hasSession = theirs.hasSession = true;
    }
  }

  /** WireGuard sends to where the last packet has come from. */
  private receive(sender: HomeHost, from: string): Session | undefined {
    const session = this.sessions.get(sender.id);
    if (session === undefined || session.publicKey !== sender.plan?.keys[0]?.publicKey)
      return undefined;
    session.endpoint = from;
    session.receivedBytes += 1;
    return session;
  }

  private deliver({ endpoint }: Session, isTrial = false): Arrival<HomeHost> | undefined {
    const { internet } = this.options;
    if (endpoint === undefined || !this.isOn) return undefined;
    const machine = internet.machines.find((other) => endpoint === other.placeOverTcp);
    if (machine === undefined) return internet.send(this, endpoint, isTrial);
    const isConnected = this.connected.has(machine.id) || machine.connected.has(this.id);
    return machine.isOn && isConnected ? { machine, from: this.placeOverTcp } : undefined;
  }

  /** Where the WireGuard of a host at the other end of a connection sees this one. */
  private get placeOverTcp(): string {
    return `127.0.0.1:${1_024 + this.options.internet.machines.indexOf(this)}`;
  }

  private tcpRelay(): TcpRelay {
    const { internet } = this.options;
    const managerOf = (host: string): HomeHost | undefined =>
      internet.machines.find(({ id, options }) => id === host && options.isManager);
    return {
      offers: (host) => managerOf(host) !== undefined,
      keep: async (wishes) => {
        this.connected = new Set(wishes.map(({ host }) => host));
        return wishes.map(({ host, publicKey, endpoints, mayReturn }) => {
          const manager = managerOf(host)!;
          const answers = (to: string): boolean =>
            internet.send(this, to, true)?.machine === manager;
          const isTalking = this.sessions.get(host)?.hasSession === true;
          const returnTo = mayReturn && isTalking ? endpoints.find(answers) : undefined;
          if (returnTo !== undefined) this.connected.delete(host);
          return { publicKey, endpoint: manager.placeOverTcp, returnTo };
        });
      },
    };
  }
}
