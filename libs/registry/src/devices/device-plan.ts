// Decides through which host and port a new device enters, and what its file must say. Pure.

import {
  featureMissing,
  featuresOf,
  needOf,
  SkeinError,
  type DeviceSettings,
  type DeviceSpec,
} from '@skein/contracts';
import { withoutPrefix, withPrefix } from '@skein/ip';
import { firstVni } from '@skein/ipam';
import {
  isTrusted,
  allNamesOf,
  deviceLimits,
  deviceMtuOf,
  firstDevicePort,
  internalDomain,
} from '@skein/share';
import type { Device, DeviceHost } from '@skein/share';
import type { EndpointEntry, EntryState, HostEntry, NetworkEntry } from '../state/entries';

export type DeviceEntry = EndpointEntry & { readonly device: Device };

/** As many as a cluster can have networks. */
const defaultPortCount = 500;

export function devicesIn(state: EntryState, networkId: string): DeviceEntry[] {
  return [...state.devicesOf(networkId).values()] as DeviceEntry[];
}

export function entryOn(
  state: EntryState,
  networkId: string,
  hostId: string,
): DeviceHost | undefined {
  return state.sharedNetwork(networkId)?.deviceHosts?.find(({ host }) => host === hostId);
}

function invalid(field: string, message: string): SkeinError {
  return new SkeinError('invalid_request', message, { field });
}

export function demandPlainLabels({ labels = {} }: DeviceSpec): void {
  const own = Object.keys(labels).find((key) => key.startsWith('skein.'));
  if (own !== undefined) throw invalid('labels', `The label ${own} is only for containers`);
}

/** Throws if the network cannot take this new device. */
export function demandRoom(state: EntryState, network: NetworkEntry, spec: DeviceSpec): void {
  if (network.onHostLoss === 'fence' || network.isFencePending) {
    const message = `Network ${network.name} is fenced, so it would lose its devices whenever their host is down: use a network with --on-host-loss keep`;
    throw invalid('network', message);
  }
  const devices = devicesIn(state, network.id);
  const twin = devices.find(({ device }) => device.publicKey === spec.publicKey);
  if (twin !== undefined)
    throw invalid('publicKey', `Device ${twin.name} has this key already: each needs its own`);
  if (state.servicesOf(network.id).has(spec.name)) {
    const message = `Network ${network.name} has a service '${spec.name}': choose another name`;
    throw new SkeinError('endpoint_name_taken', message, { field: 'name' });
  }
  const isNamesake = (kept: EndpointEntry): boolean => allNamesOf(kept).includes(spec.name);
  if ([...state.keptOf(network.id).values()].some(isNamesake)) {
    const message = `Network ${network.name} has a stopped container '${spec.name}': choose another name`;
    throw new SkeinError('endpoint_name_taken', message, { field: 'name' });
  }
  const limit = deviceLimits.devicesOfNetwork;
  if (devices.length < limit) return;
  const message = `Network ${network.name} has ${limit.toLocaleString('en')} devices, which is the limit`;
  throw new SkeinError('limit_reached', message, { field: 'network', facts: { limit } });
}

/** Prefers the host of the network's other devices, whose port is open already. */
export function defaultHost(
  state: EntryState,
  network: NetworkEntry,
  managerIds: readonly string[],
): HostEntry {
  const used = state.sharedNetwork(network.id)?.deviceHosts?.map(({ host }) => host) ?? [];
  const candidates = [...used, ...managerIds.toSorted()]
    .flatMap((id) => state.host(id) ?? [])
    .filter((host) => host.state === 'up' && !host.isDraining && isTrusted(network, host));
  const chosen = candidates.find((host) => featuresOf(host).includes('devices')) ?? candidates[0];
  if (chosen !== undefined) return chosen;
  const message = `No manager can let devices into network ${network.name} now: choose a host with --host`;
  throw invalid('host', message);
}

export function demandAble(network: NetworkEntry, host: HostEntry): void {
  if (host.state !== 'up')
    throw new SkeinError('host_not_up', `Host ${host.name} is not up`, { field: 'host' });
  if (!featuresOf(host).includes('devices'))
    throw featureMissing(network, needOf('devices'), [host], 'host');
}

/** The default follows from the VNI, so a port that was opened in a firewall stays right. */
export function portFor(
  state: EntryState,
  network: NetworkEntry,
  host: HostEntry,
  given: number | undefined,
): number {
  const used = entryOn(state, network.id, host.id)?.port;
  if (used !== undefined && (given ?? used) !== used) {
    const message = `The devices of network ${network.name} enter host ${host.name} at port ${used}, and all of them share it`;
    throw invalid('port', message);
  }
  if (used !== undefined) return used;
  const others = new Map(
    [...state.networksOf(host.id)].map((id) => [entryOn(state, id, host.id)?.port, id]),
  );
  let port = given ?? firstDevicePort + (Math.abs(network.vni - firstVni) % defaultPortCount);
  while (given === undefined && others.has(port)) port += 1;
  const other = state.network(others.get(port) ?? '');
  if (other === undefined) return port;
  const message = `The devices of network ${other.name} enter host ${host.name} at port ${port}: choose another`;
  throw new SkeinError('port_in_use', message, { field: 'port' });
}

export function settingsOf(
  state: EntryState,
  { id, subnets }: NetworkEntry,
  { host, addresses, device }: DeviceEntry,
): DeviceSettings {
  const { vtep = '', publicAddress = vtep } = state.host(host) ?? {};
  const gateways = subnets.map(({ gateway }) => gateway);
  const nameServer = gateways.find((text) => !text.includes(':')) ?? gateways[0] ?? '';
  return {
    addresses: addresses.map(withoutPrefix).map(withPrefix),
    dns: [nameServer, internalDomain],
    mtu: deviceMtuOf(state.sharedNetwork(id)?.mtu ?? Infinity),
    hostKey: device.hostKey,
    hostAddress: publicAddress,
    port: device.port,
    allowedIps: subnets.map(({ cidr }) => cidr),
  };
}
