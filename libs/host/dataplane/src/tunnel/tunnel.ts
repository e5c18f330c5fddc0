// The tunnel namespace: a WireGuard device for each key of this host, with every key of each peer, and a route to each peer's tunnel
// addresses. It has no link to the underlay, so a frame that finds no peer goes nowhere (P9).

import { tunnelNetns, type KernelObject, type Peer } from '@skein/kernel';
import { carrierAddress, tunnelAddress } from '@skein/share';
import { nestedDevice, outerDevice } from '../names';
import type { OverlaySettings } from '../share';
import type { OwnKey, PeerKey, PlannedPeer, Slot } from './tunnel-plan';
import { tunnelFilter } from '../overlay/member-filter';
import { carriedAddress, nestedPort, relayRoutes, relayRules, viaSecondKey } from './relay';
import { sysctlsIn } from '../tables';

const purpose = 'tunnel';

/** What all objects of the namespace depend on. */
export interface OwnTunnel {
  readonly keys: readonly OwnKey[];
  readonly mtu: number;
  readonly isRelay: boolean;
}

/** A peer, with what its objects need to know of other peers. */
export interface PeerItem extends PlannedPeer {
  /** The slot of the key with which this host reaches the peer's relay. Absent: it has none. */
  readonly relaySlot?: Slot | undefined;
  /** The public keys of the hosts that it relays for this one. */
  readonly carried?: readonly string[] | undefined;
}

export interface TunnelItem extends OwnTunnel {
  /** Of the networks that have a device in the tunnel. */
  readonly vnis: readonly number[];
  readonly hasRelayedPeers: boolean;
}

export function tunnelObjects(item: TunnelItem, settings: OverlaySettings): KernelObject[] {
  const netns = tunnelNetns(settings.netnsPrefix);
  const { keys, mtu, isRelay, hasRelayedPeers } = item;
  return [
    { kind: 'namespace', netns, purpose },
    ...tunnelFilter(item.vnis, settings),
    // A new namespace copies the host's settings.
    { kind: 'sysctl', netns, purpose, name: 'net/ipv4/ip_forward', value: isRelay ? '1' : '0' },
    ...deviceSettings(netns),
    ...keys.flatMap(({ publicKey, slot, port }) => [
      ...deviceObjects({ netns, name: outerDevice(slot), mtu, publicKey, port }, [
        tunnelAddress(publicKey),
        carrierAddress(publicKey),
      ]),
      ...(hasRelayedPeers ? nestedObjects(netns, mtu, publicKey, slot) : []),
    ]),
    ...(isRelay || hasRelayedPeers ? relayRules(netns, keys, isRelay) : []),
    ...(hasRelayedPeers ? relayRoutes(netns, keys) : []),
  ];
}

function nestedObjects(netns: string, mtu: number, publicKey: string, slot: Slot): KernelObject[] {
  const link = { netns, name: nestedDevice(slot), mtu, publicKey, port: nestedPort(slot) };
  return deviceObjects({ ...link, underlay: netns }, [tunnelAddress(publicKey)]);
}

function deviceObjects(
  link: Omit<Extract<KernelObject, { type: 'wireguard' }>, 'kind' | 'type'>,
  addresses: readonly string[],
): KernelObject[] {
  const { netns, name: device } = link;
  const onLink = { netns, purpose, device };
  return [
    { kind: 'link', type: 'wireguard', purpose, ...link },
    ...addresses.map((ip): KernelObject => ({ kind: 'address', ...onLink, address: `${ip}/32` })),
    ...deviceSettings(netns, device),
  ];
}

/** A peer may send to another device than the one by which this host answers, and a relay forwards on the device on which it receives. */
function deviceSettings(netns: string, device?: string): KernelObject[] {
  const place = { netns, purpose, ...(device !== undefined && { device }) };
  const folder = `ipv4/conf/${device ?? 'all'}`;
  return sysctlsIn(place, { [`${folder}/rp_filter`]: 0, [`${folder}/send_redirects`]: 0 });
}

export function peerObjects(
  own: OwnTunnel,
  peer: PeerItem,
  { netnsPrefix }: OverlaySettings,
): KernelObject[] {
  const netns = tunnelNetns(netnsPrefix);
  return peer.keys.flatMap((key) => [
    ...own.keys.flatMap(({ slot }) => peersOn(netns, slot, own, peer, key)),
    ...routesTo(netns, own, peer, key),
    ...(peer.relaySlot === 1 ? [viaSecondKey(netns, key.publicKey)] : []),
  ]);
}

function peersOn(netns: string, slot: Slot, own: OwnTunnel, peer: PeerItem, key: PeerKey): Peer[] {
  const { keepaliveSeconds, relaySlot, carried = [] } = peer;
  const { publicKey, endpoint } = key;
  const common = { kind: 'peer', netns, purpose, publicKey } as const;
  const on = (device: string, more: readonly string[], at: string | undefined): Peer => ({
    ...common,
    device,
    allowed: [tunnelAddress(publicKey), ...more].map((address) => `${address}/32`),
    ...(at !== undefined && { endpoint: at }),
    ...(keepaliveSeconds !== undefined && { keepaliveSeconds }),
  });
  const carriers = carried.map((other) => carriedAddress(other, key.slot));
  if (own.isRelay && relaySlot === undefined) carriers.push(carrierAddress(publicKey));
  const outer = on(outerDevice(slot), carriers, endpoint);
  if (relaySlot === undefined) return [outer];
  const carrier = `${carrierAddress(publicKey)}:${nestedPort(key.slot)}`;
  return [outer, on(nestedDevice(slot), [], carrier)];
}

/** A route is replaced in one step when the key or the path changes. Its source is the one that the peer allows for that key. */
function routesTo(netns: string, own: OwnTunnel, peer: PeerItem, key: PeerKey): KernelObject[] {
  const { ownKey } = peer.former?.peerKey === key.publicKey ? peer.former : peer.send;
  const sender = own.keys.find(({ publicKey }) => publicKey === ownKey);
  if (sender === undefined) return [];
  const hasRelay = peer.relaySlot !== undefined;
  const route = (device: string, addressOf: (publicKey: string) => string): KernelObject => ({
    kind: 'route',
    netns,
    purpose,
    device,
    prefix: `${addressOf(key.publicKey)}/32`,
    source: addressOf(sender.publicKey),
  });
  const outer = outerDevice(sender.slot);
  return [
    route(hasRelay && peer.send.isRelayed ? nestedDevice(sender.slot) : outer, tunnelAddress),
    ...(hasRelay || own.isRelay ? [route(outer, carrierAddress)] : []),
  ];
}
