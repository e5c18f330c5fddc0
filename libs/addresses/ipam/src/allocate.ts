// Allocates addresses and MACs to endpoints, in a view. An endpoint that already has addresses keeps them. A request succeeds for all its
// endpoints or for none. Changes go to the view's journal, from which the batch makes a
// transaction.

import type { AddressRecord, AllocationRequest as GivenRequest, Cause } from '@skein/contracts';
import {
  address,
  addressFromSortable,
  cidrText,
  compareAddresses,
  formatAddress,
  macFromAddress,
  macFromIpv4,
  parseAddress,
  parseCidr,
  parseMac,
  sortableAddress,
  type Address,
  type Cidr,
  type Family,
  type Parsed,
} from '@skein/ip';
import { findAddress, holdAddress, type Chosen } from './free-address';
import { type NetworkView } from './network-view';
import { accept, refuse, type Outcome } from './records';
import { networkRole } from './subnet-plan';
import { exhaustion } from './usage';

export interface AllocationRequest extends GivenRequest {
  readonly isSpare?: true | undefined;
}

export type FamilyName = 'ipv4' | 'ipv6';
export const familyNames: Readonly<Record<Family, FamilyName>> = { 4: 'ipv4', 6: 'ipv6' };

export interface Allocation {
  readonly endpointId: string;
  /** With prefix length. IPv4 first, lowest first. */
  readonly addresses: string[];
  readonly mac: string;
}

/** Records the keys that an answer depends on, besides those it writes. The commit compares that they have not changed. */
export interface Dependencies {
  address(sortable: string): void;
  mac(mac: string): void;
  key(kind: 'endpoint' | 'name' | 'service', id: string): void;
}

export interface AllocationContext {
  readonly cause: Cause;
  /** Monotonic time, to decide which addresses have rested long enough. */
  readonly monotonicMs: number;
  /** Milliseconds since the epoch, for counts shown to users. */
  readonly now: number;
  /** Fencing token of the activation. */
  readonly fencing: number;
  readonly dependencies: Dependencies;
}

export function allocateAll(
  view: NetworkView,
  requests: readonly AllocationRequest[],
  context: AllocationContext,
): Outcome<Allocation[]> {
  const allocations: Allocation[] = [];
  const seen = new Set<string>();
  for (const [index, request] of requests.entries()) {
    const { endpointId } = request;
    if (seen.has(endpointId)) {
      const message = `endpoint ${endpointId} is in the request twice`;
      const field = `requests.${index}.endpointId`;
      return refuse('invalid_request', message, { field, facts: { endpointId } });
    }
    seen.add(endpointId);
    const allocation = allocateOne(view, request, { context, index });
    if (!allocation.ok) return allocation;
    allocations.push(allocation.reply);
  }
  return accept(allocations);
}

/** Position of a request in the batch. The field's name is built only for an error. */
interface Position {
  readonly context: AllocationContext;
  readonly index: number;
}

function allocateOne(
  view: NetworkView,
  request: AllocationRequest,
  position: Position,
): Outcome<Allocation> {
  const { context, index } = position;
  const wanted = readAll(request.addresses, parseAddress, index, 'addresses');
  if (!wanted.ok) return wanted;
  const held = view.heldByEndpoint(request.endpointId);
  if (held.length > 0) return confirm(view, request, { position, held, wanted: wanted.reply });

  const given: Chosen[] = [];
  const take = (one: Chosen): void => {
    const { address } = one;
    const record = heldRecord(view, request, { address, context });
    holdAddress(
      view,
      address,
      request.isSpare ? { ...record, isKept: true, keptAs: 'spare' } : record,
    );
    given.push(one);
  };
  for (const [at, address] of wanted.reply.entries()) {
    const one = staticAddress(view, address, {
      dependencies: context.dependencies,
      field: `requests.${index}.addresses.${at}`,
    });
    if (!one.ok) return one;
    take(one.reply);
  }
  const families = dynamicFamilies(view, request, wanted.reply, index);
  if (!families.ok) return families;
  const ranges = readAll(request.ranges, parseCidr, index, 'ranges');
  if (!ranges.ok) return ranges;
  for (const family of families.reply) {
    const range = ranges.reply.find((one) => one.family === family);
    const chosen = chooseAddress(view, { family, range }, position);
    if (!chosen.ok) return chosen;
    take(chosen.reply);
  }
  if (given.length > 1) given.sort((one, other) => compareAddresses(one.address, other.address));
  const [primary] = given;
  if (primary === undefined) return noAddress(view, index);
  const mac = assignMac(view, request, { context, index, primary: primary.address });
  if (!mac.ok) return mac;
  const addresses = given.map(({ address, pool }) => pool.withPrefix(address));
  return accept({ endpointId: request.endpointId, addresses, mac: mac.reply });
}

/** The network has no subnet. This happens only if somebody edited the store. */
function noAddress(view: NetworkView, index: number): Outcome<never> {
  const message = `${view.network.name} has no subnet`;
  return refuse('pool_exhausted', message, { field: `requests.${index}` });
}

/** The families of the network, or of the request, that have no static address in the request. */
function dynamicFamilies(
  view: NetworkView,
  { families }: AllocationRequest,
  wanted: readonly Address[],
  index: number,
): Outcome<readonly Family[]> {
  if (families === undefined && wanted.length === 0) return accept(view.families);
  const missing = families?.findIndex((name) =>
    view.families.every((family) => familyNames[family] !== name),
  );
  if (families !== undefined && missing !== undefined && missing >= 0) {
    const facts = { families: view.families.map((family) => familyNames[family]) };
    const message = `${view.network.name} has no ${families[missing]} subnet`;
    const field = `requests.${index}.families.${missing}`;
    return refuse('address_outside_subnet', message, { field, facts });
  }
  return accept(
    view.families.filter(
      (family) =>
        families?.includes(familyNames[family]) !== false &&
        wanted.every((address) => address.family !== family),
    ),
  );
}

const none: never[] = [];

function readAll<Value>(
  texts: readonly string[] | undefined,
  parse: (text: string) => Parsed<Value>,
  request: number,
  name: 'addresses' | 'ranges',
): Outcome<Value[]> {
  if (texts === undefined) return accept(none);
  const read: Value[] = [];
  for (const [index, text] of texts.entries()) {
    const result = parse(text);
    if (!result.ok) {
      const field = `requests.${request}.${name}.${index}`;
      const rest = { field, facts: { reason: result.reason } };
      return refuse('invalid_request', result.message, rest);
    }
    read.push(result.value);
  }
  return accept(read);
}

/**
 * The endpoint already has addresses: returns them, or refuses the request if it asks for others. If the host has rebooted since, they are
 * now held for the new boot, so that the release of the old boot's addresses does not include them.
 */
function confirm(
  view: NetworkView,
  request: AllocationRequest,
  {
    position,
    held,
    wanted,
  }: {
    readonly position: Position;
    readonly held: readonly string[];
    readonly wanted: readonly Address[];
  },
): Outcome<Allocation> {
  const { endpointId } = request;
  const { context } = position;
  const mac = macOf(view, endpointId);
  const isSame =
    wanted.every((address) => held.includes(sortableAddress(address))) &&
    (request.mac === undefined || request.mac === mac);
  const moved = isSame ? held.filter((sortable) => !isHeldFor(view, sortable, request)) : [];
  const isAttached = view.endpoints.has(endpointId);
  // A late request of an earlier boot must not take the addresses of an attached endpoint, so the commit compares that it is not attached.
  if (moved.length > 0) context.dependencies.key('endpoint', endpointId);
  for (const sortable of held) {
    if (isAttached || !moved.includes(sortable)) context.dependencies.address(sortable);
    else {
      const address = addressFromSortable(sortable);
      view.write(sortable, heldRecord(view, request, { address, context }), { address });
    }
  }
  if (isSame) return accept(describe(view, endpointId, mac));
  const facts = { endpointId, holds: held.map(textOf), mac };
  const message = `endpoint ${endpointId} already has other addresses`;
  const field = `requests.${position.index}.addresses`;
  return refuse('invalid_request', message, { field, facts });
}

function isHeldFor(
  view: NetworkView,
  sortable: string,
  { host, bootId }: AllocationRequest,
): boolean {
  const record = view.entry(sortable)?.record;
  return record?.host === host && (bootId === undefined || record.bootId === bootId);
}

function chooseAddress(
  view: NetworkView,
  { family, range }: { readonly family: Family; readonly range: Cidr | undefined },
  { context, index }: Position,
): Outcome<Chosen> {
  const { now } = context;
  const found = findAddress(view, { family, range }, context);
  if (found !== null) return accept(found);
  const place = range === undefined ? '' : ` in ${cidrText(range)}`;
  const facts = exhaustion(view.network, view.records(), { now, family });
  const message = `${view.network.name} has no free ${familyNames[family]} address${place} (the network has ${facts.heldBy})`;
  return refuse('pool_exhausted', message, { field: `requests.${index}`, facts });
}

/** Checks a static address. A resting one is allowed, since a client that requests it knows that its holder is gone. */
export function staticAddress(
  view: NetworkView,
  address: Address,
  { field, dependencies }: { field: string; dependencies: Dependencies },
): Outcome<Chosen> {
  const text = formatAddress(address);
  const pool = view.poolOf(address);
  if (pool === undefined) {
    const facts = { address: text, subnets: view.network.subnets.map(({ cidr }) => cidr) };
    const message = `${text} is not in a subnet of ${view.network.name}`;
    return refuse('address_outside_subnet', message, { field, facts });
  }
  const sortable = sortableAddress(address);
  const entry = view.entry(sortable);
  dependencies.address(sortable);
  if (entry?.record.state === 'held' && entry.record.service !== undefined) {
    const { service, cause } = entry.record;
    const facts = { address: text, service, since: cause.at, request: cause.request };
    return refuse('address_taken', `${text} is held by service '${service}'`, { field, facts });
  }
  const reservedAs = networkRole(pool.cidr, address) ?? entry?.record.reservedAs;
  if (reservedAs !== undefined) {
    const facts = { address: text, reservedAs };
    return refuse('address_reserved', `${text} is reserved as ${reservedAs}`, { field, facts });
  }
  if (entry?.record.state !== 'held') return accept({ address, pool });
  const { endpointId: holder, host, cause } = entry.record;
  const facts = { address: text, holder, host, since: cause.at, request: cause.request };
  const message = `${text} is held by endpoint ${holder} on host ${host}`;
  return refuse('address_taken', message, { field, facts });
}

export function heldRecord(
  view: NetworkView,
  { endpointId, host, bootId }: AllocationRequest,
  { address, context }: { address: Address; context: AllocationContext },
): AddressRecord {
  const { fencing, cause } = context;
  const networkId = view.network.id;
  const state = 'held';
  const kind = 'endpoint';
  const text = formatAddress(address);
  // Two object literals instead of a spread, which would take more time than the rest of an allocation.
  return bootId === undefined
    ? { address: text, networkId, state, kind, endpointId, host, fencing, cause }
    : { address: text, networkId, state, kind, endpointId, host, bootId, fencing, cause };
}

/**
 * The MAC of an endpoint is derived from its IPv4 address, `02:42` and the four bytes, and then has no record. Container engines choose
 * random MACs of the same form, so an endpoint may have requested the derived MAC of another. Requested MACs have a record. Invariant: a
 * MAC with a record belongs to the endpoint in the record only.
 */
function assignMac(
  view: NetworkView,
  request: AllocationRequest,
  { context, index, primary }: Position & { readonly primary: Address },
): Outcome<string> {
  const { dependencies } = context;
  const field = `requests.${index}.mac`;
  const derived = primary.family === 4 ? macFromIpv4(primary) : null;
  const isDerivedFree = derived !== null && view.mac(derived) === undefined;
  if (request.mac === undefined && isDerivedFree) return accept(derived);
  const result = parseMac(request.mac ?? freeDerivedMac(view, primary));
  if (!result.ok) {
    return refuse('invalid_request', result.message, { field, facts: { reason: result.reason } });
  }
  const mac = result.value;
  if (mac === derived && isDerivedFree) return accept(mac);
  const owner = ipv4FromMac(mac);
  const holder = owner === null ? undefined : view.entry(sortableAddress(owner))?.record;
  if (owner !== null && mac !== derived && holder?.state === 'held') {
    const keeps = holder.endpointId === undefined ? undefined : view.macKeptFor(holder.endpointId);
    if (keeps === undefined) {
      dependencies.address(sortableAddress(owner));
      const message = `${mac} belongs to the holder of ${formatAddress(owner)}`;
      const facts = { mac, address: formatAddress(owner), holder: holder.endpointId };
      return refuse('mac_taken', message, { field, facts });
    }
  }
  const taken = view.mac(mac);
  if (taken !== undefined) {
    dependencies.mac(mac);
    const facts = { mac, holder: taken.record.endpointId };
    const message = `${mac} is held by endpoint ${taken.record.endpointId}`;
    return refuse('mac_taken', message, { field, facts });
  }
  view.writeMac(mac, { endpointId: request.endpointId });
  return accept(mac);
}

/** The IPv4 address from which this MAC is derived, or null. */
export function ipv4FromMac(mac: string): Address | null {
  if (!mac.startsWith('02:42:')) return null;
  const bytes = mac.split(':').slice(2);
  return address(bytes.map((byte) => Number.parseInt(byte, 16)).join('.'));
}

/** The MAC of an endpoint that holds addresses. */
function macOf(view: NetworkView, endpointId: string): string {
  const [held] = view.heldByEndpoint(endpointId);
  return view.macKeptFor(endpointId) ?? macFromAddress(addressFromSortable(held ?? ''));
}

function freeDerivedMac(view: NetworkView, primary: Address): string {
  for (let attempt = 0; ; attempt += 1) {
    const mac = macFromAddress(primary, attempt);
    if (view.mac(mac) === undefined) return mac;
  }
}

function describe(view: NetworkView, endpointId: string, mac: string): Allocation {
  const addresses = view.heldByEndpoint(endpointId).map((sortable) => {
    const address = addressFromSortable(sortable);
    return view.poolOf(address)?.withPrefix(address) ?? formatAddress(address);
  });
  return { endpointId, addresses, mac };
}

export function textOf(sortable: string): string {
  return formatAddress(addressFromSortable(sortable));
}
