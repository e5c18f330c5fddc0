// Reads and changes the records that the gateway itself uses in the store.

import { unchanged } from '@skein/basics';
import { keys, managersRecordSchema } from '@skein/contracts';
import { parseValue, readAll, type Store } from '@skein/store-client';
import type * as z from 'zod';

export async function readRecord<Value>(store: Store, key: string, schema: z.ZodType<Value>) {
  const kv = await store.get(key);
  return kv && schema.parse(parseValue(kv));
}

export async function readRecords<Value>(store: Store, prefix: string, schema: z.ZodType<Value>) {
  const { kvs } = await readAll(store, { prefix });
  return kvs.map((kv) => schema.parse(parseValue(kv)));
}

export const readManagers = (store: Store) =>
  readRecord(store, keys.managers, managersRecordSchema);

/** Calls `change` again if another request has changed the record meanwhile. */
export async function updateRecord<Value>(
  store: Store,
  key: string,
  schema: z.ZodType<Value>,
  change: (before: Value | undefined) => Value,
): Promise<Value> {
  for (;;) {
    const kv = await store.get(key);
    const record = change(kv && schema.parse(parseValue(kv)));
    const { succeeded } = await store.txn({
      compare: [unchanged(key, kv?.modRevision ?? 0)],
      success: [{ type: 'put', key, value: JSON.stringify(record) }],
    });
    if (succeeded) return record;
  }
}
