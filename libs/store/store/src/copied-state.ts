// A state from the keys and leases of another store. It has no history: everything up to its revision counts as compacted.

import { History } from './history';
import { Leases } from './leases';
import { newestProtocol } from './protocol';
import { defaultSettings, StoreState } from './state';
import { type KeyValue, type StoreSettings } from './types';

export interface CopiedContent {
  /** At least the highest revision of a key. */
  readonly revision: number;
  /** Milliseconds since the epoch. */
  readonly at: number;
  readonly leases: readonly { readonly lease: string; readonly ttlMs: number }[];
  readonly kvs: readonly KeyValue[];
  readonly settings?: StoreSettings | undefined;
}

export function copiedState({
  revision,
  at,
  leases,
  kvs,
  settings = defaultSettings,
}: CopiedContent): StoreState {
  const state = new StoreState();
  // A snapshot replaces log entries, so there is at least one.
  state.appliedIndex = 1;
  state.revision = revision;
  state.compactRevision = revision;
  state.history = new History(revision + 1);
  state.at = at;
  state.settings = settings;
  state.protocolVersion = newestProtocol;
  // Clients may still know names such as `lease-7` from an earlier store of the cluster.
  state.leases = new Leases(revision, leases.length);
  for (const [index, lease] of leases.entries()) {
    state.leases.restore({ ...lease, grant: index + 1 });
  }
  for (const kv of kvs) state.load(kv);
  return state;
}
