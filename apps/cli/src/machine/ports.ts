// Chooses the ports of a new host, and checks that they are free. A port that is given must be
// free. In place of a usual one that another program has, the host takes the next of a few.

import { execFileSync } from 'node:child_process';
import { tryOr } from '@skein/basics';
import { gossipPorts } from '@skein/contracts';
import { SkeinError } from '@skein/errors';
import { defaultPorts, readAgentSettings, type HostDescription, type Ports } from '@skein/install';
import { listensAt, portHoldersSync, readOwnFile, type PortHolder } from '@skein/machine';
import { defaultTunnelPort } from '@skein/share';
import { invalidField } from '../framework/invalid-field';
import type { Steps } from '../output/steps';

export type HostPorts = Pick<HostDescription, 'ports' | 'tunnelPort'>;
type Name = keyof Ports | 'tunnel';
export type PortOptions = { readonly [Port in Name as `${Port}Port`]?: number | undefined };

/** Far from the usual port, whose neighbors NATS and VictoriaMetrics use too. */
const farFrom = (usual: number): number[] => [0, 1, 2, 3].map((step) => usual + 10_000 + step);

const kinds: Readonly<Record<Name, { readonly use: string; readonly others: readonly number[] }>> =
  {
    nats: { use: 'NATS', others: farFrom(defaultPorts.nats) },
    routes: { use: 'the routes of NATS', others: farFrom(defaultPorts.routes) },
    gateway: { use: 'the gateway', others: farFrom(defaultPorts.gateway) },
    gossip: { use: 'gossip', others: gossipPorts },
    vxlan: { use: 'VXLAN', others: farFrom(defaultPorts.vxlan) },
    // The ports of devices follow these.
    tunnel: { use: 'WireGuard', others: [2, 4, 6, 8].map((step) => defaultTunnelPort + step) },
  };
const names = Object.keys(kinds) as Name[];
const managerPorts = ['nats', 'routes', 'gateway'] as const;

const numbersOf = ({ ports, tunnelPort = defaultTunnelPort }: HostPorts): Record<Name, number> => ({
  ...ports,
  tunnel: tunnelPort,
});
const rangeOf = (name: Name, port: number): number[] =>
  name === 'tunnel' ? [port, port + 1] : [port];

export interface PortPlace {
  readonly address: string;
  /** A process that will be restarted. */
  readonly exceptPid?: number | undefined;
  readonly holders?: (port: number) => readonly PortHolder[];
  /** Returns what `ip -details -json link show type vxlan` prints. */
  readonly vxlanDevices?: () => string;
}

interface VxlanDevice {
  readonly ifname: string;
  readonly linkinfo?: { readonly info_data?: Readonly<Record<string, unknown>> };
}

/** A VXLAN device with one of these options does not share its socket with Skein's. */
const exclusiveOptions = ['external', 'collect_metadata', 'gbp', 'gpe', 'remcsum_rx', 'vnifilter'];

const listVxlanDevices = (): string =>
  execFileSync('ip', ['-details', '-json', 'link', 'show', 'type', 'vxlan'], { encoding: 'utf8' });

function exclusiveDeviceOn(port: number, listing: string): string | undefined {
  return (JSON.parse(listing || '[]') as VxlanDevice[]).find(({ linkinfo }) => {
    const options = linkinfo?.info_data ?? {};
    return options['port'] === port && exclusiveOptions.some((option) => options[option] === true);
  })?.ifname;
}

function holderOf(name: Name, port: number, place: PortPlace): PortHolder | undefined {
  const { address, exceptPid = 0, holders = portHoldersSync } = place;
  const ofKernel = name === 'vxlan' ? holders(port).find(({ pid }) => !pid) : undefined;
  const device = ofKernel && exclusiveDeviceOn(port, (place.vxlanDevices ?? listVxlanDevices)());
  if (device) return { ...ofKernel, name: `the VXLAN device ${device}` };
  const isInTheWay = (holder: PortHolder): boolean => {
    const isUdp = holder.port.endsWith('udp');
    // Other VXLAN devices share the kernel's socket.
    if (name === 'vxlan') return isUdp && holder.pid !== undefined;
    if (name === 'tunnel') return isUdp;
    if (name === 'gossip') return listensAt(holder, address);
    const addresses = name === 'gateway' ? [address, '127.0.0.1'] : [address];
    return !isUdp && addresses.some((own) => listensAt(holder, own));
  };
  return rangeOf(name, port)
    .flatMap((number) => holders(number))
    .find((holder) => holder.pid !== exceptPid && isInTheWay(holder));
}

const useOf = ({ port, name }: PortHolder): string => `Port ${port} is in use by ${name}`;

export function demandFreePort(name: Name, port: number, place: PortPlace, hint: string): void {
  const holder = holderOf(name, port, place);
  if (holder !== undefined) throw new SkeinError('port_in_use', useOf(holder), { hint });
}

const ofClusterHint =
  'The whole cluster uses this port: move that program to another port or host.';

/** A manager that moves still has its gateway's port at the loopback address. */
const holdersBesideSkein = (port: number): PortHolder[] =>
  portHoldersSync(port).filter(({ pid }) => pid === undefined || !isOfSkein(pid));

export function demandManagerPorts({ address, ports }: Pick<HostDescription, 'address' | 'ports'>) {
  const place = { address, holders: holdersBesideSkein };
  for (const name of managerPorts) demandFreePort(name, ports[name], place, ofClusterHint);
}

/** Returns a text for each port of a manager that a program outside of Skein's units has. */
export function lostManagerPorts({ address, ports }: HostDescription): string[] {
  return managerPorts
    .flatMap((name) => holderOf(name, ports[name], { address }) ?? [])
    .filter(({ pid }) => pid !== undefined && !isOfSkein(pid))
    .map(useOf);
}

function isOfSkein(pid: number): boolean {
  // True also if the process has ended.
  return tryOr(() => readOwnFile(`/proc/${pid}/cgroup`).includes('/skein@'), true);
}

function givenPort(name: Name, options: PortOptions): number | undefined {
  const port = options[`${name}Port`];
  const highest = name === 'tunnel' ? 65_534 : 65_535;
  // The services of a manager do not run as root.
  const lowest = managerPorts.some((own) => own === name) ? 1_024 : 1;
  if (port === undefined || (port >= lowest && port <= highest)) return port;
  throw invalidField(`${name}-port`, `expected a port from ${lowest} to ${highest}`);
}

export interface PortChoice extends PortPlace {
  readonly options: PortOptions;
  readonly isManager: boolean;
  /** Of a cluster that exists. Its other hosts rely on them, apart from that for gossip. */
  readonly ofCluster?: Ports | undefined;
  /** Of a host that exists, which changes only the ports that are given. */
  readonly existing?: HostPorts | undefined;
}

export function choosePorts(steps: Pick<Steps, 'warn'>, choice: PortChoice): HostPorts {
  const { options, isManager, existing, ofCluster = existing?.ports } = choice;
  const tunnelPort = Number(readAgentSettings()['SKEIN_TUNNEL_PORT']) || existing?.tunnelPort;
  const usual = numbersOf({ ports: ofCluster ?? defaultPorts, tunnelPort });
  const isFixed = (name: Name): boolean =>
    ofCluster !== undefined && name !== 'gossip' && name !== 'tunnel';
  const chosen: Partial<Record<Name, number>> = {};
  const userOf = (name: Name, port: number): Name | undefined =>
    names.find((other) => {
      const taken = other === name ? undefined : chosen[other];
      return taken && rangeOf(other, taken).some((used) => rangeOf(name, port).includes(used));
    });
  for (const name of names) {
    const given = givenPort(name, options);
    if (isFixed(name) && given !== undefined && given !== usual[name])
      throw invalidField(`${name}-port`, `the cluster has ${usual[name]}, which cannot change`);
    const port = given ?? (isFixed(name) || existing !== undefined ? usual[name] : undefined);
    if (port === undefined) continue;
    const user = userOf(name, port);
    if (user !== undefined)
      throw invalidField(`${name}-port`, `${port} is the port for ${kinds[user].use}`);
    chosen[name] = port;
    const isUsed = isManager || !managerPorts.some((own) => own === name);
    if (!isUsed || (existing !== undefined && port === usual[name])) continue;
    const hint = isFixed(name) ? ofClusterHint : `Choose another port with --${name}-port.`;
    demandFreePort(name, port, choice, hint);
  }
  for (const name of names.filter((open) => chosen[open] === undefined)) {
    const { use, others } = kinds[name];
    const port = [usual[name], ...others].find(
      (free) => userOf(name, free) === undefined && holderOf(name, free, choice) === undefined,
    );
    chosen[name] = port ?? usual[name];
    if (port === undefined)
      demandFreePort(name, usual[name], choice, `Choose another port with --${name}-port.`);
    const holder = port === usual[name] ? undefined : holderOf(name, usual[name], choice);
    if (holder !== undefined) steps.warn(`${useOf(holder)}, so Skein takes ${port} for ${use}`);
  }
  const { tunnel, ...ports } = { ...usual, ...chosen };
  // Otherwise the setting stays the operator's.
  const isChosen = tunnel !== usual.tunnel || existing?.tunnelPort !== undefined;
  return { ports, ...(isChosen && { tunnelPort: tunnel }) };
}

/** Returns the ports in the form `4222/tcp`. */
export function portsToOpen(host: HostPorts, isManager: boolean): string[] {
  const { gossip, vxlan, tunnel } = numbersOf(host);
  const ofManager = isManager ? managerPorts.map((name) => host.ports[name]) : [];
  return [
    ...[...ofManager, gossip].map((port) => `${port}/tcp`),
    ...[gossip, vxlan, tunnel, tunnel + 1].map((port) => `${port}/udp`),
  ];
}
