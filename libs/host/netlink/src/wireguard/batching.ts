// Lets wireguard-go read a network's frames in batches, which makes it three times as fast. The
// kernel cuts TCP inside VXLAN into single packets before a TUN device, and the program pays for
// each read. A veth can merge those packets into one batch of UDP datagrams, but not in a namespace
// that has a VXLAN socket. So the TUN device gets a namespace of its own, which ends with the program.
//
//   the tunnel's namespace       the program's own
//   wg0 (cuts)  ───────────────► sent (merges) ──► tun ◄══► wireguard-go
//   in-wg0      ◄─────────────── received ◄───────┘
//
// A veth drops what exceeds its MTU, so arrivals have one without a limit. Invariant (P9): neither
// namespace has a link to the underlay.

import { linkGroup, type Wireguard } from '@skein/kernel';
import { readOwnFile } from '@skein/machine';
import { putAddress } from '../address-messages';
import { setFeatures } from '../generic-messages';
import {
  addVeth,
  moveLink,
  setIpv4,
  setLink,
  withoutArp,
  withoutLinkLocal,
  type FoundLink,
} from '../link-messages';
import type { OpenNamespace } from '../open-namespace';
import { addRoute, addRule, getRouteTo, parsePathTo } from '../route-messages';
import { writeSysctl } from '../sysctls';
import { existingLink } from '../write-links';

const largestMtu = 65_535;
/** Both ends of a veth have it, so they need no ARP. */
const mac = '02:53:4b:00:00:01';
const anyAddress = '169.254.0.1/32';
const arrivalsTable = 100;
/** The headers of IP, UDP and WireGuard, and its tag. */
const overheadTo = (address: string): number => (address.includes(':') ? 80 : 60);

export const arrivalsOf = (device: string): string => `in-${device}`;
/** Such a link of the tunnel's namespace counts as a part of its device. */
export const isForArrivals = ({ name }: FoundLink): boolean => name.startsWith(arrivalsOf(''));

/** Moves the program's TUN device from the underlay to `own`, and leaves the sending veth down. */
export function connectInBatches(
  tun: FoundLink,
  { name, mtu }: Wireguard,
  { underlay, own, tunnel }: Record<'underlay' | 'own' | 'tunnel', OpenNamespace>,
): void {
  underlay.socket.run(moveLink(tun.index, 'tun', own.file));
  const arrivals = arrivalsOf(name);
  for (const [inner, outer] of [
    ['sent', name],
    ['received', arrivals],
  ] as const)
    own.socket.run(
      addVeth({ name: inner, mac, mtu: largestMtu }, { name: outer, mac }, tunnel.file),
    );

  setFeatures(tunnel, name, { 'tx-checksum-ip-generic': false });
  setFeatures(own, 'sent', { 'rx-gro': true, 'rx-udp-gro-forwarding': true });
  // The program merges arrivals too, and the tunnel's filter would see only the first VNI of a batch.
  setFeatures(own, 'received', { 'tx-udp-segmentation': false });

  const indexOf = (device: string): number => existingLink(own, device).index;
  for (const device of ['tun', 'sent', 'received']) accept(own, device, { FORWARDING: 1 });
  own.socket.run(
    addRoute(indexOf('tun'), { prefix: '0.0.0.0/0' }, 'skip'),
    addRoute(indexOf('received'), { prefix: '0.0.0.0/0', routeTable: arrivalsTable }, 'skip'),
    addRule({ family: 'ipv4', priority: 1, fromDevice: 'tun', routeTable: arrivalsTable }),
  );
  accept(tunnel, arrivals);
  // `deploy/skein-cleanup` finds the program by the alias.
  const { index } = existingLink(tunnel, name);
  tunnel.socket.run(withoutArp(index), setLink(index, { mtu, alias: tun.name }));
}

function accept(namespace: OpenNamespace, device: string, more: { FORWARDING?: 1 } = {}): void {
  const { index } = existingLink(namespace, device);
  namespace.socket.run(
    withoutArp(index),
    withoutLinkLocal(index),
    setIpv4(index, { ...more, RP_FILTER: namespace.inside(leastPathFilter) }),
    putAddress(index, anyAddress),
    setLink(index, { mtu: largestMtu, group: linkGroup, isUp: true }),
  );
}

/**
 * Packets come back by another link than they have left. Where /proc/sys is read-only, the host's
 * reverse path filter stays, and can only be made loose. That passes if the link has an address.
 */
function leastPathFilter(): number {
  const [off, loose] = [0, 2];
  writeSysctl('net/ipv4/conf/all/rp_filter', '0');
  return readOwnFile('/proc/sys/net/ipv4/conf/all/rp_filter').trim() === '0' ? off : loose;
}

/**
 * The kernel fragments a packet that is too large for its path, but refuses a batch of them. So one
 * such path to these addresses ends the batches of the device, for as long as it exists.
 */
export function endBatchesIfTooLarge(
  { name, mtu }: FoundLink,
  addresses: readonly string[],
  { underlay, tunnel }: Record<'underlay' | 'tunnel', OpenNamespace>,
): void {
  const isTooNarrow = (address: string): boolean => {
    const path = underlay.socket.get(getRouteTo(address), parsePathTo);
    const pathMtu = path && (path.mtu ?? underlay.link(path.index)?.mtu);
    return pathMtu !== undefined && pathMtu < mtu + overheadTo(address);
  };
  // Large packets then cross the veth uncut, and are cut at the TUN device.
  if (addresses.some(isTooNarrow)) setFeatures(tunnel, name, { 'tx-checksum-ip-generic': true });
}
