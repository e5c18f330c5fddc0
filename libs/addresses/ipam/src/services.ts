// Declares and changes services, and withdraws them when they have no backends.

import { type NetworkView } from './network-view';
import { accept, refuse, type CommandOf, type Outcome } from './records';
import { refuseShortage, settleService, type ServiceContext } from './service-addresses';

/** An implied service becomes a declared one, and keeps its addresses. */
export function declareService(
  view: NetworkView,
  { record, ifRevision, cause }: CommandOf<'declareService'>,
  context: ServiceContext,
): Outcome<{ kind: 'declareService' }> {
  const { name } = record;
  const known = view.endpoints.service(name);
  context.dependencies.key('service', name);
  if (hasChanged(view, name, ifRevision)) return changed(name);
  if (ifRevision === undefined && known !== undefined && known.isImplied !== true) {
    const isRepeated = cause.command !== undefined && known.created.command === cause.command;
    if (isRepeated) return accept({ kind: 'declareService' });
    const message = `Service '${name}' already exists on network ${view.network.name}`;
    return refuse('service_exists', message, { field: 'name', facts: factsOf(view, name) });
  }
  const { addresses, keepsAddress } = known ?? {};
  const shortage = settleService(view, name, context, { ...record, addresses, keepsAddress });
  // A service that lacked an address before can still be changed.
  if (shortage === undefined || known !== undefined) return accept({ kind: 'declareService' });
  return refuseShortage(view, name, shortage, context.now);
}

export function withdrawService(
  view: NetworkView,
  { name, ifRevision }: CommandOf<'withdrawService'>,
  context: ServiceContext,
): Outcome<{ kind: 'withdrawService' }> {
  context.dependencies.key('service', name);
  const { endpoints } = view;
  const known = endpoints.service(name);
  if (known === undefined) {
    const message = `Service '${name}' not found on network ${view.network.name}`;
    return refuse('service_not_found', message, { field: 'service', facts: factsOf(view, name) });
  }
  if (hasChanged(view, name, ifRevision)) return changed(name);
  const backends =
    known.addresses === undefined ? endpoints.membersOf(name) : endpoints.backendsOf(name);
  if (backends > 0) {
    const message = `Service '${name}' has ${backends} backend(s)`;
    return refuse('service_in_use', message, { field: 'service', facts: { backends } });
  }
  settleService(view, name, context, null);
  return accept({ kind: 'withdrawService' });
}

function hasChanged(view: NetworkView, name: string, ifRevision: number | undefined): boolean {
  return ifRevision !== undefined && view.endpoints.revisionOf('service', name) !== ifRevision;
}

function changed(name: string): Outcome<never> {
  return refuse('precondition_failed', `Service '${name}' has changed`, { field: 'ifRevision' });
}

function factsOf({ network }: NetworkView, service: string) {
  return { network: network.name, service };
}
