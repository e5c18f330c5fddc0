// Derives the backends of a service and the routes of a network again, after uses have corrected
// their endpoints. Pure.

import type { ShareEndpoint, ShareNetwork, ShareService } from '@skein/contracts';
import { withoutPrefix } from '@skein/ip';
import {
  givenNames,
  backendStates,
  backendsToReset,
  hasNoAddressWish,
  labeledService,
  type EndpointFact,
  type HostFact,
  type SharedBackend,
} from '@skein/share';

/** What one address of a host is used for now. */
export interface NewerUse {
  readonly networkId: string;
  /** The id of the committed endpoint with that address. An entry host may know none. */
  readonly replaces: string | undefined;
  /** Absent: no container runs there. */
  readonly endpoint?: ShareEndpoint | undefined;
  /** Its container has stopped, and the store does not have its names. */
  readonly kept?: ShareEndpoint | undefined;
  /** The names of the services whose backend it is. */
  readonly services?: string[] | undefined;
  readonly checks?: EndpointFact['checks'];
  /** Only those that set options of services. */
  readonly labels?: EndpointFact['labels'];
}

export interface HostStates {
  readonly down: ReadonlySet<string>;
  /** They are down in the committed share, but answer. */
  readonly revived: readonly string[];
  readonly drained: readonly string[];
}

type Candidate = Omit<SharedBackend, 'state'> & Pick<EndpointFact, 'unready' | 'checks'>;

/** Returns the service itself if nothing concerns it. Otherwise the registry's rules decide. */
export function withNewerBackends(
  committed: ShareService,
  newerUses: readonly NewerUse[],
  hosts: HostStates,
): ShareService {
  const service = withLabeledOptions(committed, newerUses);
  const replaced = new Set(newerUses.map(({ replaces }) => replaces));
  const others = service.backends.filter(({ endpointId }) => !replaced.has(endpointId));
  const added = newerUses.flatMap(({ endpoint, services = [], checks }): Candidate[] => {
    if (endpoint === undefined || !services.includes(service.name)) return [];
    const { id: endpointId, host, mac, addresses, unready } = endpoint;
    const selectors = service.backendHosts && endpoint.selectors;
    const backend = { endpointId, host, mac, addresses: addresses.map(withoutPrefix) };
    return [{ ...backend, unready, checks, ...(selectors && { selectors }) }];
  });
  const isRevived = others.some(({ host }) => hosts.revived.includes(host));
  if (added.length === 0 && others.length === service.backends.length && !isRevived) return service;
  const candidates = [...others.map((backend) => withHealth(backend, service, hosts)), ...added];
  const hostOf = (id: string): Pick<HostFact, 'state' | 'isTrafficDrained'> => ({
    state: hosts.down.has(id) && !hosts.revived.includes(id) ? 'down' : 'up',
    isTrafficDrained: hosts.drained.includes(id) || undefined,
  });
  // A container that has started since the commit may ask for the address by a label.
  const members = newerUses.filter(({ services }) => services?.includes(service.name));
  const isAutomatic = service.isAutomatic && hasNoAddressWish(members, service.name);
  const states = backendStates({ ...service, isBalanced: true, isAutomatic }, candidates, hostOf);
  const backends = states
    .map(({ endpoint: { unready: _, checks: __, ...backend }, state }) => ({ ...backend, state }))
    .sort((one, other) => (one.endpointId < other.endpointId ? -1 : 1));
  if (service.toReset === undefined) return { ...service, backends };
  const toReset = backendsToReset(service.name, states).map(({ endpointId }) => endpointId);
  return { ...service, backends, toReset };
}

/** The committed service has lost the options of labels if none of its backends ran then. */
function withLabeledOptions(service: ShareService, newerUses: readonly NewerUse[]): ShareService {
  const labels = newerUses
    .filter((newer) => newer.labels && newer.services?.includes(service.name))
    .map((newer) => newer.labels);
  if (labels.length === 0 || service.backends.length > 0) return service;
  const labeled = labeledService(labels, service.onlyOf?.service ?? service.name);
  const { hasAddress: _, resetsOnFailure, ...options } = { ...labeled.options, ...service.options };
  return {
    ...service,
    ...(Object.keys(options).length > 0 && { options }),
    ...(labeled.isRole && { isRole: true }),
    ...(resetsOnFailure && options.check && { toReset: [] }),
  };
}

/** Returns a committed backend with the facts that explain its state. */
function withHealth(
  { state, ...backend }: SharedBackend,
  { name, standby = [], toReset = [], unready = {} }: ShareService,
  { down, drained }: HostStates,
): Candidate {
  const { endpointId: id } = backend;
  if (toReset.includes(id) && !standby.includes(id))
    return { ...backend, checks: { [name]: 'failing' } };
  if (Object.hasOwn(unready, id)) return { ...backend, unready: unready[id] };
  if (state !== 'serving' && !standby.includes(id)) {
    return { ...backend, unready: state === 'gone' ? 'stopped' : 'unhealthy' };
  }
  const isUnchecked =
    state !== 'serving' && !down.has(backend.host) && !drained.includes(backend.host);
  return isUnchecked ? backend : { ...backend, checks: { [name]: 'passing' } };
}

/** A route through an endpoint follows its name. Returns the network itself if none has moved. */
export function withNewerRoutes(
  network: ShareNetwork,
  newerUses: readonly NewerUse[],
  committed: (id: string) => ShareEndpoint | undefined,
): ShareNetwork {
  const { routers, routes: before = [] } = network;
  if (routers === undefined) return network;
  const replaced = newerUses.flatMap(({ replaces = '' }) => committed(replaces)?.addresses ?? []);
  const gateways = new Map<string, string | undefined>(
    before.map((route) => [route.prefix, route.gateway]),
  );
  for (const [prefix, router] of Object.entries(routers)) {
    const gateway = gateways.get(prefix);
    if (gateway !== undefined && !replaced.map(withoutPrefix).includes(gateway)) continue;
    const addresses = newerUses.flatMap(({ endpoint }) => {
      const { name, aliases = [] } = (endpoint && givenNames(endpoint)) ?? {};
      return [name, ...aliases].includes(router) ? (endpoint?.addresses ?? []) : [];
    });
    gateways.set(
      prefix,
      addresses.map(withoutPrefix).find((text) => text.includes(':') === prefix.includes(':')),
    );
  }
  const routes = [...gateways].flatMap(([prefix, gateway]) => (gateway ? { prefix, gateway } : []));
  return JSON.stringify(routes) === JSON.stringify(before) ? network : { ...network, routes };
}
