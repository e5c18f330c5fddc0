// The step of a path that tells through which host a connection leaves. Pure.

import type { InspectedContainer } from '@skein/contracts';
import type { EndpointEntry, EntryState } from '../state/entries';
import { step, type Step } from './step';

type Taken = NonNullable<InspectedContainer['routes']>[number]['egress'];

/** `taken` comes from the container's host, which alone knows the egress hosts that it reaches. */
export function egressSteps(
  state: EntryState,
  endpoint: EndpointEntry,
  address: string,
  taken: Taken,
): Step[] {
  const { egressRoutes } = state.network(endpoint.networkId) ?? {};
  if (egressRoutes === undefined) return [];
  const nameOf = (id: string): string => state.host(id)?.name ?? id;
  const home = nameOf(endpoint.host);
  if (taken === undefined) {
    const detail = `It takes no egress route to ${address}, so it uses its own host ${home}`;
    return [step('egress', true, detail, { host: endpoint.host })];
  }
  const { prefix, host } = taken;
  const { hosts = [], source } = egressRoutes[prefix] ?? {};
  if (host === undefined && !(prefix in egressRoutes)) {
    const detail = `The default route of the other address family refuses it. To allow it, add a route to ${prefix} too`;
    return [step('egress', false, detail, { prefix })];
  }
  if (host === undefined) {
    const having = source === undefined ? '' : ` with the address ${source}`;
    const detail = `The route to ${prefix} refuses it, since ${home} reaches no egress host${having}: ${hosts.map(nameOf).join(', ')}`;
    return [step('egress', false, detail, { prefix })];
  }
  const detail = `From ${home}, the route to ${prefix} leads through the egress host ${nameOf(host)}, with ${source ?? "that host's address"}`;
  return [step('egress', true, detail, { prefix, host, source })];
}
