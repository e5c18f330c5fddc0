// The records and addresses of services. A service that needs addresses has one of each family.
// Invariant (P1): a service's record names only addresses that are held for it, and one transaction writes both.

import type { AddressRecord } from '@skein/contracts';
import {
  address,
  addressFromSortable,
  formatAddress,
  sortableAddress,
  type Address,
  type Family,
} from '@skein/ip';
import { canonicalJson, hasServiceAddresses, needsAddresses, serviceLimits } from '@skein/share';
import { familyNames, textOf } from './allocate';
import { type DetachContext } from './detach';
import { type KnownEndpoint } from './endpoint-index';
import { findAddress, holdAddress } from './free-address';
import { type NetworkView } from './network-view';
import { accept, refuse, type Outcome, type ServiceRecord } from './records';
import { networkRole } from './subnet-plan';
import { exhaustion } from './usage';

export interface ServiceContext extends DetachContext {
  /** After a restore, any free address may be in use, so a service gets none but those that its record names. */
  readonly defersServices: boolean;
  readonly downHosts?: readonly string[] | undefined;
}

/** What a service could not get: an address of a family, or a record. */
export type Shortage = Family | 'limit';

/**
 * Brings a service's record and addresses into line with its network and its backends. `wanted` replaces the stored record, and null
 * deletes it. Writes each key at most once, and nothing if all is right. Keeps what it could get if there is a shortage.
 */
export function settleService(
  view: NetworkView,
  name: string,
  context: ServiceContext,
  wanted: ServiceRecord | null | undefined = view.endpoints.service(name),
): Shortage | undefined {
  const { endpoints, network } = view;
  const stored = endpoints.service(name);
  const isVip = needsAddresses(network.services, {
    name,
    record: wanted ?? undefined,
    bearers: () => endpoints.bearersOf(name),
    isHostDown: (id) => context.downHosts?.includes(id) === true,
  });
  const isImplied = wanted === undefined && isVip && endpoints.membersOf(name) > 0;
  const record = isImplied ? impliedService(view, name, context) : wanted;
  const projects = record?.isImplied && !context.defersServices ? endpoints.projectsOf(name) : [];
  const project = projects.find((own) => own === record?.project) ?? projects[0] ?? record?.project;
  // Invariant (P16): the clients of one project never get to the next one that has the name.
  const isTakenOver = record?.project !== undefined && project !== record.project;
  const formers = isTakenOver ? [] : formersLeft(view, stored);
  if (record == null || (record.isImplied === true && !isVip && formers.length === 0)) {
    releaseOthers(view, name, [], context);
    if (stored !== undefined) endpoints.writeService(name, null);
    return undefined;
  }
  if (stored === undefined && isVip && endpoints.services >= serviceLimits.servicesOfNetwork) {
    return 'limit';
  }
  const families = isVip ? view.families : [];
  const found = families.map((family) =>
    addressFor(view, record, { family, isTakenOver }, context),
  );
  const held = found.flatMap((one) => one ?? []);
  releaseOthers(view, name, held.map(sortableAddress), context);
  // On the clock of the registry, which also decides when it expires.
  const { addresses: _, keepsAddress: __, idleSince = context.cause.at, ...rest } = record;
  const firsts = isVip && !isTakenOver ? firstAddressesOf(view, name, stored) : [];
  const next: ServiceRecord = {
    ...rest,
    formerAddresses: formers.length > 0 ? formers : undefined,
    firstAddresses: firsts.length > 0 ? firsts : undefined,
    ...(project !== undefined && { project }),
    ...(isVip && network.services === 'auto' && { keepsAddress: true }),
    ...(held.length === 0 ? {} : { addresses: held.map(formatAddress) }),
    ...(record.isImplied === true && endpoints.backendsOf(name) === 0 ? { idleSince } : {}),
  };
  if (stored === undefined || canonicalJson(next) !== canonicalJson(stored)) {
    endpoints.writeService(name, next);
  }
  return context.defersServices ? undefined : families[found.indexOf(null)];
}

/** A change of the network may have reserved a former address, or removed its subnet. */
function formersLeft(view: NetworkView, stored: ServiceRecord | undefined): string[] {
  if (!hasServiceAddresses(view.network)) return [];
  return (stored?.formerAddresses ?? []).filter((former) => isAvailable(view, address(former)));
}

/** Returns the addresses to which the name has resolved before it got a service address. */
function firstAddressesOf(
  view: NetworkView,
  name: string,
  stored: ServiceRecord | undefined,
): readonly string[] {
  if (stored?.addresses !== undefined) return stored.firstAddresses ?? [];
  if (view.network.services !== 'auto') return [];
  const joining = new Set(
    view.changes().flatMap(({ kind, id }) => (kind === 'endpoint' ? id : [])),
  );
  const [first] = view.endpoints
    .bearersOf(name)
    .filter(({ id, isSecondCopy }) => !joining.has(id) && !isSecondCopy);
  return view.heldByEndpoint(first?.id ?? '').map(textOf);
}

export function impliedService(
  { network }: NetworkView,
  name: string,
  { cause: created }: Pick<ServiceContext, 'cause'>,
): ServiceRecord {
  return { networkId: network.id, name, labels: {}, isImplied: true, created };
}

/**
 * To be called after endpoints were written, with the names that they have gained. Gives the services of these names their records and
 * addresses, and refuses more backends than the limit.
 */
export function joinServices(
  view: NetworkView,
  names: Iterable<string>,
  context: ServiceContext,
): Outcome<null> {
  if (!hasServiceAddresses(view.network) || context.defersServices) return accept(null);
  const { endpoints } = view;
  for (const name of new Set(names)) {
    if (endpoints.membersOf(name) === 0 && endpoints.service(name) === undefined) continue;
    const crowded = checkBackends(view, name);
    if (!crowded.ok) return crowded;
    const shortage = settleService(view, name, context);
    if (shortage !== undefined) return refuseShortage(view, name, shortage, context.now);
  }
  return accept(null);
}

/** The names by which an endpoint may have become a backend. */
export function gainedNames(after: KnownEndpoint | undefined, before?: KnownEndpoint): string[] {
  if (after === undefined) return [];
  const isNew = (name: string): boolean => before?.services.includes(name) !== true;
  const names = after.names.filter((name) => before?.names.includes(name) !== true);
  return [...after.services, ...names].filter(isNew);
}

export function checkBackends(view: NetworkView, name: string): Outcome<null> {
  const wanted = view.endpoints.backendsOf(name);
  const limit = serviceLimits.backendsOfService;
  if (wanted <= limit) return accept(null);
  return limitReached(`Service '${name}' would have ${wanted} backends`, limit, wanted);
}

export function refuseShortage(
  view: NetworkView,
  service: string,
  shortage: Shortage,
  now: number,
): Outcome<never> {
  const { network } = view;
  if (shortage === 'limit') {
    const wanted = view.endpoints.services + 1;
    const message = `Network ${network.name} would have ${wanted} services`;
    return limitReached(message, serviceLimits.servicesOfNetwork, wanted);
  }
  const facts = { service, ...exhaustion(network, view.records(), { now, family: shortage }) };
  const message = `${network.name} has no free ${familyNames[shortage]} address for service '${service}' (the network has ${facts.heldBy}): add a subnet, or delete services that have no backends`;
  return refuse('pool_exhausted', message, { field: 'service', facts });
}

export function limitReached(message: string, limit: number, wanted: number): Outcome<never> {
  const text = `${message}: the limit is ${limit.toLocaleString('en')}`;
  return refuse('limit_reached', text, { field: 'service', facts: { limit, wanted } });
}

/** The address that the record names, else one that is held for the service, else a new one. Null if there is none. */
function addressFor(
  view: NetworkView,
  { name, addresses = [] }: ServiceRecord,
  { family, isTakenOver }: { readonly family: Family; readonly isTakenOver: boolean },
  context: ServiceContext,
): Address | null {
  const held = isTakenOver ? [] : view.heldByService(name).map(addressFromSortable);
  const named = addresses.map(address).find((one) => one.family === family && !isTakenOver);
  const own = held.filter((one) => one.family === family);
  if (own.some(({ value }) => value === named?.value)) return named ?? null;
  let chosen = named !== undefined && isAvailable(view, named) ? named : null;
  if (chosen === null && !context.defersServices) {
    if (own[0] !== undefined) return own[0];
    chosen = findAddress(view, { family, isForService: true }, context)?.address ?? null;
  }
  if (chosen === null) return null;
  const { fencing, cause } = context;
  holdAddress(view, chosen, {
    address: formatAddress(chosen),
    networkId: view.network.id,
    state: 'held',
    kind: 'reserved',
    reservedAs: `service ${name}`,
    service: name,
    fencing,
    cause,
  });
  return chosen;
}

function isAvailable(view: NetworkView, wanted: Address): boolean {
  const pool = view.poolOf(wanted);
  if (pool === undefined || networkRole(pool.cidr, wanted) != null) return false;
  return view.entry(sortableAddress(wanted))?.record.state !== 'held';
}

/** Released addresses rest, since clients may still know them. */
function releaseOthers(
  view: NetworkView,
  name: string,
  kept: readonly string[],
  { until, restedAt, fencing, cause }: ServiceContext,
): void {
  for (const sortable of view.heldByService(name)) {
    if (kept.includes(sortable)) continue;
    const { reservedAs: _, ...record } = view.entry(sortable)?.record as AddressRecord;
    view.write(sortable, { ...record, state: 'resting', until, fencing, cause }, { restedAt });
  }
}
