// Which endpoints are the backends of a service, and which of them get connections. Shares, `service show` and `explain` all ask here.

import type { BackendState, EndpointFact, HostFact, UnreadyFact } from '../facts';
import { sharedNamesOf } from '../items';
import { isNamedByCompose, isOneOff } from './compose-labels';
import type { ServiceOptions } from './service-options';

/** `check_pending`: its check has no result yet, and another backend passes. `host_drained`: a backend on another host serves. */
export type BackendReason =
  | 'host_down'
  | 'host_drained'
  | UnreadyFact
  | 'check_failing'
  | 'check_pending';

type Health = Pick<EndpointFact, 'host' | 'unready' | 'checks'>;

export interface ServiceBackend<Endpoint extends Health = EndpointFact> {
  readonly endpoint: Endpoint;
  readonly state: BackendState;
  /** Why it does not serve, or only for lack of others. */
  readonly reason?: BackendReason;
  /** It has no fault of its own, and would serve if the preferred backends did not. */
  readonly isStandby?: true;
}

/** The services that an endpoint implies: its own, and each name that a user has given to it and to the name's holder. */
export function serviceNamesOf(
  endpoint: Pick<EndpointFact, 'service' | 'shared' | 'labels'>,
): string[] {
  const shared = sharedNamesOf(endpoint).filter((name) => !isNamedByCompose({ ...endpoint, name }));
  return endpoint.service === undefined || isOneOff(endpoint)
    ? shared
    : [endpoint.service, ...shared];
}

/** Whether the endpoint has the name of the service in any way. */
export function mayBeBackend(endpoint: EndpointFact, service: string): boolean {
  return [endpoint.name, ...endpoint.aliases, ...serviceNamesOf(endpoint)].includes(service);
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
}

export function backendStates<Endpoint extends Health>(
  { name, options, isBalanced }: Described,
  endpoints: readonly Endpoint[],
  hostOf: (hostId: string) => Pick<HostFact, 'state' | 'isTrafficDrained'> | undefined,
): ServiceBackend<Endpoint>[] {
  // Hosts check only the services in their share.
  const isChecked = isBalanced && options?.check !== undefined;
  const resultOf = ({ checks }: Endpoint) =>
    isChecked && Object.hasOwn(checks ?? {}, name) ? checks?.[name] : undefined;
  const ownFaultOf = (endpoint: Endpoint): BackendReason | undefined =>
    endpoint.unready ?? (resultOf(endpoint) === 'failing' ? 'check_failing' : undefined);
  const faultOf = (endpoint: Endpoint): BackendReason | undefined =>
    hostOf(endpoint.host)?.state === 'up' ? ownFaultOf(endpoint) : 'host_down';
  const onePasses = endpoints.some((each) => resultOf(each) === 'passing' && !faultOf(each));
  const oneServes = endpoints.some((each) => !faultOf(each));
  const reasonOf = (endpoint: Endpoint): BackendReason | undefined =>
    faultOf(endpoint) ??
    (onePasses && resultOf(endpoint) === undefined ? 'check_pending' : undefined);
  const isDrained = ({ host }: Endpoint): boolean => hostOf(host)?.isTrafficDrained === true;
  const oneStays = endpoints.some((each) => !isDrained(each) && !reasonOf(each));
  return endpoints.map((endpoint) => {
    const reason =
      reasonOf(endpoint) ?? (oneStays && isDrained(endpoint) ? 'host_drained' : undefined);
    if (reason === undefined) return { endpoint, state: 'serving' };
    if (endpoint.unready === 'stopped') return { endpoint, state: 'gone', reason };
    if (ownFaultOf(endpoint)) return { endpoint, state: 'draining', reason };
    // A host is also down if only its agent has ended, and its containers then run on (P4). Nothing watches them, so they are the last
    // choice. Each host finds out by itself whether they are gone (libs/host/agent/src/services/lost-hosts.ts).
    const isLastChoice = isBalanced && !oneServes;
    if (isLastChoice) return { endpoint, state: 'serving', reason };
    return { endpoint, state: 'draining', reason, isStandby: true };
  });
}
