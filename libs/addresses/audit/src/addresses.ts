// Compares the addresses and MACs of a network with its endpoints: each held address must be used by its endpoint,
// each used one must be held, and none may be used twice (P1). Pure functions.

import { append } from '@skein/basics';
import { keys, type AddressRecord, type EndpointRecord, type HostRecord } from '@skein/contracts';
import {
  address,
  cidr,
  compareAddresses,
  contains,
  macFromIpv4,
  parsePrefixedAddress,
  sortableAddress,
  withoutPrefix,
  type Address,
} from '@skein/ip';
import { put } from '@skein/ipam';
import type { AuditedNetwork, AuditState } from './audit-state';
import {
  absent,
  asFound,
  deletion,
  evidenceOf,
  unchanged,
  type Finding,
  type Row,
} from './finding';
import { floatingFindings } from './floating';

export interface AuditLimits {
  /** Milliseconds since the epoch. */
  readonly now: number;
  /** An address without an endpoint is reported only if it is older than this. */
  readonly graceMs: number;
}

export function addressFindings(
  network: AuditedNetwork,
  state: AuditState,
  limits: AuditLimits,
): Finding[] {
  const users = usersOf(network);
  return [
    ...[...network.addresses].flatMap(([sortable, row]) =>
      recordFindings({ network, sortable, row, state, limits, isUsed: users.has(sortable) }),
    ),
    ...[...network.endpoints.values()].flatMap((endpoint) =>
      endpointFindings(network, endpoint, users, state),
    ),
    ...heldTwice(network, users),
    ...floatingFindings(network),
    ...macFindings(network, state, limits),
  ];
}

/** Endpoints by the sortable form of their addresses. */
function usersOf(network: AuditedNetwork): Map<string, Row<EndpointRecord>[]> {
  const users = new Map<string, Row<EndpointRecord>[]>();
  for (const endpoint of network.endpoints.values()) {
    for (const one of addressesOf(endpoint.record)) append(users, sortableAddress(one), endpoint);
  }
  return users;
}

export function addressesOf({ addresses }: Pick<EndpointRecord, 'addresses'>): Address[] {
  return addresses
    .flatMap((text) => {
      const parsed = parsePrefixedAddress(text);
      return parsed.ok ? [parsed.value.address] : [];
    })
    .sort(compareAddresses);
}

/** The record of one address, and what it is compared with. */
interface AuditedAddress {
  readonly network: AuditedNetwork;
  readonly sortable: string;
  readonly row: Row<AddressRecord>;
  readonly state: AuditState;
  readonly limits: AuditLimits;
  /** An endpoint has the address. */
  readonly isUsed: boolean;
}

function recordFindings(audited: AuditedAddress): Finding[] {
  const { network, sortable, row } = audited;
  const { networkId, record: owner } = network;
  const { record } = row;
  const base = { networkId, subject: record.address, evidence: evidenceOf(row, owner) };
  const isNamed = sortable === sortableOf(record.address) && record.networkId === networkId;
  if (!isNamed) {
    const message = `${row.key} describes ${record.address} of network ${record.networkId}`;
    return [{ ...base, kind: 'record_malformed', subject: row.key, message }];
  }
  const isInside = owner?.record.subnets.some((subnet) =>
    contains(cidr(subnet.cidr), address(record.address)),
  );
  if (isInside === false) return [outsideSubnet(network, row)];
  if (record.state === 'resting' || (record.service ?? record.floating) !== undefined) return [];
  if (record.kind !== 'endpoint') return strayReservation(network, row);
  return holderFindings(audited);
}

function holderFindings({ network, row, state, limits, isUsed }: AuditedAddress): Finding[] {
  const { networkId } = network;
  const { record } = row;
  const endpointId = record.endpointId ?? '';
  const endpoint = network.endpoints.get(endpointId);
  const base = { networkId, subject: record.address };
  const since = `since ${new Date(record.cause.at).toISOString()}`;
  const has = endpoint && addressesOf(endpoint.record).map(sortableAddress);
  if (!has?.includes(sortableOf(record.address))) {
    const detachment = state.detachments.get(endpointId);
    if (detachment?.record.kept !== undefined && state.hosts.has(record.host ?? '')) return [];
    const { at: looseSince } = (detachment ?? row).record.cause;
    // Another endpoint uses the address, so it must not be released. The finding about that endpoint reports it.
    if (isUsed || limits.now - looseSince < limits.graceMs) return [];
    const known = endpoint === undefined ? 'does not exist' : 'has other addresses';
    const text = `${record.address} is held by endpoint ${endpointId}, which ${known}, ${since}`;
    const host = state.hosts.get(record.host ?? '');
    const isHeard = host !== undefined && mayBeHeard(network, record, host.record);
    // Invariant (P1): the registry releases addresses of detached endpoints, after the host has removed the interface.
    const isPlugged = host !== undefined && detachment !== undefined;
    const message = isHeard
      ? `${text}; its host is down, and its container may still send`
      : isPlugged
        ? `${text}; its host has not unplugged it yet`
        : text;
    const evidence = [
      ...evidenceOf(row, endpoint, detachment),
      ...(host === undefined ? [] : evidenceOf(host)),
    ];
    const fault = { ...base, kind: 'address_without_endpoint', message, evidence } as const;
    if (isHeard || isPlugged) return [fault];
    const does = `releases ${record.address}`;
    const compare = [unchanged(row), ...(host === undefined ? [] : [unchanged(host)])];
    if (endpoint === undefined) {
      compare.push(absent(keys.endpoint(networkId, endpointId)));
      return [{ ...fault, repair: { does, compare, success: [], releases: endpointId } }];
    }
    compare.push(unchanged(endpoint));
    const rested = { ...record, state: 'resting' as const, until: limits.now + limits.graceMs };
    return [{ ...fault, repair: { does, compare, success: [put(row.key, rested)] } }];
  }
  if (endpoint === undefined) return [];
  const evidence = evidenceOf(row, endpoint);
  if (record.host !== endpoint.record.host) {
    const message = `${record.address} is held for host ${record.host}, its endpoint is on ${endpoint.record.host}`;
    return [{ ...base, kind: 'address_of_other_host', message, evidence }];
  }
  const host = state.hosts.get(endpoint.record.host);
  if (host === undefined || record.bootId === undefined || record.bootId === host.record.bootId) {
    return [];
  }
  const message = `${record.address} is held for an earlier boot of host ${host.record.name}`;
  const kind = 'address_of_earlier_boot';
  return [
    { ...base, kind, host: host.record.id, message, evidence: [...evidence, ...evidenceOf(host)] },
  ];
}

/** P1: a container keeps running without its agent, and only fenced networks silence it. */
function mayBeHeard(network: AuditedNetwork, { bootId }: AddressRecord, host: HostRecord): boolean {
  const isOfBoot = bootId === undefined || bootId === host.bootId;
  return isOfBoot && host.state === 'down' && network.record?.record.onHostLoss !== 'fence';
}

function outsideSubnet(network: AuditedNetwork, row: Row<AddressRecord>): Finding {
  const { networkId, record: owner } = network;
  const { record } = row;
  const fault = {
    kind: 'address_outside_subnet',
    networkId,
    subject: record.address,
    message: `${record.address} is outside the subnets of its network`,
    evidence: evidenceOf(row, owner),
  } as const;
  if (record.state === 'held' && record.kind === 'endpoint') return fault;
  const guards = owner === undefined ? [] : [unchanged(owner)];
  return { ...fault, repair: deletion(`deletes the record of ${record.address}`, row, ...guards) };
}

/** An address that is reserved although the network does not reserve it. */
function strayReservation(network: AuditedNetwork, row: Row<AddressRecord>): Finding[] {
  const { networkId, record: owner } = network;
  const { record } = row;
  const isNamed = owner?.record.subnets.some((subnet) =>
    record.kind === 'gateway'
      ? subnet.gateway === record.address
      : subnet.reserved[record.reservedAs ?? ''] === record.address,
  );
  if (isNamed !== false || owner === undefined) return [];
  const repair = deletion(`deletes the reservation of ${record.address}`, row, unchanged(owner));
  const message = `${record.address} is reserved as ${record.reservedAs}, but no subnet has this reservation`;
  const evidence = evidenceOf(row, owner);
  const kind = 'reservation_without_subnet';
  return [{ kind, networkId, subject: record.address, message, evidence, repair }];
}

function endpointFindings(
  network: AuditedNetwork,
  endpoint: Row<EndpointRecord>,
  users: ReadonlyMap<string, readonly Row<EndpointRecord>[]>,
  state: AuditState,
): Finding[] {
  const { networkId } = network;
  const { id, host, name } = endpoint.record;
  const findings: Finding[] = [];
  if (!state.hosts.has(host)) {
    const message = `endpoint ${name} is on host ${host}, which is not registered`;
    const evidence = evidenceOf(endpoint);
    findings.push({ kind: 'endpoint_on_missing_host', networkId, subject: id, message, evidence });
  }
  for (const one of addressesOf(endpoint.record)) {
    const sortable = sortableAddress(one);
    const row = network.addresses.get(sortable);
    if (row?.record.state === 'held' && row.record.endpointId === id) continue;
    findings.push(notHeld(endpoint, { sortable, row }, state, users.get(sortable)));
  }
  return findings;
}

function notHeld(
  endpoint: Row<EndpointRecord>,
  { sortable, row }: { sortable: string; row: Row<AddressRecord> | undefined },
  state: AuditState,
  users: readonly Row<EndpointRecord>[] = [],
): Finding {
  const { id, networkId, name, host, created } = endpoint.record;
  const text = textOf(endpoint.record, sortable);
  const base = { networkId, subject: text, evidence: evidenceOf(endpoint, row) };
  if (row?.record.state === 'held') {
    const holder = row.record.endpointId ?? row.record.reservedAs ?? row.record.kind;
    const message = `endpoint ${name} has ${text}, which is held by ${holder}`;
    return { ...base, kind: 'address_held_by_other', message };
  }
  const message = `endpoint ${name} has ${text}, which is not allocated`;
  const fault = { ...base, kind: 'endpoint_without_address', message } as const;
  if (users.length > 1) return fault;
  const key = keys.address(networkId, sortable);
  const bootId = state.hosts.get(host)?.record.bootId;
  const record: AddressRecord = {
    address: text,
    networkId,
    state: 'held',
    kind: 'endpoint',
    endpointId: id,
    host,
    ...(bootId === undefined ? {} : { bootId }),
    cause: created,
  };
  const compare = [unchanged(endpoint), asFound(key, row)];
  return {
    ...fault,
    repair: { does: `allocates ${text} to ${name}`, compare, success: [put(key, record)] },
  };
}

function heldTwice(
  { networkId }: AuditedNetwork,
  users: ReadonlyMap<string, readonly Row<EndpointRecord>[]>,
): Finding[] {
  return [...users].flatMap(([sortable, rows]): Finding[] => {
    const [first] = rows;
    if (rows.length < 2 || first === undefined) return [];
    const text = textOf(first.record, sortable);
    const names = rows.map(({ record }) => `${record.name} on ${record.host}`).join(' and ');
    const message = `${text} is used by ${names}`;
    const evidence = evidenceOf(...rows);
    return [{ kind: 'address_held_twice', networkId, subject: text, message, evidence }];
  });
}

function macFindings(
  network: AuditedNetwork,
  { detachments }: AuditState,
  { now, graceMs }: AuditLimits,
): Finding[] {
  const { networkId } = network;
  const holders = new Map<string, Row<EndpointRecord>>();
  const findings: Finding[] = [];
  for (const endpoint of network.endpoints.values()) {
    const { mac, id, name } = endpoint.record;
    const other = holders.get(mac);
    if (other !== undefined) {
      const message = `${mac} is used by ${other.record.name} and ${name}`;
      const evidence = evidenceOf(other, endpoint);
      findings.push({ kind: 'mac_held_twice', networkId, subject: mac, message, evidence });
    }
    holders.set(mac, endpoint);
    const [primary] = addressesOf(endpoint.record);
    const spelled = primary?.family === 4 ? macFromIpv4(primary) : null;
    const row = network.macs.get(mac);
    if (mac === spelled || row?.record.endpointId === id) continue;
    const message = `endpoint ${name} has ${mac}, which is not reserved for it`;
    const evidence = evidenceOf(endpoint, row);
    const fault = { kind: 'endpoint_without_mac', networkId, subject: mac, message, evidence };
    const key = keys.mac(networkId, mac);
    const compare = [unchanged(endpoint), absent(key)];
    const repair = { does: `keeps ${mac}`, compare, success: [put(key, { endpointId: id })] };
    findings.push({ ...fault, kind: 'endpoint_without_mac', ...(row ? {} : { repair }) });
  }
  const youngest = new Map<string, number>();
  for (const { record } of network.addresses.values()) {
    const { endpointId, state, cause } = record;
    if (endpointId !== undefined && state === 'held') youngest.set(endpointId, cause.at);
  }
  for (const [mac, row] of network.macs) {
    const { endpointId } = row.record;
    const endpoint = network.endpoints.get(endpointId);
    const isInMotion = now - (youngest.get(endpointId) ?? -Infinity) < graceMs;
    const holder = endpoint?.record ?? detachments.get(endpointId)?.record.kept;
    if (holder?.mac === mac || isInMotion) continue;
    const message = `${mac} is reserved for endpoint ${endpointId}, which does not have it`;
    const guard = asFound(keys.endpoint(networkId, endpointId), endpoint);
    const repair = deletion(`frees ${mac}`, row, guard);
    const evidence = evidenceOf(row, endpoint);
    const kind = 'mac_without_endpoint';
    findings.push({ kind, networkId, subject: mac, message, evidence, repair });
  }
  return findings;
}

function sortableOf(text: string): string {
  return sortableAddress(address(text));
}

function textOf({ addresses }: EndpointRecord, sortable: string): string {
  const found = addresses.find((text) => {
    const parsed = parsePrefixedAddress(text);
    return parsed.ok && sortableAddress(parsed.value.address) === sortable;
  });
  return withoutPrefix(found ?? sortable);
}
