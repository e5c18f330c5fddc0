// Declares services, and withdraws them when no endpoint is attached under their name.

import { type Dependencies } from './allocate';
import { type NetworkView } from './network-view';
import { accept, refuse, type Command, type Outcome, type ServiceRecord } from './records';

export interface DeclareServiceCommand extends Command {
  readonly kind: 'declareService';
  readonly record: ServiceRecord;
}

export interface WithdrawServiceCommand extends Command {
  readonly kind: 'withdrawService';
  readonly name: string;
  readonly ifRevision?: number | undefined;
}

export function declareService(
  view: NetworkView,
  { record, cause }: DeclareServiceCommand,
  dependencies: Dependencies,
): Outcome<{ kind: 'declareService' }> {
  const { name } = record;
  const known = view.endpoints.service(name);
  if (known === undefined) {
    view.endpoints.writeService(name, record);
    return accept({ kind: 'declareService' });
  }
  dependencies.key('service', name);
  const isRepeated = cause.command !== undefined && known.command === cause.command;
  if (isRepeated) return accept({ kind: 'declareService' });
  const message = `Service '${name}' already exists on network ${view.network.name}`;
  return refuse('service_exists', message, { field: 'name', facts: factsOf(view, name) });
}

export function withdrawService(
  view: NetworkView,
  { name, ifRevision }: WithdrawServiceCommand,
  dependencies: Dependencies,
): Outcome<{ kind: 'withdrawService' }> {
  dependencies.key('service', name);
  if (view.endpoints.service(name) === undefined) {
    const message = `Service '${name}' not found on network ${view.network.name}`;
    return refuse('service_not_found', message, { field: 'service', facts: factsOf(view, name) });
  }
  if (ifRevision !== undefined && view.endpoints.revisionOf('service', name) !== ifRevision) {
    return refuse('precondition_failed', `Service '${name}' has changed`, { field: 'ifRevision' });
  }
  const backends = view.endpoints.backendsOf(name);
  if (backends > 0) {
    const message = `Service '${name}' has ${backends} backend(s)`;
    return refuse('service_in_use', message, { field: 'service', facts: { backends } });
  }
  view.endpoints.writeService(name, null);
  return accept({ kind: 'withdrawService' });
}

function factsOf({ network }: NetworkView, service: string) {
  return { network: network.name, service };
}
