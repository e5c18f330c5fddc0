// Finds a direct path to each peer of another site, and tells whether it works. Pure.
//
// Both hosts send to one candidate after the other all the time, which opens a hole in each NAT. A direct path works while WireGuard
// receives bytes on it. That needs no agent at the other end, whose kernel answers the pings.
//
// The path to a manager that is silent by UDP leads through a process on this host, and on over
// TCP.

import type { Peer } from '@skein/kernel';
import type { RelayPath, TunnelPeer } from '@skein/share';
import { outerDevice, type OwnKey, type PlannedPeer, type TunnelPlan } from '@skein/dataplane';

export const pingEveryMs = 2_000;
/** Three pings in a row are lost. */
export const silenceMs = 7_000;
/** WireGuard starts a handshake at most every five seconds. */
export const candidateMs = 6_000;
/** For a private address that comes first. It answers at once, or is most likely in another site. */
export const firstPrivateMs = 1_000;

/** So that the path over TCP is ready when WireGuard repeats its first handshake. */
export const tcpAfterMs = 3_000;
/** UDP may answer the process, and yet not WireGuard's own port. Each try then costs a silence. */
export const returnPauseMs = 600_000;
/** After a return, a reading of the kernel may still have the former endpoint. */
const returnMs = 3_000;

/** A path over TCP that this host wants to a key of a manager. */
export interface TcpWish extends PeerKey {
  readonly host: string;
  readonly mayReturn: boolean;
}

export interface TcpPath {
  readonly publicKey: string;
  /** On this host. */
  readonly endpoint: string;
  /** The candidate that has begun to answer by UDP. */
  readonly returnTo?: string | undefined;
}

type Key = Pick<OwnKey, 'publicKey' | 'slot'>;
type PeerKey = TunnelPeer['keys'][number];

/** Between one key of each host. */
interface Pair {
  readonly receivedBytes: number;
  readonly heardAt: number;
  readonly isDirect: boolean;
}

/** For the endpoint of one key of a peer. */
interface Search {
  readonly endpoint: string | undefined;
  /** While no direct path works. */
  readonly trial?: {
    readonly candidates: string;
    readonly attempt: number;
    readonly until: number;
    readonly silentSince: number;
  };
}

const isOverTcp = (endpoint = ''): boolean => endpoint.startsWith('127.0.0.1:');

export class PathFinder {
  #pairs = new Map<string, Pair>();
  #searches = new Map<string, Search>();

  /** Keys that the agent before this one reached through the relay. */
  readonly #relayed: ReadonlySet<string>;

  /** All by the manager's key. */
  #tcpPaths = new Map<string, TcpPath>();
  #tcpWishes: TcpWish[] = [];
  #returns = new Map<string, { readonly to: string; readonly at: number }>();

  /** `offersTcp`: whether this host may reach that one over TCP. */
  constructor(
    saved?: TunnelPlan,
    private readonly offersTcp: (host: string) => boolean = () => false,
  ) {
    const relayed = saved?.peers.flatMap(({ send, keys }) => (send.isRelayed ? keys : []));
    this.#relayed = new Set(relayed?.map(({ publicKey }) => publicKey));
  }

  get tcpWishes(): readonly TcpWish[] {
    return this.#tcpWishes;
  }

  /** Takes the paths that exist for the wishes. Call `observe` afterwards. */
  setTcpPaths(paths: readonly TcpPath[]): void {
    this.#tcpPaths = new Map(paths.map((path) => [path.publicKey, path]));
  }

  /** `found`: the peers of all devices of the tunnel. */
  observe(
    ownKeys: readonly Key[],
    peers: readonly TunnelPeer[],
    found: readonly Peer[],
    now: number,
  ): void {
    const byKey = new Map(found.map((each) => [`${each.device} ${each.publicKey}`, each]));
    const [pairs, searches] = [new Map<string, Pair>(), new Map<string, Search>()];
    const all = peers.flatMap((peer) =>
      (peer.isIndirect ? peer.keys : []).map((key) => ({ peer, key })),
    );
    this.#tcpWishes = [];
    for (const { peer, key } of all) {
      let working: string | undefined;
      for (const own of ownKeys) {
        const id = `${own.publicKey} ${key.publicKey}`;
        const outer = byKey.get(`${outerDevice(own.slot)} ${key.publicKey}`);
        const { receivedBytes = 0, hasSession = false } = outer?.status ?? {};
        // A new agent starts with the path that it finds (P4).
        const first = {
          receivedBytes,
          heardAt: this.#relayed.has(key.publicKey) ? -Infinity : now,
        };
        const before = this.#pairs.get(id) ?? first;
        const heardAt = before.receivedBytes === receivedBytes ? before.heardAt : now;
        const pair = { receivedBytes, heardAt, isDirect: hasSession && now - heardAt < silenceMs };
        pairs.set(id, pair);
        if (pair.isDirect) working ??= outer?.endpoint;
      }
      const search =
        working === undefined
          ? searched(this.#searches.get(key.publicKey), key, peer.gossip, now)
          : { endpoint: working };
      const mayUseTcp = this.offersTcp(peer.id);
      searches.set(key.publicKey, mayUseTcp ? this.#withTcp(search, peer.id, key, now) : search);
    }
    this.#pairs = pairs;
    this.#searches = searches;
    this.#returns = new Map([...this.#returns].filter(([, { at }]) => now - at < returnPauseMs));
  }

  /** Returns the search with the endpoint that the path over TCP asks for, and notes the wish. */
  #withTcp(search: Search, host: string, key: PeerKey, now: number): Search {
    const { publicKey } = key;
    const path = this.#tcpPaths.get(publicKey);
    if (path?.returnTo !== undefined) this.#returns.set(publicKey, { to: path.returnTo, at: now });
    const { to, at: returnedAt = now } = this.#returns.get(publicKey) ?? {};
    if (to !== undefined && now - returnedAt < returnMs) return { endpoint: to };
    const { endpoint, trial } = search;
    const isWanted = trial ? now - trial.silentSince >= tcpAfterMs : isOverTcp(endpoint);
    if (!isWanted) {
      // UDP has carried more than the last answer through the process, so the return has worked.
      if (!trial && now - returnedAt > 2 * silenceMs) this.#returns.delete(publicKey);
      return search;
    }
    this.#tcpWishes.push({ ...key, host, mayReturn: to === undefined });
    return { ...search, endpoint: path?.endpoint ?? endpoint };
  }

  /** The endpoint that works, or the candidate whose turn it is. Undefined for a peer of this site. */
  endpointOf(publicKey: string): string | undefined {
    return this.#searches.get(publicKey)?.endpoint;
  }

  isDirect({ ownKey, peerKey }: PlannedPeer['send']): boolean {
    return this.#pairs.get(`${ownKey} ${peerKey}`)?.isDirect === true;
  }

  /** Where the packets of this key come from, while a direct path works. */
  seenAt(publicKey: string): string | undefined {
    const search = this.#searches.get(publicKey);
    return search?.trial === undefined ? search?.endpoint : undefined;
  }

  /** How this host reaches the peer by itself. Undefined while it has not tried for long enough. */
  viaOf({ keys }: TunnelPeer, now: number): RelayPath['via'] | undefined {
    const searches = keys.flatMap(({ publicKey }) => this.#searches.get(publicKey) ?? []);
    const working = searches.find(({ trial }) => trial === undefined);
    if (working !== undefined) return isOverTcp(working.endpoint) ? 'tcp' : 'udp';
    const isSilent = searches.some(({ trial }) => now - trial!.silentSince >= silenceMs);
    return isSilent ? 'none' : undefined;
  }
}

const withoutPort = (socket: string): string => socket.replace(/:\d+$/, '');

function searched(
  before: Search | undefined,
  { endpoints }: PeerKey,
  gossip = '',
  now: number,
): Search {
  const candidates = endpoints.join();
  const last = before?.trial?.candidates === candidates ? before.trial : undefined;
  if (before !== undefined && last !== undefined && now < last.until) return before;
  const attempt = last === undefined ? 0 : last.attempt + 1;
  const endpoint = endpoints[attempt % endpoints.length];
  // A host gossips at its address within its own site.
  const isPrivate = endpoint !== undefined && withoutPort(endpoint) === withoutPort(gossip);
  const until = now + (attempt === 0 && isPrivate ? firstPrivateMs : candidateMs);
  const silentSince = before?.trial?.silentSince ?? (before === undefined ? now : now - silenceMs);
  return { endpoint, trial: { candidates, attempt, until, silentSince } };
}
