// Finds a direct path to each peer of another site, and tells whether it works. Pure.
//
// Both hosts send to one candidate after the other all the time, which opens a hole in each NAT. A direct path works while WireGuard
// receives bytes on it. That needs no agent at the other end, whose kernel answers the pings.

import type { Peer } from '@skein/kernel';
import type { TunnelPeer } from '@skein/share';
import { outerDevice, type OwnKey, type PlannedPeer, type TunnelPlan } from '@skein/dataplane';

export const pingEveryMs = 2_000;
/** Three pings in a row are lost. */
export const silenceMs = 7_000;
/** WireGuard starts a handshake at most every five seconds. */
export const candidateMs = 6_000;
/** For a private address that comes first. It answers at once, or is most likely in another site. */
export const firstPrivateMs = 1_000;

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
  };
}

export class PathFinder {
  #pairs = new Map<string, Pair>();
  #searches = new Map<string, Search>();

  /** Keys that the agent before this one reached through the relay. */
  readonly #relayed: ReadonlySet<string>;

  constructor(saved?: TunnelPlan) {
    const relayed = saved?.peers.flatMap(({ send, keys }) => (send.isRelayed ? keys : []));
    this.#relayed = new Set(relayed?.map(({ publicKey }) => publicKey));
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
      searches.set(key.publicKey, search);
    }
    this.#pairs = pairs;
    this.#searches = searches;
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
  return { endpoint, trial: { candidates, attempt, until } };
}
