// Whether a packet gets from one container to another, according to the kernels alone: rows, devices, guards.

import { hostNetns } from '@skein/kernel';
import { tunnelAddress, type TunnelPeer } from '@skein/share';
import {
  bridgeName,
  mainDevice,
  tunnelVxlanName,
  vxlanName,
  type OverlayEndpoint,
  type OverlaySettings,
  type OverlayShare,
} from '@skein/dataplane';
import { bare } from './committed';
import type { SimulatedKernel } from './kernel';

/** A container's interface and where it is plugged in. */
export interface Plugged {
  readonly host: string;
  readonly netns: string;
  readonly veth: string;
  readonly sandbox: string;
  readonly mac: string;
  /** With prefix lengths. */
  readonly addresses: readonly string[];
}

export interface KernelPlace {
  readonly id: string;
  readonly vtep: string;
  readonly kernel: SimulatedKernel;
}

/** All interfaces on this host that are connected to a container. */
export function pluggedOn({ id: host, kernel }: KernelPlace): Plugged[] {
  return kernel.networks.flatMap((netns) =>
    kernel
      .all(netns, 'interface')
      .flatMap(({ device: veth, sandbox, mac, addresses, isUp }) =>
        isUp && sandbox !== null && sandbox !== hostNetns
          ? { host, netns, veth, sandbox, mac, addresses }
          : [],
      ),
  );
}

/** False while the guard of its network drops the frames of the port. Evaluates the rules and elements that the agent has written. */
export function isOpen(kernel: SimulatedKernel, netns: string, port: string): boolean {
  const chain = kernel.get(netns, 'chain', 'bridge skein-guard forward');
  if (chain === undefined) return true;
  const endS = Number(/^meta time >= (\d+) drop$/.exec(chain.rules[0] ?? '')?.[1] ?? Infinity);
  const set = kernel.get(netns, 'set', 'bridge skein-guard sk-heard');
  const element = set?.content?.find((text) => text.startsWith(`"${port}" `));
  if (set === undefined || element === undefined) return false;
  const timeoutMs = Number(/timeout (\d+)ms$/.exec(element)?.[1]);
  return kernel.ageMs(set) < timeoutMs && kernel.clock.wallMs() < endS * 1_000;
}

/** The first row that the host's kernel lacks for those of the endpoints that are on other hosts of its share. Null: it has them all. */
export function missingRow(
  { id, kernel, settings }: KernelPlace & { readonly settings: OverlaySettings },
  {
    hosts,
    networks,
    peers = [],
  }: OverlayShare & { readonly peers?: readonly TunnelPeer[] | undefined },
  endpoints: readonly OverlayEndpoint[],
): string | null {
  for (const { networkId, host, mac, addresses } of endpoints) {
    const network = networks.find((each) => each.id === networkId);
    const vtep = hosts.find((each) => each.id === host)?.vtep;
    if (host === id || network === undefined || vtep === undefined) continue;
    const netns = `${settings.netnsPrefix}${network.vni}`;
    const row = kernel.get(netns, 'fdb', mac);
    const [own, peer] = [id, host].map((of) => peers.find((each) => each.id === of));
    const hasKeys = Boolean(own?.keys.length && peer?.keys.length);
    const port = hasKeys && peer?.isIndirect ? tunnelVxlanName : mainDevice(network);
    if (port === tunnelVxlanName && !hasKeys) continue;
    const destinations =
      port === vxlanName ? [vtep] : peer?.keys.map(({ publicKey }) => tunnelAddress(publicKey));
    if (row?.port !== port || !destinations?.includes(row.tunnel?.destination ?? ''))
      return `the row of ${mac} in ${netns}`;
    const unknown = unknownAddress(kernel, { netns, mac, addresses });
    if (unknown !== undefined) return `the neighbor ${unknown} in ${netns}`;
  }
  return null;
}

function unknownAddress(
  kernel: SimulatedKernel,
  { netns, mac, addresses }: Pick<Plugged, 'netns' | 'mac' | 'addresses'>,
): string | undefined {
  return addresses
    .map(bare)
    .find((each) => kernel.get(netns, 'neighbor', `${each} on ${bridgeName}`)?.mac !== mac);
}

/** Null if the packet arrives, otherwise where it is lost. */
export function lostBetween(
  hosts: ReadonlyMap<string, KernelPlace>,
  from: Plugged,
  to: Plugged,
): string | null {
  const [source, target] = [hosts.get(from.host), hosts.get(to.host)];
  if (source === undefined || target === undefined) return 'a host is gone';
  const { netns } = from;
  const arrival = (): string | null =>
    target.kernel.get(to.netns, 'fdb', to.mac)?.port === to.veth
      ? portFault(target, to.netns, to.veth)
      : `${to.host} has no row for ${to.mac}`;
  const departure = portFault(source, netns, from.veth);
  if (departure !== null || source === target) return departure ?? arrival();
  const unknown = unknownAddress(source.kernel, { ...to, netns });
  if (unknown !== undefined) return `${from.host} has no neighbor ${unknown}`;
  const row = source.kernel.get(netns, 'fdb', to.mac);
  if (row?.tunnel?.device !== row?.port || row?.tunnel === undefined)
    return `${from.host} sends ${to.mac} to no host`;
  const { device, destination } = row.tunnel;
  if (device === vxlanName && destination !== target.vtep)
    return `${from.host} sends ${to.mac} to ${destination}`;
  const [sent, expected] = [
    source.kernel.get(netns, 'link', device),
    target.kernel.get(to.netns, 'link', device),
  ];
  if (sent?.type !== 'vxlan' || expected?.type !== 'vxlan' || sent.vni !== expected.vni)
    return `${to.host} has no tunnel of this vni`;
  const between =
    device === vxlanName
      ? null
      : lostInTunnel([source, sent.underlay], [target, expected.underlay], destination, sent.vni);
  return (
    between ?? portFault(source, netns, device) ?? portFault(target, to.netns, device) ?? arrival()
  );
}

type Underlay = readonly [place: KernelPlace, netns: string | undefined];

/** Follows route, keys and member filter. The way from one WireGuard device to the other is not simulated. */
function lostInTunnel(
  [source, own = '']: Underlay,
  [target, other = '']: Underlay,
  destination: string,
  vni: number,
): string | null {
  const route = source.kernel.get(own, 'route', `${destination}/32`);
  const sender = source.kernel.get(own, 'link', route?.device ?? '');
  if (route === undefined || sender?.type !== 'wireguard')
    return `${source.id} has no route to ${destination}`;
  const peer = source.kernel
    .all(own, 'peer')
    .find(({ device, allowed }) => device === sender.name && allowed.includes(route.prefix));
  // Outer and nested devices differ in their underlay.
  const receiver = target.kernel
    .all(other, 'link')
    .find(
      (link) =>
        link.type === 'wireguard' &&
        link.publicKey === peer?.publicKey &&
        !link.underlay === !sender.underlay,
    );
  if (receiver === undefined) return `${target.id} lacks the key that ${source.id} sends to`;
  const known = target.kernel.get(other, 'peer', `${sender.publicKey} on ${receiver.name}`);
  if (!known?.allowed.includes(`${route.source}/32`))
    return `${target.id} does not accept the key of ${source.id}`;
  const member = target.kernel.get(
    other,
    'element',
    `inet skein-members sk-version4-${vni} ${route.source}`,
  );
  return member === undefined ? `${source.id} is no member on ${target.id}` : null;
}

function portFault({ id, kernel }: KernelPlace, netns: string, device: string): string | null {
  const bridge = kernel.get(netns, 'link', bridgeName);
  if (bridge?.type !== 'bridge' || !bridge.isUp) return `${id}: the bridge is down`;
  if (kernel.get(netns, 'port', device)?.isUp !== true) return `${id}: ${device} is down`;
  return isOpen(kernel, netns, device) ? null : `${id} drops frames of ${device}`;
}
