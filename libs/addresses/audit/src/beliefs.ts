// Compares the store with the memory of the actors and the registry, and with the entries in the hosts' kernels. Pure
// functions. The data is not read at exactly the same time, so only differences that a second check confirms are
// faults.

import type { EndpointRecord } from '@skein/contracts';
import { addressFromSortable, cidr, contains, formatAddress, parseAddress } from '@skein/ip';
import { specialPrefixes, usedAddressesOf } from '@skein/share';
import type { BeliefEntry } from '@skein/ipam';
import { isPluggedRow, probeOf, probePrefix } from '@skein/dataplane';
import { addressesOf } from './addresses';
import type { AuditedNetwork } from './audit-state';
import { evidenceOf, type Finding, type Row } from './finding';

/** The network's own record and those of its endpoints. */
export function registryBeliefsOf({ record, endpoints }: AuditedNetwork): BeliefEntry[] {
  const rows = [...(record === undefined ? [] : [record]), ...endpoints.values()];
  return rows.map((row) => [row.record.id, row.modRevision]);
}

/** Differences between the registry's memory and the store, in one bucket. */
export function registryFindings(
  network: AuditedNetwork,
  stored: readonly BeliefEntry[],
  known: readonly BeliefEntry[],
): Finding[] {
  const { networkId, endpoints } = network;
  return differences(stored, known).map(({ id, right, own }) => {
    const name = endpoints.get(id)?.record.name ?? id;
    const subject = id === networkId ? `network ${networkId}` : `endpoint ${name}`;
    const message =
      own === undefined
        ? `the registry does not know ${subject}`
        : right === undefined
          ? `the registry knows ${subject}, which has been deleted`
          : `the registry knows ${subject} as of revision ${own}; it was changed at ${right}`;
    const evidence = [`store@${right ?? 0}`, `registry@${own ?? 0}`];
    return { kind: 'registry_differs', networkId, subject: id, message, evidence };
  });
}

export function beliefsOf(network: AuditedNetwork): BeliefEntry[] {
  return [...network.addresses].map(([sortable, { modRevision }]) => [sortable, modRevision]);
}

/** Differences between the actor's memory and the store, in one bucket. */
export function actorFindings(
  network: AuditedNetwork,
  stored: readonly BeliefEntry[],
  believed: readonly BeliefEntry[],
): Finding[] {
  return differences(stored, believed).map(({ id, right, own }) => {
    const subject = formatAddress(addressFromSortable(id));
    const told = own === undefined ? 'does not know' : `has revision ${own} of`;
    const stands = right === undefined ? 'which has no record' : `which is at ${right}`;
    const message = `the network’s actor ${told} ${subject}, ${stands}`;
    const { networkId } = network;
    const evidence = [`store@${right ?? 0}`, `actor@${own ?? 0}`];
    return { kind: 'actor_differs', networkId, subject, message, evidence };
  });
}

interface Difference {
  readonly id: string;
  readonly right: number | undefined;
  readonly own: number | undefined;
}

function differences(stored: readonly BeliefEntry[], known: readonly BeliefEntry[]): Difference[] {
  const [store, other] = [new Map(stored), new Map(known)];
  return [...new Set([...store.keys(), ...other.keys()])]
    .map((id) => ({ id, right: store.get(id), own: other.get(id) }))
    .filter(({ right, own }) => right !== own);
}

/** A network in the kernel of one host. */
export interface KernelBelief {
  readonly host: string;
  /** The revision that the host reports as programmed. */
  readonly programmed: number;
  /** False if there were more entries than fit into an answer. */
  readonly isWhole: boolean;
  /** MAC by address, for endpoints on other hosts. */
  readonly neighbors: ReadonlyMap<string, string>;
  /** Port and destination by MAC. */
  readonly fdb: ReadonlyMap<string, string>;
}

/** Differences between a host's kernel and the store. The host's agent repairs them; here they are only reported. */
export function kernelFindings(
  network: AuditedNetwork,
  belief: KernelBelief,
  hosts: Iterable<string> = [],
): Finding[] {
  const endpoints = [...network.endpoints.values()];
  if (!endpoints.some(({ record }) => record.host === belief.host)) return [];
  const known = endpoints.filter(({ modRevision }) => modRevision <= belief.programmed);
  return [
    ...known.flatMap((endpoint) =>
      endpoint.record.host === belief.host
        ? localFindings(network, endpoint, belief)
        : remoteFindings(network, endpoint, belief),
    ),
    ...strangers(network, endpoints, belief, hosts),
  ];
}

function localFindings(
  { networkId }: AuditedNetwork,
  endpoint: Row<EndpointRecord>,
  { host, fdb, isWhole }: KernelBelief,
): Finding[] {
  const { id, name, mac, sandbox } = endpoint.record;
  const way = fdb.get(mac);
  const isPlugged = way !== undefined && isPluggedRow(way);
  if (sandbox === undefined || isPlugged || (way === undefined && !isWhole)) return [];
  const message = `endpoint ${name} is not plugged in on its host`;
  const evidence = [...evidenceOf(endpoint), `fdb ${way ?? 'none'}`];
  return [{ kind: 'endpoint_not_plugged', networkId, host, subject: id, message, evidence }];
}

function remoteFindings(
  { networkId }: AuditedNetwork,
  endpoint: Row<EndpointRecord>,
  { host, neighbors, isWhole }: KernelBelief,
): Finding[] {
  const { name, mac } = endpoint.record;
  return addressesOf({ addresses: usedAddressesOf(endpoint.record) }).flatMap((one): Finding[] => {
    const subject = formatAddress(one);
    const found = neighbors.get(subject);
    if (found === mac || (found === undefined && !isWhole)) return [];
    const evidence = [...evidenceOf(endpoint), `neighbor ${found ?? 'none'}`];
    const base = { networkId, host, subject, evidence };
    if (found === undefined) {
      const message = `host ${host} has no forwarding entry for ${subject} of endpoint ${name}`;
      return [{ ...base, kind: 'endpoint_not_plugged', message }];
    }
    const message = `host ${host} resolves ${subject} of endpoint ${name} to ${found}, not ${mac}`;
    return [{ ...base, kind: 'plugged_addresses_differ', message }];
  });
}

function strangers(
  { networkId }: AuditedNetwork,
  endpoints: readonly Row<EndpointRecord>[],
  { host, neighbors }: KernelBelief,
  hosts: Iterable<string>,
): Finding[] {
  // Hosts probe each other in the overlay, also those that only publish ports or keep the addresses of stopped containers.
  const probing = [...endpoints.map(({ record }) => record.host), ...hosts];
  const known = new Set([
    ...endpoints.flatMap(({ record }) => addressesOf(record).map(formatAddress)),
    ...probing.map((each) => probeOf(each).address),
  ]);
  return [...neighbors]
    .filter(([address]) => !known.has(address) && !isOfUplink(address))
    .map(([subject, mac]): Finding => {
      const message = `host ${host} has a forwarding entry for ${subject} (${mac}), which no endpoint has`;
      const evidence = [`neighbor ${mac}`];
      return { kind: 'plugged_without_endpoint', networkId, host, subject, message, evidence };
    });
}

/** Uplinks have neighbor entries for addresses that no endpoint can have. */
function isOfUplink(text: string): boolean {
  const parsed = parseAddress(text);
  const isIn = (prefix: string): boolean => parsed.ok && contains(cidr(prefix), parsed.value);
  return specialPrefixes.some(isIn) && !isIn(probePrefix);
}
