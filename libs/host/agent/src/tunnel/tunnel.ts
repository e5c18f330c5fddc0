// The tunnel of this host over time: follows its peers in the share, reads their handshakes, and plans again. A host without peers has no
// key, no timer and no plan.

import { Waiters, type Time } from '@skein/basics';
import type {
  ParsedRequestOf,
  Share,
  ShareNetwork,
  TunnelStatus,
  tunnelStatusContract,
} from '@skein/contracts';
import { tunnelNetns, type Kernel, type Peer } from '@skein/kernel';
import type { TunnelPeer } from '@skein/share';
import type { PlannedPeer, TunnelPlan } from '@skein/dataplane';
import { fault, type Fault } from '@skein/problems';
import type { Poster } from '../mailbox';
import { FirstHandshakes } from './first-handshakes';
import { HandshakeOrder } from './handshake-order';
import { keepEncrypted } from './kept-encryption';
import { OwnKeys, type KeyStorage, type OwnKeysOptions } from './own-keys';
import { PathFinder, type TcpPath, type TcpWish } from './path-finder';
import { PathReport } from './path-report';
import { onSameDevices, planTunnel, reachedPeers, stillIn, usesOldKey } from './tunnel-plan';

/** What outlives the agent and the boot. */
export interface TunnelStorage extends KeyStorage {
  readonly encrypted: readonly ShareNetwork[];
  saveEncrypted(networks: readonly ShareNetwork[]): void;
  readonly plan: TunnelPlan | undefined;
  savePlan(plan: TunnelPlan | undefined): void;
}

/** Carries packets to the managers over TCP. */
export interface TcpRelay {
  offers(host: string): boolean;
  /**
   * Keeps exactly these paths, for this host's ports. Undefined if that is in doubt. Never rejects.
   */
  keep(wishes: readonly TcpWish[], ownPorts: readonly number[]): Promise<TcpPath[] | undefined>;
}

export interface TunnelOptions extends OwnKeysOptions {
  /** Absent: this host uses only UDP. */
  readonly tcpRelay?: TcpRelay | undefined;
  readonly netnsPrefix: string;
  readonly underlay: { readonly tunnelMtu: number };
  readonly storage: TunnelStorage;
  readonly kernel: Pick<Kernel, 'peers'>;
  readonly mailbox: Poster;
  readonly time: Pick<Time, 'after' | 'monotonicMs'>;
}

/**
 * Between readings of the handshakes. While one is awaited, the pause is a fraction of the time
 * since the last change.
 */
const readEveryMs = { least: 15, most: 5_000, betweenSites: 1_000, fraction: 1 / 4 } as const;

export class Tunnel {
  readonly paths: PathFinder;
  readonly #keys: OwnKeys;
  readonly #first: FirstHandshakes;
  readonly #handshakeOrder: HandshakeOrder;
  /** Undefined before the first share. */
  #peers: readonly TunnelPeer[] | undefined;
  #overruled: readonly ShareNetwork[] = [];
  #found: readonly Peer[] = [];
  #plan: TunnelPlan | undefined;
  /** The plan that the kernel has, and when it got it. */
  #programmed: TunnelPlan | undefined;
  #programmedAt = 0;
  /** The kernel has refused to replace rows, so it may send with other keys than the plan says. */
  #isInDoubt = false;
  #reached: ReadonlySet<string> = new Set();
  #report: PathReport | undefined;
  readonly #waiters: Waiters;
  #cancelReading: (() => void) | undefined;
  /** An earlier agent may have left some. */
  #mayHaveTcpPaths = true;
  #isStopped = false;

  constructor(private readonly options: TunnelOptions) {
    this.#keys = new OwnKeys(options, () => this.#programNewPlan());
    this.#first = new FirstHandshakes(options.hostId, options.time);
    this.#handshakeOrder = new HandshakeOrder(options.hostId, options.time);
    this.#waiters = new Waiters(options.time);
    this.#plan = options.storage.plan;
    this.paths = new PathFinder(this.#plan, (host) => options.tcpRelay?.offers(host) === true);
  }

  get plan(): TunnelPlan | undefined {
    return this.#plan;
  }

  /** From the share. */
  get peers(): readonly TunnelPeer[] {
    return this.#peers ?? [];
  }

  get report(): PathReport {
    return (this.#report ??= new PathReport(this.#programmed, this.#found));
  }

  /** The kernel's peers, at most a few seconds old. */
  get found(): readonly Peer[] {
    return this.#found;
  }

  /** The ids of the peers with a recent handshake. */
  get reached(): ReadonlySet<string> {
    return this.#reached;
  }

  faults(): Fault[] {
    return this.#overruled.map(({ name }) => fault('encryption_kept', { name }));
  }

  /** The share to program in place of this one (P9). */
  guard(given: Share): Share {
    const { storage } = this.options;
    const { share, encrypted, overruled } = keepEncrypted(given, storage.encrypted);
    this.#overruled = overruled;
    if (JSON.stringify(encrypted) !== JSON.stringify(storage.encrypted))
      storage.saveEncrypted(encrypted);
    return share;
  }

  /** Plans for the peers of a new share. Costs nothing if they are the same list as before. */
  async follow(peers: readonly TunnelPeer[]): Promise<void> {
    const { hostId } = this.options;
    if (peers === this.#peers) return;
    if (this.#peers === undefined && peers.length > 0) await this.#read();
    this.#peers = peers;
    this.#keys.follow(peers.find(({ id }) => id === hostId));
    this.#replan();
  }

  /** The kernel has got this plan. */
  programmed(plan: TunnelPlan | undefined, hasOutdatedRows: boolean): void {
    const { storage, time } = this.options;
    this.#isInDoubt = hasOutdatedRows;
    if (plan === this.#programmed && plan === storage.plan) return;
    this.#found = stillIn(plan, onSameDevices(this.#found, this.#kernelKeys, plan?.keys));
    this.#programmed = plan;
    this.#programmedAt = time.monotonicMs();
    this.#noteHandshakes();
    this.#readLater();
    if (!this.#first.endRestarts(plan) || !this.#programNewPlan()) storage.savePlan(plan);
  }

  async status(asked: ParsedRequestOf<typeof tunnelStatusContract>): Promise<TunnelStatus> {
    const { port, storage } = this.options;
    await this.#awaitHandshakes(asked.peers, asked.waitMs);
    const plan = this.#programmed ?? storage.plan;
    const isInDoubt = this.#isInDoubt;
    const old = plan?.peers.filter((peer) => isInDoubt || !this.#hasSettled(plan, peer)) ?? [];
    // A peer that is gone must not hold up a rotation.
    return {
      port,
      keys: this.#keys.all,
      unreached: asked.peers.filter((id) => !this.#reached.has(id)),
      usesOldKeyWith: old.flatMap(({ host }) => (this.#first.hasFailed(host) ? [] : host)),
      encrypted: storage.encrypted.map(({ id, timesDecrypted }) => ({ id, timesDecrypted })),
    };
  }

  stop(): void {
    this.#isStopped = true;
    this.#keys.stop();
    this.#cancelReading?.();
  }

  /** Those of the kernel's devices. */
  get #kernelKeys(): TunnelPlan['keys'] | undefined {
    return (this.#programmed ?? this.options.storage.plan)?.keys;
  }

  /** Whether this host will keep sending to the peer with the keys that it uses now. */
  #hasSettled(plan: TunnelPlan, peer: PlannedPeer): boolean {
    return this.#reached.has(peer.host) && !usesOldKey(plan, peer);
  }

  async #awaitHandshakes(peers: readonly string[], waitMs: number): Promise<void> {
    const isDone = () => peers.every((id) => this.#reached.has(id) || this.#first.hasFailed(id));
    if (waitMs > 0) await this.#waiters.until(isDone, waitMs);
  }

  /** Plans again without a new share. Returns whether the plan has changed. */
  #programNewPlan(): boolean {
    const hasChanged = this.#replan();
    if (hasChanged) this.options.mailbox.post({ kind: 'program' });
    return hasChanged;
  }

  /** Returns whether the plan has changed. */
  #replan(): boolean {
    const { hostId: self, port, underlay, time } = this.options;
    const [peers = [], previous] = [this.#peers, this.#plan];
    // P4: a registry that does not know encryption sends no peers.
    if (peers.length === 0 && this.#overruled.length > 0) return false;
    const keys = this.#keys.all;
    const found = onSameDevices(this.#found, this.#kernelKeys, keys);
    const facts = { self, port, mtu: underlay.tunnelMtu, keys, peers, found };
    this.paths.observe(facts.keys, peers, facts.found, time.monotonicMs());
    const planned = planTunnel({ ...facts, paths: this.paths, previous });
    const plan = this.#handshakeOrder.apply(
      this.#first.withoutRestarting(planned),
      previous,
      this.#reached,
    );
    if (JSON.stringify(plan) === JSON.stringify(previous)) return false;
    this.#plan = plan;
    return true;
  }

  #noteHandshakes(): void {
    this.#reached = reachedPeers(this.#programmed, this.#found);
    this.#first.follow(this.#programmed, this.#reached);
    this.#report = undefined;
    this.#waiters.check();
    this.options.mailbox.post({ kind: 'handshakesRead' });
  }

  async #read(): Promise<void> {
    const { kernel, netnsPrefix, logger } = this.options;
    try {
      this.#found = await kernel.peers(tunnelNetns(netnsPrefix));
    } catch (thrown) {
      if (this.#isStopped) return;
      logger.failed('read the handshakes of the tunnel', { fault: String(thrown) });
    }
  }

  async #keepTcpPaths(): Promise<void> {
    const { tcpRelay } = this.options;
    const { tcpWishes } = this.paths;
    if (tcpRelay === undefined || (tcpWishes.length === 0 && !this.#mayHaveTcpPaths)) return;
    const paths = await tcpRelay.keep(tcpWishes, this.#plan?.keys.map(({ port }) => port) ?? []);
    this.#mayHaveTcpPaths = tcpWishes.length > 0;
    if (paths === undefined || this.#isStopped) return;
    this.paths.setTcpPaths(paths);
    this.#programNewPlan();
  }

  #readLater(): void {
    const { time } = this.options;
    const plan = this.#programmed;
    this.#cancelReading?.();
    if (plan === undefined || this.#isStopped) return;
    const isSettled = plan.peers.every((peer) => this.#hasSettled(plan, peer));
    const { least, betweenSites, fraction } = readEveryMs;
    const most = plan.peers.some(({ isIndirect }) => isIndirect) ? betweenSites : readEveryMs.most;
    const soonMs = Math.max(least, (time.monotonicMs() - this.#programmedAt) * fraction);
    const read = async (): Promise<void> => {
      await this.#read();
      this.#noteHandshakes();
      this.#first.restartOverdue();
      this.#programNewPlan();
      await this.#keepTcpPaths();
      this.#readLater();
    };
    this.#cancelReading = time.after(isSettled ? most : Math.min(most, soonMs), () => void read());
  }
}
