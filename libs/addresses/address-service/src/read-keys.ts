// Reads several keys in one round trip, at one revision.

import type { CallOptions, KeyValue, Store } from '@skein/store-client';

export async function readKeys(
  store: Store,
  wanted: readonly string[],
  options: CallOptions,
): Promise<{ kvs: (KeyValue | undefined)[]; revision: number }> {
  const success = wanted.map((key) => ({ type: 'range' as const, key }));
  const { results, revision } = await store.txn({ success }, options);
  const kvs = results.map((result) => (result.type === 'range' ? result.kvs[0] : undefined));
  return { kvs, revision };
}
