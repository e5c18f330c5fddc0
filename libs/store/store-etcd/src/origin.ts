// The record of a copy from another store: which cluster it is, and by how much its revisions exceed etcd's.

import type { KeyValue } from '@skein/etcd-protocol';
import { SkeinError, stateRoot } from '@skein/contracts';
import type { StoreSettings } from '@skein/store';
import { Revisions } from './revisions';

/** Without the prefix of the cluster. */
export const originKey = `${stateRoot}store-origin`;

export interface Origin {
  readonly clusterId: string;
  readonly offset: number;
  readonly isComplete: boolean;
  /** Names of users' leases, of which etcd keeps only a hash. */
  readonly leases: readonly string[];
  /** Those of the managers' store, for the way back. */
  readonly settings?: StoreSettings | undefined;
}

export function decodeOrigin(kv: KeyValue | undefined): Origin | undefined {
  return kv === undefined ? undefined : (JSON.parse(kv.value.toString()) as Origin);
}

/** `kv`: the record, which the copy writes last. */
export function revisionsOf(kv: KeyValue | undefined): Revisions {
  const origin = decodeOrigin(kv);
  if (kv === undefined || origin === undefined) return Revisions.own;
  return new Revisions(origin.offset, Number(kv.modRevision) + origin.offset);
}

/** Throws `unavailable` if the copy was interrupted, since a part of the state would look like all of it. */
export function demandComplete(kv: KeyValue | undefined): void {
  if (decodeOrigin(kv)?.isComplete !== false) return;
  throw new SkeinError(
    'unavailable',
    'The cluster was copied into this etcd only in part: keep the services on the managers, and run `skein store copy --from managers --to ETCD` again',
  );
}
