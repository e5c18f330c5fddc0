// Exchanges statements with the other hosts of each network while the store cannot carry the news. It sends nothing otherwise.
//
// The datagrams take the probes' path inside the network. So only its members get them (P5), encrypted if it is (P9), also through relays.
// Each second the hosts compare versions, which repairs any loss. A change is announced at once.

import { every, tryOr, Waiters } from '@skein/basics';
import { probeOf } from '@skein/dataplane';
import { hashText, hashToHex } from '@skein/share';
import { isWritten } from '@skein/uses';
import type { Needs } from '../needs';
import { isFenced, type CurrentShare } from '../share/current-share';
import type { ManagerLink } from '../managers/manager-link';
import type { RevivedHosts } from '../share/revived-hosts';
import {
  decodeFrame,
  encodeFrame,
  none,
  chunkLengthIn,
  type Hello,
  type Chunk,
} from './exchange-frame';
import type { HeardUses } from '../share/heard-uses';
import { statementSchema, type Objection } from '../share/statement';
import { entriesFor, type Receiver } from './entries';

/** Datagrams to the agents of other hosts, by the addresses of their probes. */
export interface PeerLink {
  /** A frame that can't be sent is lost. */
  send(networkId: string, address: string, frame: Uint8Array): void;
  /** Closes the socket in a namespace that will be deleted or created again. */
  release?(netns: string): void;
}

/** Makes a statement small, and unreadable and unforgeable for whoever has no gossip key: listings may contain secrets. */
export interface Sealing {
  seal(text: string): string;
  /** Undefined if no key opens it. */
  open(sealed: string): string | undefined;
}

export interface StatementExchangeOptions extends Needs<'hostId' | 'own' | 'time' | 'logger'> {
  readonly current: CurrentShare;
  readonly heard: HeardUses;
  readonly revived: Pick<RevivedHosts, 'answered' | 'revived'>;
  readonly link: Pick<ManagerLink, 'aloneSince' | 'isOverdue'>;
  /** The registry keeps this host down because it is flapping. Its peers must not take it for up. */
  readonly heartbeats: { readonly isHeldBack: boolean };
  readonly peers: PeerLink;
  readonly sealing: Sealing;
  readonly mailbox: { program(): Promise<unknown> };
}

/** Another host in one network. */
interface Peer extends Receiver {
  readonly host: string;
  readonly address: string;
  readonly grants: Map<string, string>;
  /** The version of its last statement, and the digest of the share that this was compared with. */
  heard?: { readonly version: string; readonly digest: string } | undefined;
  objections: readonly Objection[];
  /** The version of this host's statement that it has programmed. */
  has?: string;
  askedAtMs: number;
  greetedAtMs: number;
  heardAtMs?: number;
  begun?: Begun | undefined;
}

/** The chunks of a statement that have arrived. Datagrams may overtake each other. */
interface Begun extends Pick<Chunk, 'version' | 'count'> {
  readonly chunks: string[];
  /** How many have arrived before the first gap. */
  held: number;
}

interface Prepared {
  readonly version: string;
  readonly text: string;
  sealed?: string;
}

const roundMs = 1_000;
/** If a host has more peers, they take turns. */
const peersPerRound = 256;
/** A peer that has asked within this time is told of changes. */
const askedForMs = 3_000;
/** Chunks that are sent without an answer. They fit into a socket's buffer. */
const windowChunks = 32;
/** While a container waits for the other hosts, lost frames are repeated this often. */
const hurriedMs = 100;
/** A start waits this long for a host that answers, as it does with a manager. */
const busyPeerWaitMs = 3_000;

export class StatementExchange {
  readonly #waiters: Waiters;
  /** By network and address. Undefined: they must be found again. */
  #peers: Map<string, Peer> | undefined;
  #formerPeers: ReadonlyMap<string, Peer> = new Map();
  /** This host's statements, by network and kind of peer, or by peer if one of the two objects. */
  readonly #prepared = new Map<string, Prepared>();
  #askedAtMs = -Infinity;
  #cancelRounds: (() => void) | undefined;
  /** Invariant (P4): before its first share is programmed, this host's statement would lack its running containers. */
  #isProgrammed = false;
  #isStopped = false;

  constructor(private readonly options: StatementExchangeOptions) {
    this.#waiters = new Waiters(options.time);
  }

  /** To be called when a share has been programmed. */
  programmed(): void {
    this.#isProgrammed = true;
    this.changed();
  }

  /** To be called when there may be a new reason to speak. */
  changed(): void {
    this.#prepared.clear();
    this.#formerPeers = this.#peers ?? this.#formerPeers;
    this.#peers = undefined;
    if (!this.#isNeeded()) return;
    this.#cancelRounds ??= every(this.options.time, roundMs, () => this.#round());
    const nowMs = this.options.time.monotonicMs();
    const speaks = this.#speaksIn();
    for (const peer of this.#allPeers().values()) {
      const listens = speaks(peer.networkId) || nowMs - peer.askedAtMs < askedForMs;
      if (listens && !this.#isTold(peer)) this.#greet(peer, 'hello');
    }
  }

  /**
   * Resolves when the live hosts of the network have programmed this host's statement (P6). Silent
   * hosts get `waitMs`. One that was just heard is only busy, and gets longer.
   */
  async told(networkId: string, waitMs: number): Promise<void> {
    const { current, time } = this.options;
    const behind = (): Peer[] => {
      const live = new Set(current.share.hosts.flatMap(({ id, live }) => (live ? id : [])));
      const all = [...this.#allPeers().values()].filter((peer) => peer.networkId === networkId);
      return all.filter((peer) => live.has(peer.host) && !this.#isTold(peer));
    };
    const isDone = (): boolean => behind().length === 0;
    const isBusy = ({ heardAtMs = -Infinity }: Peer): boolean =>
      time.monotonicMs() - heardAtMs < busyPeerWaitMs;
    for (let waitedMs = 0; waitedMs < busyPeerWaitMs && !isDone(); waitedMs += hurriedMs) {
      if (waitedMs >= waitMs && !behind().some(isBusy)) return;
      const dueBeforeMs = time.monotonicMs() - hurriedMs / 2;
      for (const peer of behind()) if (peer.greetedAtMs < dueBeforeMs) this.#greet(peer, 'hello');
      await this.#waiters.until(isDone, hurriedMs);
    }
  }

  /** Ignores frames of other kinds, and those of hosts that are not in the network. */
  receive(networkId: string, address: string, bytes: Uint8Array): void {
    const frame = decodeFrame(bytes);
    const peer = frame && this.#allPeers().get(`${networkId} ${address}`);
    if (!frame || !peer || this.#isStopped || !this.#isProgrammed) return;
    peer.heardAtMs = this.options.time.monotonicMs();
    if (frame.kind === 'part') this.#takeChunk(peer, frame);
    else this.#takeHello(peer, frame);
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancelRounds?.();
  }

  #isNeeded(): boolean {
    const { link, heard, revived, time } = this.options;
    if (this.#isStopped) return false;
    if (link.aloneSince !== undefined || this.#overdueKeys().length > 0) return true;
    if (heard.all.length > 0 || revived.revived().length > 0) return true;
    return time.monotonicMs() - this.#askedAtMs < askedForMs;
  }

  /** In which networks this host greets all peers: it has no manager, or news that no manager has taken. */
  #speaksIn(): (networkId: string) => boolean {
    const { link, own } = this.options;
    if (link.aloneSince !== undefined) return () => true;
    const networks = new Set(this.#overdueKeys().map((key) => own.at(key)?.use.networkId));
    return (networkId) => networks.has(networkId);
  }

  #overdueKeys(): string[] {
    const { link, own } = this.options;
    return [...own.aheadKeys].filter((key) => link.isOverdue(key));
  }

  #round(): void {
    const { heard, revived, current } = this.options;
    const peers = [...this.#allPeers().values()];
    // Another share may grant other addresses, so the statements are asked for again.
    for (const peer of peers)
      if (peer.heard?.digest !== current.committed.digest) peer.heard = undefined;
    if (!this.#isNeeded()) {
      this.#cancelRounds?.();
      this.#cancelRounds = undefined;
      this.#peers = undefined;
      this.#formerPeers = new Map();
      return;
    }
    const speaks = this.#speaksIn();
    // The store is behind these hosts, so their next change may not come through it either.
    const followed = new Set([...heard.all.map(({ host }) => host), ...revived.revived()]);
    const due = peers
      .filter(({ networkId, host }) => speaks(networkId) || followed.has(host))
      .sort((one, other) => one.greetedAtMs - other.greetedAtMs);
    for (const peer of due.slice(0, peersPerRound)) this.#greet(peer, 'hello');
  }

  #greet(peer: Peer, kind: Hello['kind']): void {
    const { time } = this.options;
    const yours = peer.heard?.version ?? none;
    const { version: begun = none, held: chunksHeld = 0 } = peer.begun ?? {};
    if (kind === 'hello') peer.greetedAtMs = time.monotonicMs();
    this.#send(peer, { kind, mine: this.#statementFor(peer).version, yours, begun, chunksHeld });
  }

  #takeHello(peer: Peer, { kind, mine, yours, begun, chunksHeld }: Hello): void {
    const { revived, time } = this.options;
    if (peer.heard?.version === mine) revived.answered(peer.host);
    peer.has = yours;
    const { version } = this.#statementFor(peer);
    if (yours !== version) this.#sendChunks(peer, begun === version ? chunksHeld : 0);
    this.#waiters.check();
    if (kind !== 'hello') return;
    peer.askedAtMs = this.#askedAtMs = time.monotonicMs();
    this.#greet(peer, 'reply');
  }

  #sendChunks(peer: Peer, from: number): void {
    const prepared = this.#statementFor(peer);
    const sealed = (prepared.sealed ??= this.options.sealing.seal(prepared.text));
    const network = this.options.current.share.networks.find(({ id }) => id === peer.networkId);
    // If the length changes between two chunks, the peer cannot open the seal, and asks again.
    const chunkLength = chunkLengthIn(network?.pathMtu ?? network?.mtu);
    const count = Math.ceil(sealed.length / chunkLength);
    for (let index = from; index < Math.min(count, from + windowChunks); index += 1) {
      const text = sealed.slice(index * chunkLength, (index + 1) * chunkLength);
      this.#send(peer, { kind: 'part', version: prepared.version, index, count, text });
    }
  }

  #takeChunk(peer: Peer, { version, index, count, text }: Chunk): void {
    const { own, heard, revived, current, sealing, mailbox, logger } = this.options;
    const { networkId, host } = peer;
    if (peer.heard?.version === version) return;
    if (peer.begun?.version !== version || peer.begun.count !== count)
      peer.begun = { version, count, chunks: [], held: 0 };
    const { begun } = peer;
    const { chunks } = begun;
    const windowEnd = (Math.floor(begun.held / windowChunks) + 1) * windowChunks;
    chunks[index] = text;
    while (begun.held in chunks) begun.held += 1;
    if (begun.held < count) return begun.held >= windowEnd ? this.#greet(peer, 'reply') : undefined;
    peer.begun = undefined;
    const opened = sealing.open(chunks.join('')) ?? '';
    const statement = tryOr(() => statementSchema.parse(JSON.parse(opened)), undefined);
    if (statement?.host !== host || statement.networkId !== networkId)
      return logger.debug({ host, networkId }, 'ignored a statement that cannot be read');
    peer.heard = { version, digest: current.committed.digest };
    peer.objections = heard.hear(statement);
    for (const { address, stamp } of statement.objections) {
      peer.grants.delete(address);
      if (!isWritten(stamp)) continue;
      peer.grants.set(address, stamp.grant);
      own.objected(networkId, address, stamp);
    }
    revived.answered(host);
    // Without a reply, the other host repeats its statement.
    mailbox.program().then(
      () => this.#greet(peer, 'reply'),
      () => undefined,
    );
  }

  #send({ networkId, address }: Peer, frame: Hello | Chunk): void {
    const { peers, heartbeats } = this.options;
    if (this.#isProgrammed && !this.#isStopped && !heartbeats.isHeldBack)
      peers.send(networkId, address, encodeFrame(frame));
  }

  #isTold(peer: Peer): boolean {
    return peer.has === this.#statementFor(peer).version;
  }

  #statementFor(peer: Peer): Prepared {
    const { networkId, isEntry, objections, grants } = peer;
    const key = `${networkId} ${isEntry} ${objections.length + grants.size > 0 ? peer.host : ''}`;
    const known = this.#prepared.get(key);
    if (known !== undefined) return known;
    const { hostId: host, current, own } = this.options;
    const entries = entriesFor(peer, own, current.committed);
    const text = JSON.stringify({ host, networkId, entries, objections, isPartial: isEntry });
    const prepared = { version: hashToHex(hashText(text)), text };
    this.#prepared.set(key, prepared);
    return prepared;
  }

  /** A fenced network has none: without a lease it is silent. Two hosts that only publish ports have nothing to tell each other. */
  #allPeers(): Map<string, Peer> {
    if (this.#peers !== undefined) return this.#peers;
    const { hostId, current } = this.options;
    const { members, share } = current;
    const peers = new Map<string, Peer>();
    const add = (networkId: string, host: string, isEntry: boolean): void => {
      const { address } = probeOf(host);
      const key = `${networkId} ${address}`;
      if (host === hostId || peers.has(key) || isFenced(share, networkId)) return;
      const never = { askedAtMs: -Infinity, greetedAtMs: -1, grants: new Map(), objections: [] };
      const peer = this.#formerPeers.get(key) ?? { networkId, host, address, isEntry, ...never };
      peers.set(key, Object.assign(peer, { isEntry }));
    };
    for (const { networkId, host } of members) add(networkId, host, false);
    for (const { networkId, backendHosts = [] } of share.services ?? [])
      for (const host of backendHosts) add(networkId, host, false);
    for (const { id, entryHosts = [] } of share.networks)
      for (const host of entryHosts) add(id, host, true);
    return (this.#peers = peers);
  }
}
