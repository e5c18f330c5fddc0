// A finding of an audit: what is wrong, the records that show it, and the transaction that repairs it if that is safe.

import type { Compare, KeyValue, Operation } from '@skein/contracts';

export const findingKinds = [
  // Within the store.
  'record_malformed',
  'record_of_missing_network',
  'address_without_endpoint',
  'address_outside_subnet',
  'address_held_twice',
  'address_held_by_other',
  'endpoint_without_address',
  'endpoint_on_missing_host',
  'address_of_other_host',
  'address_of_earlier_boot',
  'address_without_service',
  'service_without_address',
  'gateway_not_held',
  'reservation_without_subnet',
  'name_without_endpoint',
  'name_held_twice',
  'endpoint_without_name',
  'mac_without_endpoint',
  'mac_held_twice',
  'endpoint_without_mac',
  'network_without_name',
  'network_name_without_network',
  'network_without_vni',
  'vni_without_network',
  'subnet_not_in_table',
  'table_row_without_subnet',
  'subnets_overlap',
  'subnet_meets_host_route',
  // Between the actors and the store.
  'actor_differs',
  // Between the registry's memory and the store.
  'registry_differs',
  // Between the hosts' kernels and the store.
  'endpoint_not_plugged',
  'plugged_without_endpoint',
  'plugged_addresses_differ',
] as const;
export type FindingKind = (typeof findingKinds)[number];

export interface Repair {
  /** Describes what the repair does. */
  readonly does: string;
  /** The records that the repair is based on: it is made only if they have not changed. */
  readonly compare: readonly Compare[];
  readonly success: readonly Exclude<Operation, { type: 'range' | 'txn' }>[];
  /** Instead of `success`: the id of a missing endpoint whose addresses are released. */
  readonly releases?: string;
  /** Instead of `success`: a service whose record and addresses the actor corrects. */
  readonly settles?: string;
}

export interface Finding {
  readonly kind: FindingKind;
  /** The key, address or endpoint concerned. */
  readonly subject: string;
  readonly networkId?: string;
  readonly host?: string;
  readonly message: string;
  /** The records that show it, with their revisions. A second check finds the same ones if nothing has changed. */
  readonly evidence: readonly string[];
  /** Absent: an operator must decide. */
  readonly repair?: Repair;
}

/** Two findings are the same if they concern the same thing and are based on the same records. */
export function findingId({ kind, networkId, host, subject, evidence }: Finding): string {
  return JSON.stringify([kind, networkId ?? '', host ?? '', subject, ...evidence]);
}

/** The findings of the second check that the first one had too. Others were only changes in progress. */
export function confirmed(first: readonly Finding[], second: readonly Finding[]): Finding[] {
  const seen = new Set(first.map(findingId));
  return second.filter((finding) => seen.has(findingId(finding)));
}

/** A key with its parsed value. */
export interface Row<Record> {
  readonly key: string;
  readonly modRevision: number;
  readonly record: Record;
}

export function evidenceOf(...rows: readonly (Row<unknown> | KeyValue | undefined)[]): string[] {
  return rows.flatMap((row) => (row === undefined ? [] : [`${row.key}@${row.modRevision}`]));
}

export function unchanged({ key, modRevision }: { key: string; modRevision: number }): Compare {
  return { key, target: 'modRevision', operator: '=', value: modRevision };
}

export function absent(key: string): Compare {
  return { key, target: 'modRevision', operator: '=', value: 0 };
}

/** Holds while the key is as the audit has found it: with this row, or without any. */
export function asFound(key: string, row: Row<unknown> | undefined): Compare {
  return row === undefined ? absent(key) : unchanged(row);
}

/** Deletes the row, unless it has changed or a guard fails. */
export function deletion(does: string, row: Row<unknown>, ...guards: Compare[]): Repair {
  return {
    does,
    compare: [unchanged(row), ...guards],
    success: [{ type: 'delete', key: row.key }],
  };
}
