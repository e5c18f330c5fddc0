// The MTU of a network. It follows from the links of its hosts, and from the paths between them.

import type { HostFact, NetworkFact } from './facts';
import type { SharedNetwork } from './item-schemas';
import { siteOf, type Placed } from './tunnel/sites';
import { tunnelOverheadBytes, usesTunnel, type Encryption } from './tunnel/tunnel';

/** Bytes that VXLAN adds to a packet: inner Ethernet 14, VXLAN 8, UDP 8 and the outer IP header. */
const overheadBytes = { ipv4: 50, ipv6: 70 } as const;
/** WireGuard pads a packet to a multiple of this, but not beyond the MTU of its device. */
const paddingBytes = 16;
/** Linux disables IPv6 on interfaces with a smaller MTU (RFC 8200, section 5). */
export const leastIpv6Mtu = 1_280;
/** The most paths with a small MTU that one host measures and reports. */
export const maxNarrowPaths = 64;

export type HostLink = Placed & Pick<HostFact, 'underlayMtu'>;
type HostPaths = HostLink & Pick<HostFact, 'id' | 'pathMtus'>;
type Sizes = Pick<SharedNetwork, 'mtu' | 'pathMtu'>;

/** Stands in while a network has no hosts. */
const ethernet: HostLink = { vtep: '0.0.0.0', underlayMtu: 1_500 };
const familyOf = ({ vtep }: HostLink): 'ipv4' | 'ipv6' => (vtep.includes(':') ? 'ipv6' : 'ipv4');
const mayTunnel = (network: Encryption, host: HostLink): boolean =>
  usesTunnel(network) || siteOf(host) !== undefined;

/** The MTU of the host's WireGuard devices. */
export function tunnelMtuOf(host: HostLink): number {
  return host.underlayMtu - tunnelOverheadBytes[familyOf(host)];
}

/** The largest packet that a host can send in the overlay if the underlay carries `pathMtu`. */
export function overlayMtuOf(host: HostLink, isTunneled: boolean, pathMtu: number): number {
  if (!isTunneled) return pathMtu - overheadBytes[familyOf(host)];
  const room = pathMtu - tunnelOverheadBytes[familyOf(host)];
  const padding = pathMtu < host.underlayMtu ? room % paddingBytes : 0;
  // Inside the tunnel, VXLAN always uses IPv4.
  return room - padding - overheadBytes.ipv4;
}

/** The largest packet of this network that the host's own link carries. */
export function mtuIn(network: Encryption, host: HostLink): number {
  return overlayMtuOf(host, mayTunnel(network, host), host.underlayMtu);
}

export interface NarrowPath<Host> {
  readonly ends: readonly [Host, Host];
  readonly mtu: number;
}

/** The paths among these hosts that carry less than the links at their ends. */
export function narrowPathsAmong<Host extends HostPaths>(
  hosts: readonly Host[],
): NarrowPath<Host>[] {
  const reporting = hosts.filter(({ pathMtus }) => pathMtus !== undefined);
  if (reporting.length === 0) return [];
  const byId = new Map(hosts.map((host) => [host.id, host]));
  return reporting.flatMap((from) =>
    (from.pathMtus ?? []).flatMap(({ host, mtu }): NarrowPath<Host>[] => {
      const to = byId.get(host);
      const isNarrow = to !== undefined && mtu < Math.min(from.underlayMtu, to.underlayMtu);
      return isNarrow ? [{ ends: [from, to], mtu }] : [];
    }),
  );
}

/** The largest packet that the underlay carries between all of these hosts. */
export function underlayMtuAmong(hosts: readonly HostPaths[]): number {
  const ofLinks = hosts.reduce((least, host) => Math.min(least, host.underlayMtu), Infinity);
  return narrowPathsAmong(hosts).reduce((least, path) => Math.min(least, path.mtu), ofLinks);
}

/** The largest packet of this network that gets to each of these hosts in one piece. */
export function carriedMtu(network: Encryption, hosts: readonly HostPaths[]): number {
  if (hosts.length === 0) return mtuIn(network, ethernet);
  const pathMtu = underlayMtuAmong(hosts);
  const isTunneled = hosts.some((host) => mayTunnel(network, host));
  return hosts.reduce(
    (least, host) => Math.min(least, overlayMtuOf(host, isTunneled, pathMtu)),
    Infinity,
  );
}

/** The MTU of the network's interfaces, and that of its paths if they carry less. */
export function networkSizes(network: NetworkFact, hosts: readonly HostFact[]): Sizes {
  const pathMtu = carriedMtu(network, hosts);
  const hasIpv6 = network.subnets.some(({ cidr }) => cidr.includes(':'));
  const mtu = network.mtu ?? (hasIpv6 ? Math.max(pathMtu, leastIpv6Mtu) : pathMtu);
  return pathMtu < mtu && hosts.length > 0 ? { mtu, pathMtu } : { mtu };
}

export function networkMtu(network: NetworkFact, hosts: readonly HostFact[]): number {
  return networkSizes(network, hosts).mtu;
}

/**
 * The size of the packets that must pass unchanged. The least MTU of IPv6 may exceed what the paths
 * carry without being a fault: the hosts then fragment larger packets.
 */
export function fullSizeOf({ mtu, pathMtu = mtu }: Sizes): number {
  return mtu === leastIpv6Mtu ? pathMtu : mtu;
}
