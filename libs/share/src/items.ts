// Converts committed records to the items of a share. Only the endpoint's own host gets its sandbox and engine (P5).

import { withoutPrefix } from '@skein/ip';
import { floatingAddressesOf } from './overlay/allowed-addresses';
import type { EndpointFact, HostFact, NetworkFact, UnreadyFact } from './facts';
import type {
  BackendState,
  SharedBackend,
  SharedEndpoint,
  SharedHost,
  SharedNetwork,
} from './item-schemas';
import { withLabels } from './overlay/given-names';
import { sharedOptionsOf } from './host-options';
import { isOneOff } from './services/compose-labels';
import { claimedName } from './services/placement';
import { addressWishOf } from './services/address-rule';
import { plainNameOf, projectNameOf, serviceNameOf } from './services/projects';
import { userLabel } from './services/service-labels';
import { placementOf } from './services/stored-placement';
import { networkSizes } from './mtu';
import { sharedEncryption } from './tunnel/tunnel';
import { hostnameOf } from './services/member-names';

export function sharedHost(host: HostFact): SharedHost {
  return { id: host.id, vtep: host.standIn ?? host.vtep, live: host.state === 'up' };
}

export function sharedNetwork(network: NetworkFact, hosts: readonly HostFact[]): SharedNetwork {
  const { id, name, vni, internal, subnets } = network;
  return {
    id,
    name,
    vni,
    ...networkSizes(network, hosts),
    internal,
    subnets,
    ...sharedOptionsOf({ ...network, encrypted: false }),
    // To a kernel, `auto` is the same as `vip`.
    ...(network.services === 'auto' && {
      services: 'vip' as const,
      hasAutoServices: true as const,
    }),
    ...sharedEncryption(network),
    ...(network.isFencePending && { onHostLoss: 'fence' as const }),
  };
}

/** For a host that accepts ports of the network but has no endpoint in it. It needs no option that concerns endpoints. */
export function entryNetwork(network: SharedNetwork, hostId: string): SharedNetwork {
  const { services, policy, flows } = network;
  const options = sharedOptionsOf({ services, policy, flows });
  return { ...bareNetwork(network), ...options, entryHosts: [hostId] };
}

/** What a host needs to exchange frames with the hosts of the network. */
export function bareNetwork(network: SharedNetwork): SharedNetwork {
  const { id, name, vni, mtu, internal, subnets } = network;
  return {
    id,
    name,
    vni,
    mtu,
    ...(network.pathMtu !== undefined && { pathMtu: network.pathMtu }),
    internal,
    subnets,
    ...sharedEncryption(network),
    ...(network.drainedHosts && { drainedHosts: network.drainedHosts }),
  };
}

export function sharedBackend(
  endpoint: EndpointFact,
  state: BackendState,
  selectors?: string[],
): SharedBackend {
  const { id: endpointId, host, mac } = endpoint;
  const addresses = usedAddressesOf(endpoint).map(withoutPrefix);
  return { endpointId, host, mac, addresses, state, ...(selectors && { selectors }) };
}

/** `hostId`: the host whose share contains the item. */
export function sharedEndpoint(endpoint: EndpointFact, hostId: string): SharedEndpoint {
  const { id, networkId, host, name, mac } = endpoint;
  const service = serviceNameOf(endpoint);
  const { sandbox, engine, shared, unready, defaultRoutes, hostPorts } = endpoint;
  const addresses = usedAddressesOf(endpoint);
  const aliases = shared ? [...endpoint.aliases, ...sharedNamesOf(endpoint)] : endpoint.aliases;
  const given: SharedEndpoint = { id, networkId, host, name, aliases, addresses, mac };
  if (service !== undefined) given[isOneOff(endpoint) ? 'oneOffOf' : 'service'] = service;
  const item = withLabels(given);
  if (shared?.name !== undefined) item.sharedName = shared.name;
  Object.assign(item, identityOf(endpoint));
  if (addressWishOf(endpoint.labels, name) === true) item.wantsAddress = true;
  if (endpoint.use !== undefined) item.use = endpoint.use;
  if (endpoint.device !== undefined) item.device = endpoint.device;
  if (unready !== undefined) markUnready(item, unready);
  if (sandbox !== undefined && host === hostId) item.sandbox = sandbox;
  if (engine !== undefined && host === hostId) item.engine = engine;
  if (defaultRoutes !== undefined && host === hostId) item.defaultRoutes = defaultRoutes;
  if (hostPorts !== undefined && host === hostId) item.hostPorts = hostPorts;
  if (endpoint.listings !== undefined) {
    item.listings = endpoint.listings;
    if (Object.values(endpoint.checks ?? {}).includes('failing')) item.failsCheck = true;
  }
  if (endpoint.allowedAddresses !== undefined) {
    const allowed = host === hostId ? endpoint.allowedAddresses : floatingAddressesOf(endpoint);
    if (allowed.length > 0) item.allowedAddresses = [...allowed];
  }
  return item;
}

/** Returns the fields that tell whose service the endpoint belongs to. */
function identityOf(
  endpoint: EndpointFact,
): Pick<SharedEndpoint, 'hostname' | 'project' | 'plainName' | 'placement' | 'copy' | 'user'> {
  const hostname = hostnameOf(endpoint);
  const project = projectNameOf(endpoint);
  const plainName = plainNameOf(endpoint);
  const placement = placementOf(endpoint);
  const user = endpoint.labels?.[userLabel];
  return {
    ...(hostname !== undefined && { hostname }),
    ...(project !== undefined && { project }),
    ...(plainName !== serviceNameOf(endpoint) && { plainName }),
    ...(placement && { placement }),
    ...(placement?.belongsTo && { copy: { of: claimedName(placement), turn: 0 } }),
    ...(user !== undefined && { user }),
  };
}

/** The same for all hosts. Its names lead nowhere, but stay reserved for its project (P16). */
export function keptEndpoint(endpoint: EndpointFact): SharedEndpoint {
  const { id, networkId, host, addresses, mac, use } = endpoint;
  const item = { id, networkId, host, name: 'kept', aliases: [], addresses, mac };
  const floating = floatingAddressesOf(endpoint);
  const allowed = floating.length > 0 && { allowedAddresses: [...floating] };
  const service = serviceNameOf(endpoint);
  const aliases = [...endpoint.aliases, ...(endpoint.shared?.aliases ?? [])];
  const lastNames = { name: containerNameOf(endpoint), aliases, ...(service && { service }) };
  const held =
    endpoint.keptAs === 'spare'
      ? { isSpare: true as const }
      : { lastNames, ...identityOf(endpoint) };
  return { ...item, isKept: true, ...held, ...allowed, ...(use && { use }) };
}

/** The addresses at which the endpoint can be reached. */
export function usedAddressesOf({
  addresses,
  isIpv6Disabled,
}: Pick<EndpointFact, 'addresses' | 'isIpv6Disabled'>): string[] {
  return isIpv6Disabled === true ? addresses.filter((text) => !text.includes(':')) : addresses;
}

/** How people are shown an endpoint, and can name it. If another has the name of its container, that is `NAME@HOST`. */
export function shownNameOf({
  name,
  shared,
  host,
}: {
  readonly name: string;
  readonly host: string;
  readonly shared?: { readonly name?: string | undefined } | undefined;
}): string {
  return shared?.name === undefined ? name : `${shared.name}@${host}`;
}

/** Returns the name of its container, also if another endpoint holds that name. */
export function containerNameOf({ name, shared }: Pick<EndpointFact, 'name' | 'shared'>): string {
  return shared?.name ?? name;
}

/** The names that an endpoint shares with the endpoints that hold them. */
export function sharedNamesOf({ shared }: Pick<EndpointFact, 'shared'>): string[] {
  if (shared === undefined) return [];
  return shared.name === undefined ? shared.aliases : [shared.name, ...shared.aliases];
}

/** The digest does not cover `unready`. So aliases and service leave the fields that it covers. */
function markUnready(item: SharedEndpoint, unready: UnreadyFact): void {
  const { name, aliases, service } = item;
  item.given ??= { name, aliases, ...(service === undefined ? {} : { service }) };
  item.aliases = [];
  delete item.service;
  item.unready = unready;
}
