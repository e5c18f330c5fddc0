// The overlay itself: a namespace for each network with a bridge and its VXLAN devices, a veth for each endpoint of this host, and rows for
// the endpoints of other hosts. ARCHITECTURE.md has the picture.

import { address, cidr, cidrText, contains } from '@skein/ip';
import {
  hostNetns,
  tunnelNetns,
  type Destination,
  type KernelObject,
  type Port,
} from '@skein/kernel';
import { leastIpv6Mtu } from '@skein/share';
import { canonicalAddress, canonical, isIpv6, withPrefixLength } from '../address-text';
import { bridgeName, gatewayMac, sourceName, tunnelVxlanName, vethName, vxlanName } from '../names';
import { hasClearDevice, rowTo, localAddressOf } from './paths';
import { routesUsedBy } from './routed';
import type {
  Feature,
  InNetwork,
  NetworkItem,
  OverlayEndpoint,
  OverlaySettings,
  ToHost,
} from '../share';
import { defaultPrefix, familiesOf, familyOfAddress, hasOutbound, routerMac } from '../uplink-plan';
import { inHost, inTunnel } from './member-filter';
import { sysctlsIn, type TablePlace } from '../tables';

/**
 * The MTU of the VXLAN devices and of the probe: the largest that a network can have. Veths and the
 * bridge limit the packets of containers. Probes need IPv6 even if the network's MTU is too small
 * for it, and they must exceed that MTU to notice that a path has recovered.
 */
export const transitMtu = 65_485;

export const overlay: Feature = (item, settings) => {
  switch (item.type) {
    case 'host':
    case 'service':
      return [];
    case 'network':
      return [...devices(item), ...vxlanDevices(item, settings), ...gateways(item, settings)];
    case 'member':
      return item.network.multicast === true ? floodRows(item) : [];
    case 'local':
      return localEndpoint(item, item.endpoint, settings);
    case 'remote': {
      const { mac, addresses } = item.endpoint;
      return remoteRows(item, mac, addresses.map(canonicalAddress));
    }
  }
};

function devices({ netns, network }: InNetwork): KernelObject[] {
  const { id, mtu } = network;
  const own = { netns, purpose: 'bridge' };
  return [
    { kind: 'namespace', netns },
    // A link whose MTU grows enough for IPv6 starts with the namespace's default settings.
    ...(mtu < leastIpv6Mtu ? sysctlsIn(own, { 'ipv6/conf/default/addr_gen_mode': 1 }) : []),
    {
      kind: 'link',
      ...own,
      type: 'bridge',
      name: bridgeName,
      mtu,
      mac: gatewayMac(id),
      isUp: true,
    },
  ];
}

function vxlanDevices(item: NetworkItem, settings: OverlaySettings): KernelObject[] {
  const { netns, network, hasTunnel } = item;
  const { vni } = network;
  const [purpose, udpPort] = ['vxlan', settings.vxlanPort];
  const link = {
    kind: 'link',
    netns,
    purpose,
    type: 'vxlan',
    mac: routerMac(settings.vtep),
    mtu: transitMtu,
    vni,
    udpPort,
  } as const;
  const device = (name: string, underlay: object, filteredBy: TablePlace): KernelObject[] => [
    { ...link, name, isLearning: false, ...underlay },
    // Isolated, so that a broadcast of another host is not passed on by the other device.
    {
      ...portOf(netns, name),
      purpose,
      filteredBy,
      suppressesNeighbors: true,
      ...(hasTunnel && { isIsolated: true }),
      // Never absent: a former wanted port without it would count as one of an older kernel.
      forwardsAnnouncements: network.hasFloatingAddresses === true,
    },
  ];
  return [
    ...(hasClearDevice(network)
      ? device(
          vxlanName,
          { local: localAddressOf(settings), ...gsoOf(settings) },
          inHost(purpose, settings),
        )
      : []),
    ...(hasTunnel
      ? device(tunnelVxlanName, { underlay: tunnelNetns(settings.netnsPrefix) }, inTunnel(settings))
      : []),
  ];
}

/** Not for the bridge: its limit counts only for packets that it sends itself. */
function gsoOf({ gsoMaxBytes }: OverlaySettings): { gsoMaxBytes?: number } {
  return gsoMaxBytes === undefined ? {} : { gsoMaxBytes };
}

function gateways(
  { netns, network }: InNetwork,
  { anycast = [] }: OverlaySettings,
): KernelObject[] {
  const onBridge = { netns, purpose: 'gateway', device: bridgeName };
  return [
    ...network.subnets.flatMap((subnet): KernelObject[] => {
      const prefix = cidr(subnet.cidr);
      const address = `${canonical(subnet.gateway)}/${prefix.prefixLength}`;
      return [
        { kind: 'address', ...onBridge, address },
        { kind: 'route', ...onBridge, address, prefix: cidrText(prefix) },
      ];
    }),
    ...anycast.map((address): KernelObject => ({ kind: 'address', ...onBridge, address })),
  ];
}

function localEndpoint(
  place: InNetwork,
  endpoint: OverlayEndpoint,
  settings: OverlaySettings,
): KernelObject[] {
  const { id, mac, sandbox, engine } = endpoint;
  const { mtu } = place.network;
  const own = { netns: place.netns, endpointId: id };
  const device = vethName(id);
  const hasEngine = engine !== undefined;
  // Until an engine has reported the sandbox, the other end waits for it in the host's namespace.
  const end =
    sandbox === undefined
      ? { netns: hostNetns, name: sourceName(id) }
      : { netns: sandbox.netns, name: sandbox.interface ?? 'eth%d' };
  const peer = { ...end, mac, ...(hasEngine && { isMovable: true as const }) };
  // The id of a process may have been reused, so no interface is created in its namespace.
  const isOfProcess = hasEngine && end.netns.startsWith('/proc/');
  return [
    {
      kind: 'link',
      ...own,
      purpose: 'veth',
      type: 'veth',
      name: device,
      mtu,
      peer,
      ...gsoOf(settings),
      ...(isOfProcess && { isOptional: true }),
    },
    {
      kind: 'interface',
      ...own,
      device,
      sandbox: sandbox?.netns ?? null,
      mac,
      mtu,
      isUp: true,
      addresses: endpoint.addresses.map(withPrefixLength),
      routes: [
        ...routesOf(place, endpoint, settings),
        ...defaultRoutesOf(place, endpoint),
        ...routesUsedBy(place.network, endpoint),
      ],
      ...gsoOf(settings),
      ...(hasEngine && { isOptional: true }),
    },
    // For a backend that calls its own service.
    {
      ...portOf(own.netns, device),
      ...own,
      ...(place.network.services === 'vip' && { isHairpin: true }),
    },
    { kind: 'fdb', ...own, mac, port: device },
    // For packets that the namespace sends or routes. A learned entry would keep the MAC of the address's former holder for 8 s. And without
    // a link-local address, the bridge can't ask for an IPv6 neighbor on behalf of a packet with another source.
    ...endpoint.addresses.map((each): KernelObject => {
      return { kind: 'neighbor', ...own, device: bridgeName, address: canonicalAddress(each), mac };
    }),
  ];
}

/** Destinations that need no gateway: the network's other subnets, and the addresses that all networks have. */
function routesOf(
  { network }: InNetwork,
  { addresses, engine }: OverlayEndpoint,
  { anycast = [] }: OverlaySettings,
): Destination[] {
  const hasFamilyOf = (text: string): boolean => addresses.map(isIpv6).includes(isIpv6(text));
  const subnets = network.subnets
    .map((subnet) => cidr(subnet.cidr))
    .filter((subnet) => !addresses.some((own) => contains(subnet, address(canonicalAddress(own)))))
    .map((subnet) => ({ prefix: cidrText(subnet) }));
  // An engine sets these routes itself. The metric differs between networks, so that another one takes over if the endpoint leaves this one.
  const shared =
    engine === undefined ? anycast.map((prefix) => ({ prefix, metric: network.vni })) : [];
  return [...subnets, ...shared].filter(({ prefix }) => hasFamilyOf(prefix));
}

/** Both are above the metrics of container runtimes, and further apart than any two VNIs. */
const projectMetrics = { own: 2 ** 12, shared: 2 ** 25 };

/**
 * An engine sets the default route itself. Skein's comes after any that the sandbox has, but a
 * project's own network comes before those that it shares. Compose names it after the project.
 */
function defaultRoutesOf(
  { network }: InNetwork,
  { addresses, engine, project }: OverlayEndpoint,
): Destination[] {
  if (engine !== undefined || !hasOutbound(network)) return [];
  const isOwn = network.name?.startsWith(`${project?.replaceAll('_', '-')}-`);
  const rank = project && { metric: projectMetrics[isOwn ? 'own' : 'shared'] + network.vni };
  return familiesOf(network).flatMap((family) => {
    const own = addresses.find((each) => familyOfAddress(each) === family);
    const subnet = network.subnets.find(
      (each) => own !== undefined && contains(cidr(each.cidr), address(canonicalAddress(own))),
    );
    return subnet
      ? [{ prefix: defaultPrefix[family], gateway: canonical(subnet.gateway), ...rank }]
      : [];
  });
}

/** Ports neither learn nor flood: the committed state says where each MAC is. */
export function portOf(netns: string, device: string): Port {
  const flags = { isUp: true, isLearning: false, isFlooding: false, suppressesNeighbors: false };
  return { kind: 'port', netns, device, bridge: bridgeName, ...flags };
}

/** The host gets a copy of each broadcast. */
export function floodRows({ netns, network, host }: ToHost): KernelObject[] {
  const row = rowTo(network, host);
  return row === undefined ? [] : [{ kind: 'flood', netns, ...row }];
}

/** The kernel answers ARP and neighbor discovery from a neighbor entry, but only if the bridge has a row for its MAC too. */
export function remoteRows(
  { netns, network, host }: ToHost,
  mac: string,
  addresses: readonly string[],
): KernelObject[] {
  const tunnel = rowTo(network, host);
  if (tunnel === undefined) return [];
  const rows: KernelObject[] = [{ kind: 'fdb', netns, mac, port: tunnel.device, tunnel }];
  for (const address of addresses) {
    rows.push({ kind: 'neighbor', netns, device: bridgeName, address, mac });
  }
  return rows;
}
