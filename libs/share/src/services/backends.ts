// Which endpoints are the backends of a service, and which of them get connections. Shares, `service show` and `explain` all ask here.

import type { EndpointFact, HostFact, UnreadyFact } from '../facts';
import type { BackendState } from '../item-schemas';
import { sharedNamesOf } from '../items';
import { isNamedByCompose, isOneOff } from './compose-labels';
import type { ServiceOptions } from './service-options';
import { addressWishOf } from './address-rule';
import { awaitsHealth, chosenAliasesOf, isEnding } from './member-names';
import { serviceNameOf } from './projects';

/** `check_pending`: its check has no result yet, and another backend passes. `host_drained`: a backend on another host serves. */
export type BackendReason =
  | 'host_down'
  | 'host_drained'
  | UnreadyFact
  | 'check_failing'
  | 'check_pending'
  | 'second_copy';

type Health = Pick<EndpointFact, 'host' | 'unready' | 'checks'>;

export interface ServiceBackend<Endpoint extends Health = EndpointFact> {
  readonly endpoint: Endpoint;
  readonly state: BackendState;
  /** Why it does not serve, or serves only for lack of others. */
  readonly reason?: BackendReason;
  /** It has no fault of its own, and would serve if the preferred backends did not. */
  readonly isStandby?: true;
  /** It serves although it is unready, because no backend is ready. */
  readonly isFallback?: true;
}

/**
 * Returns the services that an endpoint implies: its own, each name that a user has given to it and
 * to the name's holder, and each alias for which its labels ask for an address. Without a service
 * and an alias, they ask for its name.
 */
export function serviceNamesOf(
  endpoint: Pick<EndpointFact, 'name' | 'service' | 'shared' | 'labels' | 'placement'> & {
    readonly aliases: readonly string[];
  },
): string[] {
  const shared = sharedNamesOf(endpoint).filter((name) => !isNamedByCompose({ ...endpoint, name }));
  if (isOneOff(endpoint)) return shared;
  const service = serviceNameOf(endpoint);
  const aliases = chosenAliasesOf(endpoint);
  const hasOnlyName = service === undefined && aliases.length + shared.length === 0;
  const names = hasOnlyName ? [endpoint.name] : aliases;
  const asked = names.filter((name) => addressWishOf(endpoint.labels, name));
  return [...(service === undefined ? [] : [service]), ...shared, ...asked];
}

/** Returns each name under which the endpoint may be a backend. */
export function allNamesOf(
  endpoint: Pick<EndpointFact, 'name' | 'aliases' | 'service' | 'shared' | 'labels' | 'placement'>,
): string[] {
  return [endpoint.name, ...endpoint.aliases, ...serviceNamesOf(endpoint)];
}

interface Candidates<Endpoint> {
  readonly name: string;
  /** The endpoints that imply the service. */
  readonly members: readonly Endpoint[];
  /** The endpoint that has the service's name as its own name or as an alias. */
  readonly holder: Endpoint | undefined;
  /** It has addresses or published ports, so it is a service even if only one container has its name. */
  readonly isBalanced: boolean;
}

/** Sorted by id. */
export function backendEndpoints<Endpoint extends EndpointFact>(
  candidates: Candidates<Endpoint>,
): Endpoint[] {
  const { members, holder } = candidates;
  const isAdded = holder !== undefined && !members.includes(holder) && joins(holder, candidates);
  return [...members, ...(isAdded ? [holder] : [])].sort((a, b) => (a.id < b.id ? -1 : 1));
}

/** A container that only happens to be named like the service of others is no backend. */
function joins(holder: EndpointFact, { name, members, isBalanced }: Candidates<EndpointFact>) {
  if (members.length === 0) return isBalanced;
  return holder.name !== name || members.some((each) => sharedNamesOf(each).includes(name));
}

interface Described {
  readonly name: string;
  readonly options?: ServiceOptions | undefined;
  readonly isBalanced: boolean;
  readonly isRole?: boolean | undefined;
  /** `--services auto` has given it its addresses, and no label or command has asked for them. */
  readonly isAutomatic?: boolean | undefined;
}

export function backendStates<Endpoint extends Health>(
  { name, options, isBalanced, isRole, isAutomatic }: Described,
  endpoints: readonly Endpoint[],
  hostOf: (hostId: string) => Pick<HostFact, 'state' | 'isTrafficDrained'> | undefined,
): ServiceBackend<Endpoint>[] {
  // Hosts check only the services in their share.
  const isChecked = isBalanced && options?.check !== undefined;
  const resultOf = ({ checks }: Endpoint) =>
    isChecked && Object.hasOwn(checks ?? {}, name) ? checks?.[name] : undefined;
  const checkFaultOf = (endpoint: Endpoint): BackendReason | undefined => {
    const result = resultOf(endpoint);
    if (result === 'failing') return 'check_failing';
    // A replica that has just started must not get the writes for a primary.
    return isRole && isChecked && result === undefined ? 'check_pending' : undefined;
  };
  const ownFaultOf = (endpoint: Endpoint): BackendReason | undefined =>
    endpoint.unready ?? checkFaultOf(endpoint);
  const isHostUp = ({ host }: Endpoint): boolean => hostOf(host)?.state === 'up';
  const faultOf = (endpoint: Endpoint): BackendReason | undefined =>
    isHostUp(endpoint) ? ownFaultOf(endpoint) : 'host_down';
  const onePasses = endpoints.some((each) => resultOf(each) === 'passing' && !faultOf(each));
  const oneServes = endpoints.some((each) => !faultOf(each));
  const reasonOf = (endpoint: Endpoint): BackendReason | undefined =>
    faultOf(endpoint) ??
    (onePasses && resultOf(endpoint) === undefined ? 'check_pending' : undefined);
  const isDrained = ({ host }: Endpoint): boolean => hostOf(host)?.isTrafficDrained === true;
  const oneStays = endpoints.some((each) => !isDrained(each) && !reasonOf(each));
  const sole = isAutomatic && !isChecked ? soleOf(endpoints, isHostUp) : undefined;
  // As on a bridge, where a container gets clients before its first check, and whatever its result.
  const running = oneServes || isChecked ? [] : endpoints.filter(isHostUp).filter(awaitsHealth);
  const undrained = running.filter((endpoint) => !isDrained(endpoint));
  const fallbacks = new Set([sole, ...(undrained.length > 0 ? undrained : running)]);
  return endpoints.map((endpoint) => {
    const reason =
      reasonOf(endpoint) ?? (oneStays && isDrained(endpoint) ? 'host_drained' : undefined);
    if (reason === undefined) return { endpoint, state: 'serving' };
    if (endpoint.unready === 'stopped') return { endpoint, state: 'gone', reason };
    if (fallbacks.has(endpoint) && endpoint.unready)
      return { endpoint, state: 'serving', reason, isFallback: true };
    if (ownFaultOf(endpoint)) return { endpoint, state: 'draining', reason };
    // A host is also down if only its agent has ended, and its containers then run on (P4). Nothing watches them, so they are the last
    // choice. Each host finds out by itself whether they are gone
    // (apps/host-agent/src/membership/lost-hosts.ts).
    const isLastChoice = isBalanced && !oneServes;
    if (isLastChoice) return { endpoint, state: 'serving', reason };
    return { endpoint, state: 'draining', reason, isStandby: true };
  });
}

/**
 * Returns the only container of a name. Without an address, the name would lead to it whatever its
 * health, and a member of a cluster becomes healthy only after its peers have reached it. A
 * container that is stopping, or whose host is down, gives way to its replacement.
 */
function soleOf<Endpoint extends Health>(
  endpoints: readonly Endpoint[],
  isHostUp: (endpoint: Endpoint) => boolean,
): Endpoint | undefined {
  const running = endpoints.filter(({ unready }) => unready !== 'stopped');
  const staying = running.filter((endpoint) => !isEnding(endpoint));
  const candidates = [staying.filter(isHostUp), staying, running].find(({ length }) => length > 0);
  return candidates?.length === 1 ? candidates[0] : undefined;
}

/** Whether users see the backend as `live`. A last choice on a host that is down is not. */
export function isLive({ reason, isFallback }: ServiceBackend<Health>): boolean {
  return reason === undefined || (isFallback === true && reason !== 'host_down');
}

/**
 * Returns the backends whose open connections end with `resetsOnFailure`. Nobody checks a backend
 * whose host is down, so it counts as failing once another one serves.
 */
export function backendsToReset<Endpoint extends Health>(
  service: string,
  backends: readonly ServiceBackend<Endpoint>[],
): Endpoint[] {
  return backends.flatMap(({ endpoint, state, reason }) => {
    const isFailing = endpoint.checks?.[service] === 'failing' || reason === 'host_down';
    return state === 'draining' && isFailing ? [endpoint] : [];
  });
}

/** Whether the backend runs, and is left out only because a health check has not passed. */
export function isUnready({ reason }: { readonly reason?: BackendReason | undefined }): boolean {
  return reason === 'starting' || reason === 'unhealthy' || reason === 'check_failing';
}
