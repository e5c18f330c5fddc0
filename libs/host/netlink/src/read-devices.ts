// Reads all objects of a network's namespace except its firewall, and the other ends of its veths.

import {
  hostNetns,
  isTunnelNetns,
  otherNetns,
  type ForwardingRow,
  type KernelObject,
  type Link,
  type ReadRequest,
  type Vxlan,
} from '@skein/kernel';
import { getAddresses, parseAddress } from './address-messages';
import { loopbackIndex, type FoundLink } from './link-messages';
import type { Open, OpenNamespace } from './open-namespace';
import { getRoutes, getRules, parseRoute, parseRule, type FoundRoute } from './route-messages';
import { floodMac, getNeighbors, getRows, parseNeighbor, parseRow } from './row-messages';
import { atPlaceOf, readSysctl } from './sysctls';
import { isForArrivals } from './wireguard/batching';
import type { WireguardDevices } from './wireguard/devices';

export async function readDevices(
  namespace: OpenNamespace,
  { netns, sysctls, sandboxes, underlays }: ReadRequest,
  open: Open,
  wireguard: () => Promise<WireguardDevices>,
): Promise<KernelObject[]> {
  const objects: KernelObject[] = [{ kind: 'namespace', netns }];
  const isTunnel = isTunnelNetns(netns);
  const all = (await namespace.links()).filter((link) => !(isTunnel && isForArrivals(link)));
  for (const sysctl of sysctls) {
    if (sysctl.device !== undefined && !all.some(({ name }) => name === sysctl.device)) continue;
    const found = atPlaceOf(sysctl, namespace, () => readSysctl(sysctl.name));
    objects.push({ ...sysctl, kind: 'sysctl', netns, value: found ?? sysctl.value });
  }

  // If both ends of a veth are here, the other end is an `interface`, not a link.
  const otherEnds = all
    .filter((link) => link.type === 'veth' && link.peerNamespaceId === undefined)
    .filter((link) => sandboxes.get(link.name) === netns)
    .map((link) => link.peerIndex);
  const links = all.filter(({ index }) => index !== loopbackIndex && !otherEnds.includes(index));
  const names = new Map(links.map(({ index, name }) => [index, name]));
  for (const link of links) {
    const sandbox = link.type === 'veth' ? sandboxes.get(link.name) : undefined;
    const underlay = link.type === 'vxlan' ? underlays?.get(link.name) : undefined;
    const hasPeers = isTunnel || link.type === 'wireguard' || link.type === 'tun';
    const withPeers = hasPeers ? await (await wireguard()).read(namespace, link) : undefined;
    if (withPeers !== undefined) for (const each of withPeers) objects.push(each);
    else if (underlay !== undefined) {
      // A namespace whose file was replaced may live on, and with it the devices that use it.
      using other = open(underlay);
      const isThere = other !== undefined && namespace.leadsTo(link, other);
      objects.push({
        ...(linkOf(netns, link) as Vxlan),
        underlay: isThere ? underlay : otherNetns,
      });
    } else if (sandbox === undefined) objects.push(linkOf(netns, link));
    else objects.push(...(await readVeth(namespace, netns, link, sandbox, open)));
    const bridge = names.get(link.bridgeIndex ?? 0);
    if (bridge === undefined) continue;
    objects.push({ kind: 'port', netns, device: link.name, bridge, isUp: link.isUp, ...link.port });
  }

  const { socket } = namespace;
  for (const { index, address } of await socket.list(getAddresses, parseAddress)) {
    const device = names.get(index);
    if (device !== undefined) objects.push({ kind: 'address', netns, device, address });
  }
  for (const { index, isOwn, route } of await socket.list(getRoutes, parseRoute)) {
    const device = names.get(index);
    if (device === undefined || (route.gateway && !isOwn) || route.prefix === 'fe80::/64') continue;
    objects.push({ kind: 'route', netns, device, ...route });
  }
  for (const rule of await socket.list(getRules, parseRule)) {
    objects.push({ kind: 'rule', netns, ...rule });
  }
  for (const { index, address, mac } of await socket.list(getNeighbors, parseNeighbor)) {
    const device = names.get(index) ?? all.find((link) => link.index === index)?.name;
    if (device !== undefined) objects.push({ kind: 'neighbor', netns, device, address, mac });
  }
  return objects.concat(await readRows(namespace, netns, links));
}

function linkOf(netns: string, link: FoundLink): Link {
  const { name, type, mac, mtu, gsoMaxBytes, isUp, vxlan } = link;
  const base = { kind: 'link', netns, name, mtu, gsoMaxBytes } as const;
  if (type === 'bridge') return { ...base, type, mac, isUp };
  if (vxlan !== undefined) return { ...base, type: 'vxlan', mac, ...vxlan };
  return type === 'veth' ? { ...base, type, isUp } : { ...base, type: 'other' };
}

async function readVeth(
  namespace: OpenNamespace,
  netns: string,
  link: FoundLink,
  sandbox: string,
  open: Open,
): Promise<KernelObject[]> {
  const veth = { ...linkOf(netns, link), type: 'veth' } as const;
  using other = open(sandbox);
  if (other === undefined) return [veth];
  const peer = namespace.peerOf(link, other);
  if (peer === undefined) return [{ ...veth, peer: { netns: otherNetns, name: '', mac: '' } }];
  const { name, mac, mtu, gsoMaxBytes, isUp } = peer;
  const addresses = await other.socket.list(getAddresses, parseAddress);
  const all = await other.socket.list(getRoutes, parseRoute);
  const isSkeins = ({ index, isOwn }: FoundRoute): boolean => isOwn && index === peer.index;
  // In the host's namespace, Skein's routes with a gateway are objects of their own.
  const ofHost = sandbox === hostNetns ? all.filter(isSkeins) : [];
  const routes = all.filter(
    (each) => sandbox !== hostNetns || (each.index === peer.index && !each.isOwn),
  );
  const hostEnd = { netns, device: link.name, isOfHostEnd: true } as const;
  return [
    ...ofHost.map(({ route }): KernelObject => ({ kind: 'route', ...hostEnd, ...route })),
    { ...veth, peer: { netns: sandbox, name, mac } },
    {
      kind: 'interface',
      netns,
      device: link.name,
      sandbox,
      mac,
      mtu,
      gsoMaxBytes,
      isUp,
      ...(peer.bridgeIndex && { bridge: other.link(peer.bridgeIndex)?.name }),
      addresses: addresses
        .filter(({ index }) => index === peer.index)
        .map(({ address }) => address),
      routes: routes.map((each) => (isSkeins(each) ? each.route : { prefix: each.route.prefix })),
    },
  ];
}

/** Joins the bridge's row and the VXLAN devices' rows of each MAC. */
async function readRows(
  { socket }: OpenNamespace,
  netns: string,
  links: readonly FoundLink[],
): Promise<KernelObject[]> {
  const names = new Map(links.map(({ index, name }) => [index, name]));
  const ownMacs = new Set(links.map(({ mac }) => mac));
  const floods: KernelObject[] = [];
  const rows = new Map<
    string,
    { -readonly [Field in keyof ForwardingRow]: ForwardingRow[Field] }
  >();
  for (const { index, mac, destination, isLocal } of await socket.list(getRows, parseRow)) {
    const device = names.get(index);
    if (device === undefined || (isLocal && ownMacs.has(mac))) continue;
    if (destination !== undefined && mac === floodMac) {
      floods.push({ kind: 'flood', netns, device, destination });
      continue;
    }
    const row = rows.getOrInsert(mac, { kind: 'fdb', netns, mac, port: null });
    if (isLocal) row.isLocal = true;
    if (destination === undefined) row.port = device;
    else if (row.tunnel !== undefined && row.tunnel.device !== device) {
      row.otherDevices = [...(row.otherDevices ?? []), device];
    } else {
      const earlier = row.tunnel?.destination ?? destination;
      // A list that changes while it is read may have a row twice.
      const all = earlier === destination ? destination : `${earlier}, ${destination}`;
      row.tunnel = { device, destination: all };
    }
  }
  return floods.concat([...rows.values()]);
}
