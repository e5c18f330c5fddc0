// Whether a packet gets from one container to another, according to the kernels alone: rows, devices, guards.

import { hostNetns } from '@skein/kernel';
import {
  bridgeName,
  vxlanName,
  type OverlayEndpoint,
  type OverlaySettings,
  type OverlayShare,
} from '@skein/vxlan';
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
  const set = kernel.get(netns, 'set', 'bridge skein-guard heard');
  const element = set?.content?.find((text) => text.startsWith(`"${port}" `));
  if (set === undefined || element === undefined) return false;
  const timeoutMs = Number(/timeout (\d+)ms$/.exec(element)?.[1]);
  return kernel.ageMs(set) < timeoutMs && kernel.clock.wallMs() < endS * 1_000;
}

/** The first row that the host's kernel lacks for those of the endpoints that are on other hosts of its share. Null: it has them all. */
export function missingRow(
  { id, kernel, settings }: KernelPlace & { readonly settings: OverlaySettings },
  { hosts, networks }: OverlayShare,
  endpoints: readonly OverlayEndpoint[],
): string | null {
  for (const { networkId, host, mac, addresses } of endpoints) {
    const vni = networks.find((each) => each.id === networkId)?.vni;
    const vtep = hosts.find((each) => each.id === host)?.vtep;
    if (host === id || vni === undefined || vtep === undefined) continue;
    const netns = `${settings.netnsPrefix}${vni}`;
    const row = kernel.get(netns, 'fdb', mac);
    if (row?.port !== vxlanName || row.tunnel?.destination !== vtep)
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
  const vtep = row?.port === vxlanName ? row.tunnel?.destination : undefined;
  if (vtep !== target.vtep) return `${from.host} sends ${to.mac} to ${vtep ?? 'no host'}`;
  const [sent, expected] = [vniOf(source, netns), vniOf(target, to.netns)];
  if (sent !== expected) return `${to.host} has no tunnel of this vni`;
  return portFault(source, netns, vxlanName) ?? portFault(target, to.netns, vxlanName) ?? arrival();
}

function vniOf({ kernel }: KernelPlace, netns: string): number | undefined {
  const link = kernel.get(netns, 'link', vxlanName);
  return link?.type === 'vxlan' ? link.vni : undefined;
}

function portFault({ id, kernel }: KernelPlace, netns: string, device: string): string | null {
  const bridge = kernel.get(netns, 'link', bridgeName);
  if (bridge?.type !== 'bridge' || !bridge.isUp) return `${id}: the bridge is down`;
  if (kernel.get(netns, 'port', device)?.isUp !== true) return `${id}: ${device} is down`;
  return isOpen(kernel, netns, device) ? null : `${id} drops frames of ${device}`;
}
