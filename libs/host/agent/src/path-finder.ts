// Finds a direct path to each peer of another site, and falls back to the relay while there is none. Pure.
//
// Both hosts send to one candidate after the other all the time, which opens a hole in each NAT. A direct path works while WireGuard
// receives bytes on it. That needs no agent at the other end, whose kernel answers the pings.

import type { Peer } from '@skein/kernel';
import type { TunnelPeer } from '@skein/share';
import { nestedDevice, outerDevice, type OwnKey, type PlannedPeer } from '@skein/vxlan';

export const pingEveryMs = 2_000;
/** Three pings in a row are lost. */
export const silenceMs = 7_000;
/** WireGuard starts a handshake at most every five seconds. */
export const candidateMs = 6_000;

type Key = Pick<OwnKey, 'publicKey' | 'slot'>;
type PeerKey = TunnelPeer['keys'][number];

/** Between one key of each host. */
interface Pair {
  readonly receivedBytes: number;
  readonly heardAt: number;
  readonly isDirect: boolean;
  readonly isRelayed: boolean;
}

/** For the endpoint of one key of a peer. */
interface Search {
  readonly endpoint: string | undefined;
  /** While no direct path works. */
  readonly trial?: { readonly candidates: string; readonly turn: number; readonly since: number };
}

export class PathFinder {
  #pairs = new Map<string, Pair>();
  #searches = new Map<string, Search>();

  /** `found`: the peers of all devices of the tunnel. */
  observe(
    ownKeys: readonly Key[],
    peers: readonly TunnelPeer[],
    found: readonly Peer[],
    now: number,
  ): void {
    const byKey = new Map(found.map((each) => [`${each.device} ${each.publicKey}`, each]));
    const [pairs, searches] = [new Map<string, Pair>(), new Map<string, Search>()];
    for (const key of peers.flatMap(({ isIndirect, keys }) => (isIndirect ? keys : []))) {
      let working: string | undefined;
      for (const own of ownKeys) {
        const id = pairId(own, key);
        const outer = byKey.get(`${outerDevice(own.slot)} ${key.publicKey}`);
        const nested = byKey.get(`${nestedDevice(own.slot)} ${key.publicKey}`);
        const pair = pairOf(this.#pairs.get(id), outer, nested, now);
        pairs.set(id, pair);
        if (pair.isDirect) working ??= outer?.endpoint;
      }
      const search =
        working === undefined
          ? searched(this.#searches.get(key.publicKey), key, now)
          : { endpoint: working };
      searches.set(key.publicKey, search);
    }
    this.#pairs = pairs;
    this.#searches = searches;
  }

  /** Keys are oldest first. Sends with the newest pair that works, and directly if it can. */
  route(
    ownKeys: readonly Key[],
    peer: TunnelPeer,
    hasRelay: boolean,
  ): Pick<PlannedPeer, 'keys' | 'send'> | undefined {
    const all = ownKeys
      .flatMap((own) =>
        peer.keys.map((key) => ({ own, key, pair: this.#pairs.get(pairId(own, key)) })),
      )
      .reverse();
    const chosen =
      all.find(({ pair }) => pair?.isDirect || (hasRelay && pair?.isRelayed)) ?? all.at(-1);
    if (chosen === undefined) return undefined;
    const { own, key, pair } = chosen;
    return {
      keys: peer.keys.map(({ publicKey, slot, endpoints }) => ({
        ...{ publicKey, slot },
        endpoint: this.#searches.get(publicKey)?.endpoint ?? endpoints[0],
      })),
      send: {
        ...{ ownKey: own.publicKey, peerKey: key.publicKey },
        ...(hasRelay && pair?.isDirect !== true && { isRelayed: true }),
      },
    };
  }

  /** Where the packets of this key come from, while a direct path works. */
  seenAt(publicKey: string): string | undefined {
    const search = this.#searches.get(publicKey);
    return search?.trial === undefined ? search?.endpoint : undefined;
  }
}

const pairId = (own: Key, key: Key): string => `${own.publicKey} ${key.publicKey}`;

/** A session that a new agent finds counts as working, so that its start changes no path (P4). */
function pairOf(
  before: Pair | undefined,
  outer: Peer | undefined,
  nested: Peer | undefined,
  now: number,
): Pair {
  const { receivedBytes = 0, hasSession = false } = outer?.status ?? {};
  const heardAt = before?.receivedBytes === receivedBytes ? before.heardAt : now;
  const isDirect = hasSession && now - heardAt < silenceMs;
  return { receivedBytes, heardAt, isDirect, isRelayed: nested?.status?.hasSession === true };
}

function searched(before: Search | undefined, { endpoints }: PeerKey, now: number): Search {
  const candidates = endpoints.join();
  const last = before?.trial?.candidates === candidates ? before.trial : undefined;
  if (before !== undefined && last !== undefined && now - last.since < candidateMs) return before;
  const turn = last === undefined ? 0 : last.turn + 1;
  return { endpoint: endpoints[turn % endpoints.length], trial: { candidates, turn, since: now } };
}
