// Decides with which keys this host talks to its peers. Pure.
//
// Each pair of an own key and a peer's key is accepted. So a sender may change to the newest pair as soon as that has had a handshake.

import type { Peer } from '@skein/kernel';
import type { KeySlot, TunnelPeer } from '@skein/share';
import { nestedDevice, outerDevice, type PlannedPeer, type TunnelPlan } from '@skein/dataplane';
import type { PathFinder } from './path-finder';

export interface TunnelFacts {
  readonly self: string;
  /** Of slot 0. */
  readonly port: number;
  readonly mtu: number;
  /** This host's, oldest first. */
  readonly keys: readonly { readonly publicKey: string; readonly slot: KeySlot }[];
  /** From the share, with this host's own item. */
  readonly peers: readonly TunnelPeer[];
  /** From the kernel. */
  readonly found: readonly Peer[];
  /** To the peers of other sites. */
  readonly paths?: Pick<PathFinder, 'endpointOf' | 'isDirect'>;
  readonly previous: TunnelPlan | undefined;
}

/** Also starts the first handshake of each pair of keys, and renews those of idle peers, so that an old handshake means a fault. */
const keepaliveSeconds = 25;

/** Undefined if there is no peer with a key. */
export function planTunnel(facts: TunnelFacts): TunnelPlan | undefined {
  const { self, port, mtu, paths, previous } = facts;
  const keys = facts.keys.map(({ publicKey, slot }) => ({ publicKey, slot, port: port + slot }));
  const others = facts.peers.filter(({ id, keys: theirs }) => id !== self && theirs.length > 0);
  if (keys.length === 0 || others.length === 0) return undefined;
  const hasSession = sessionsIn({ keys }, facts.found);
  const earlier = new Map(previous?.peers.map((peer) => [peer.host, peer]));
  const planned = new Set(others.map(({ id }) => id));
  const peers = others.map(({ id, keys: theirs, isIndirect, relay }): PlannedPeer => {
    const pairs = pairsOf(keys, theirs);
    const [newest, before] = [pairs.at(-1) as Pair, earlier.get(id)?.send];
    // Invariant: a sender that has a session never goes back to an older key, which is withdrawn once it has left it.
    const kept = pairs.find((pair) => before !== undefined && isSamePair(pair, before));
    const send =
      [newest, ...(kept ? [kept] : []), ...pairs.toReversed()].find(hasSession) ?? newest;
    const former = before?.peerKey === send.peerKey ? earlier.get(id)?.former : before;
    const left = pairs.find((pair) => former !== undefined && isSamePair(pair, former));
    const hasRelay = relay !== undefined && planned.has(relay);
    return {
      host: id,
      keys: theirs.map(({ endpoints, ...key }) => ({
        ...key,
        endpoint: paths?.endpointOf(key.publicKey) ?? endpoints[0],
      })),
      keepaliveSeconds,
      ...(isIndirect && { isIndirect }),
      ...(hasRelay && { relay }),
      ...(left && left.ownKey !== send.ownKey && { former: left }),
      send: hasRelay && paths?.isDirect(send) !== true ? { ...send, isRelayed: true } : send,
    };
  });
  const isRelay = facts.peers.find(({ id }) => id === self)?.isRelay;
  return { keys, mtu, ...(isRelay && { isRelay }), peers };
}

/** The ids of the peers that have had a recent handshake with the keys that this host sends with. */
export function reachedPeers(plan: TunnelPlan | undefined, found: readonly Peer[]): Set<string> {
  if (plan === undefined) return new Set();
  const hasSession = sessionsIn(plan, found);
  return new Set(plan.peers.flatMap(({ host, send }) => (hasSession(send) ? host : [])));
}

/** Whether this host sends to the peer with an old key, its own or the peer's. */
export function usesOldKey(plan: TunnelPlan, { keys, send }: PlannedPeer): boolean {
  return !isSamePair(send, pairsOf(plan.keys, keys).at(-1) as Pair);
}

/** The peers of the devices that have the same key `before` and `after`. A device with a new key has no sessions. */
export function onSameDevices(
  found: readonly Peer[],
  before: OwnKeys = [],
  after: OwnKeys = [],
): Peer[] {
  const same = after.filter(({ publicKey }) => before.some((key) => key.publicKey === publicKey));
  const devices = same.flatMap(({ slot }) => [outerDevice(slot), nestedDevice(slot)]);
  return found.filter(({ device }) => devices.includes(device));
}

/** Without the peers that the kernel loses with this plan. If they come back, they have no session. */
export function stillIn(plan: TunnelPlan | undefined, found: readonly Peer[]): Peer[] {
  const keys = new Set(plan?.peers.flatMap((peer) => peer.keys.map(({ publicKey }) => publicKey)));
  return found.filter(({ publicKey }) => keys.has(publicKey));
}

type OwnKeys = TunnelFacts['keys'];
type Pair = Pick<PlannedPeer['send'], 'ownKey' | 'peerKey'>;
type Keys = readonly { readonly publicKey: string }[];

/** Oldest first. */
function pairsOf(own: Keys, theirs: Keys): Pair[] {
  return own.flatMap(({ publicKey: ownKey }) =>
    theirs.map(({ publicKey: peerKey }) => ({ ownKey, peerKey })),
  );
}

function isSamePair(one: Pair, other: Pair): boolean {
  return one.ownKey === other.ownKey && one.peerKey === other.peerKey;
}

function sessionsIn({ keys }: Pick<TunnelPlan, 'keys'>, found: readonly Peer[]) {
  const devices = new Map(
    keys.map(({ publicKey, slot }) => [publicKey, [outerDevice(slot), nestedDevice(slot)]]),
  );
  const sessions = new Set(
    found.flatMap(({ device, publicKey, status }) =>
      status?.hasSession === true ? `${device} ${publicKey}` : [],
    ),
  );
  return ({ ownKey, peerKey }: Pair): boolean =>
    devices.get(ownKey)?.some((device) => sessions.has(`${device} ${peerKey}`)) === true;
}
