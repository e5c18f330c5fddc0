// Commits what a host uses its addresses for: a container that runs, or one that has stopped.
// Invariant (P1): the addresses stay with their host, and are never free in between.

import {
  macFromIpv4,
  parseAddress,
  parseMac,
  sortableAddress,
  withoutPrefix,
  type Address,
} from '@skein/ip';
import { floatingAddressesOf } from '@skein/share';
import { heldRecord, ipv4FromMac, staticAddress } from './allocate';
import { takeNames } from './attach';
import { namesOf } from './endpoint-index';
import { joinFloating, leaveFloating } from './floating';
import { holdAddress } from './free-address';
import type { NetworkView } from './network-view';
import { accept, refuse, type CommandOf, type Outcome } from './records';
import { gainedNames, joinServices, type ServiceContext } from './service-addresses';

export function use(
  view: NetworkView,
  command: CommandOf<'use'>,
  context: ServiceContext,
): Outcome<{ kind: 'use' }> {
  const { record } = command;
  const addresses = [...new Set(record.addresses)].flatMap((text) => addressIn(view, text) ?? []);
  const [primary] = addresses;
  if (primary === undefined || addresses.length < record.addresses.length) {
    const message = `${record.addresses.join(', ')} is not in the subnets of ${view.network.name}`;
    return refuse('address_outside_subnet', message, { field: 'addresses' });
  }
  const held = view.entry(sortableAddress(primary))?.record;
  const isOfHost = held?.state === 'held' && held.host === record.host;
  const former = (isOfHost && held.endpointId) || record.id;
  const refusal =
    checkIds(view, command, former, context) ??
    moveMac(view, command, { former, primary }, context) ??
    moveAddresses(view, command, { former, addresses }, context) ??
    moveFloating(view, command, former, context) ??
    writeEndpoint(view, command, former, context);
  return refusal ?? accept({ kind: 'use' });
}

/** Undefined unless the text is an address of the network, with the length of its subnet. */
function addressIn(view: NetworkView, text: string): Address | undefined {
  const parsed = parseAddress(withoutPrefix(text));
  const isValid = parsed.ok && view.poolOf(parsed.value)?.withPrefix(parsed.value) === text;
  return isValid ? parsed.value : undefined;
}

type Refusal = Outcome<never> | null;

function checkIds(
  view: NetworkView,
  { record: { id }, ifRevision }: CommandOf<'use'>,
  former: string,
  { dependencies }: ServiceContext,
): Refusal {
  const { endpoints } = view;
  for (const each of [former, id]) dependencies.key('endpoint', each);
  const kind = endpoints.isKept(former) ? 'detachment' : 'endpoint';
  if (endpoints.revisionOf(kind, former) !== ifRevision)
    return refuse('precondition_failed', `Endpoint ${former} has changed`, { field: 'ifRevision' });
  const isDetached = ifRevision === 0 && endpoints.isGone(id);
  const hasOtherAddresses = id !== former && view.heldByEndpoint(id).length > 0;
  if (!isDetached && !hasOtherAddresses) return null;
  return refuse('endpoint_gone', `Endpoint ${id} has been detached`, { facts: { id } });
}

/** A running container takes its MAC from a stopped one. A stopped one goes without a taken MAC. */
function moveMac(
  view: NetworkView,
  { record: { id, mac }, isKept }: CommandOf<'use'>,
  { former, primary }: { readonly former: string; readonly primary: Address },
  { dependencies }: ServiceContext,
): Refusal {
  const parsed = parseMac(mac);
  if (!parsed.ok && !isKept) return refuse('invalid_request', parsed.message, { field: 'mac' });
  dependencies.mac(mac);
  const recorded = view.mac(mac)?.record.endpointId;
  const holder = recorded ?? holderOfDerived(view, mac) ?? former;
  const formerMac = view.macKeptFor(former);
  if (formerMac !== undefined && formerMac !== mac) view.writeMac(formerMac, null);
  if (holder !== former && isKept) return null;
  if (holder !== former && view.endpoints.has(holder))
    return refuse('mac_taken', `${mac} is held by endpoint ${holder}`, { facts: { mac, holder } });
  const isDerived = primary.family === 4 && macFromIpv4(primary) === mac;
  if (recorded === undefined ? !isDerived : recorded !== id) view.writeMac(mac, { endpointId: id });
  return null;
}

/** Returns the endpoint that has this MAC without a record, because of its IPv4 address. */
function holderOfDerived(view: NetworkView, mac: string): string | undefined {
  const owner = ipv4FromMac(mac);
  const { state, endpointId = '' } = (owner && view.entry(sortableAddress(owner))?.record) ?? {};
  const hasOtherMac = view.macKeptFor(endpointId) !== undefined;
  return state === 'held' && endpointId !== '' && !hasOtherMac ? endpointId : undefined;
}

function moveAddresses(
  view: NetworkView,
  { record: { id, host, keptAs }, bootId, isKept }: CommandOf<'use'>,
  { former, addresses }: { readonly former: string; readonly addresses: readonly Address[] },
  context: ServiceContext,
): Refusal {
  const held = view.heldByEndpoint(former);
  for (const each of addresses) {
    const sortable = sortableAddress(each);
    const before = view.entry(sortable)?.record;
    const record = heldRecord(view, { endpointId: id, host, bootId }, { address: each, context });
    if (!held.includes(sortable)) {
      const free = staticAddress(view, each, { ...context, field: 'addresses' });
      if (!free.ok) return free;
      holdAddress(view, each, record);
    } else if (id !== former || isKept !== (before?.isKept === true) || keptAs !== before?.keptAs) {
      // With `previous`, a late attach of the former id is refused.
      const previous = id === former ? before?.previous : { endpointId: former };
      const kept = isKept && { isKept, ...(keptAs && { keptAs }) };
      view.write(sortable, { ...record, ...(previous && { previous }), ...kept });
    }
  }
  return null;
}

function moveFloating(
  view: NetworkView,
  { record, isKept }: CommandOf<'use'>,
  former: string,
  context: ServiceContext,
): Refusal {
  // Invariant (P1): a container that runs on may still send from a withdrawn address.
  if (isKept || former !== record.id)
    leaveFloating(view, [former], context, floatingAddressesOf(record));
  const joined = joinFloating(view, [record], context, () => 'allowedAddresses', former);
  return joined.ok ? null : joined;
}

/** Writes each key at most once, as a command must. */
function writeEndpoint(
  view: NetworkView,
  { record, bootId, isKept, cause }: CommandOf<'use'>,
  former: string,
  context: ServiceContext,
): Refusal {
  const { endpoints, network } = view;
  const { id, host } = record;
  const known = endpoints.get(former);
  const names = isKept ? [] : namesOf(record);
  for (const name of known?.names ?? []) if (!names.includes(name)) endpoints.writeName(name, null);
  if (known !== undefined && (isKept || former !== id)) endpoints.write(former, null);
  // After a claim of fewer addresses, the detachment still has to release the others.
  const isEmptied = former !== id && view.heldByEndpoint(former).length === 0;
  if (isEmptied && endpoints.detachment(former)) endpoints.writeDetachment(former, null);
  if (isKept) {
    const place = { endpointId: id, networkId: network.id, host, bootId };
    endpoints.writeDetachment(id, { ...place, state: 'detached', kept: record, cause });
    return null;
  }
  if (endpoints.detachment(id)) endpoints.writeDetachment(id, null);
  const before = endpoints.get(id);
  const named = takeNames(view, { record, before: before?.names ?? [], field: '' }, context);
  if (named !== null) return named;
  endpoints.write(id, record);
  for (const name of new Set(gainedNames(endpoints.get(id), before))) {
    const joined = joinServices(view, [name], context);
    // In a full network, a container still shares its names, as it does without a manager.
    if (!joined.ok && (name === record.service || joined.refusal.code !== 'pool_exhausted'))
      return joined;
  }
  return null;
}
