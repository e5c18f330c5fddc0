// Attaches endpoints: one transaction commits their addresses, names and records.

import { allocateAll, type Allocation, type AllocationContext } from './allocate';
import { namesOf } from './endpoint-index';
import { joinFloating, leaveFloating } from './floating';
import { type NetworkView } from './network-view';
import { accept, refuse, type CommandOf, type EndpointDraft, type Outcome } from './records';
import { gainedNames, joinServices, type ServiceContext } from './service-addresses';

type EndpointRequest = CommandOf<'attach'>['endpoints'][number];

/** Attaches all endpoints or none. For an endpoint that is already attached, returns its current addresses. */
export function attach(
  view: NetworkView,
  { endpoints }: CommandOf<'attach'>,
  context: ServiceContext,
): Outcome<{ kind: 'attach'; allocations: Allocation[] }> {
  for (const [index, wish] of endpoints.entries()) {
    const refusal = checkEndpoint(view, wish, { context, index });
    if (refusal !== null) return refusal;
  }
  // First, so that none of the endpoints is allocated one of them.
  const records = endpoints.map(({ record }) => record);
  const floating = joinFloating(view, records, context, (at) => `endpoints.${at}.allowedAddresses`);
  if (!floating.ok) return floating;
  const allocated = allocateAll(view, endpoints, context);
  if (!allocated.ok) return allocated;
  const { reply: allocations } = allocated;
  const gained: string[] = [];
  for (const [index, { record }] of endpoints.entries()) {
    const { id } = record;
    if (view.endpoints.has(id)) continue;
    const named = takeNames(view, { record, before: [], field: `endpoints.${index}.` }, context);
    if (named !== null) return named;
    const { addresses, mac } = allocations[index] as Allocation;
    // A spread with new fields after it would give each record a hidden class of its own.
    view.endpoints.write(id, Object.assign({}, record, { addresses, mac }));
    gained.push(...gainedNames(view.endpoints.get(id)));
    if (view.endpoints.detachment(id) !== undefined) view.endpoints.writeDetachment(id, null);
  }
  const joined = joinServices(view, gained, context);
  return joined.ok ? accept({ kind: 'attach', allocations }) : joined;
}

/** Replaces an endpoint's record. The names may change too. */
export function update(
  view: NetworkView,
  { record, ifRevision, isProgrammed }: CommandOf<'update'>,
  context: ServiceContext,
): Outcome<{ kind: 'update' }> {
  const { id } = record;
  context.dependencies.key('endpoint', id);
  const known = view.endpoints.get(id);
  if (known === undefined) return notFound(id);
  if (view.endpoints.revisionOf('endpoint', id) !== ifRevision) {
    const message = `Endpoint ${record.name} has changed`;
    return refuse('precondition_failed', message, { field: 'ifRevision', facts: { id } });
  }
  if (isProgrammed) {
    leaveFloating(view, [id], context, record.allowedAddresses);
    return accept({ kind: 'update' });
  }
  const floating = joinFloating(view, [record], context, () => 'allowedAddresses');
  if (!floating.ok) return floating;
  const named = takeNames(view, { record, before: known.names, field: '' }, context);
  if (named !== null) return named;
  const names = namesOf(record);
  for (const name of known.names) if (!names.includes(name)) view.endpoints.writeName(name, null);
  view.endpoints.write(id, record);
  const joined = joinServices(view, gainedNames(view.endpoints.get(id), known), context);
  return joined.ok ? accept({ kind: 'update' }) : joined;
}

export function notFound(reference: string): Outcome<never> {
  const message = `Endpoint '${reference}' not found`;
  const facts = { endpoint: reference };
  return refuse('endpoint_not_found', message, { field: 'endpoint', facts });
}

/** Returns an error if the endpoint is on another host or was detached. An endpoint that is already attached is valid. */
function checkEndpoint(
  view: NetworkView,
  { record: { id, host, name } }: EndpointRequest,
  { context, index }: { readonly context: AllocationContext; readonly index: number },
): Outcome<never> | null {
  const known = view.endpoints.get(id);
  if (known !== undefined && known.host !== host) {
    context.dependencies.key('endpoint', id);
    const message = `Endpoint ${id} is on host ${known.host}`;
    return refuse('host_mismatch', message, { field: `endpoints.${index}`, facts: { id } });
  }
  if (known !== undefined || !view.endpoints.isGone(id)) return null;
  const message = `Endpoint ${name} has already been detached`;
  return refuse('endpoint_gone', message, { field: `endpoints.${index}`, facts: { id } });
}

/** Assigns the names that the endpoint does not have yet. Returns an error if another endpoint has one. */
export function takeNames(
  view: NetworkView,
  change: {
    readonly record: EndpointDraft;
    readonly before: readonly string[];
    readonly field: string;
  },
  { dependencies }: AllocationContext,
): Outcome<never> | null {
  const { record, before, field } = change;
  for (const name of namesOf(record)) {
    if (before.includes(name)) continue;
    const holder = view.endpoints.named(name);
    if (holder !== undefined) dependencies.key('endpoint', holder);
    // Old stores may have names whose endpoint is gone.
    if (holder !== undefined && view.endpoints.has(holder)) {
      dependencies.key('name', name);
      const place = record.name === name ? 'name' : `aliases.${record.aliases.indexOf(name)}`;
      const message = `Endpoint name '${name}' is already in use`;
      const facts = { name, holder };
      return refuse('endpoint_name_taken', message, { field: `${field}${place}`, facts });
    }
    view.endpoints.writeName(name, record.id);
  }
  return null;
}
