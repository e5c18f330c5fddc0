// The records that say what is open and what is closed, as a backup has them and as the running cluster has them.

import { keys, type KeyValue, type Operation } from '@skein/contracts';
import { prefixEnd, type Store } from '@skein/store';
import type { Api } from '../client/api';

/** Records of the store, by their keys. */
export type Records = ReadonlyMap<string, KeyValue>;
export type Write = Extract<Operation, { type: 'put' | 'delete' }>;

/** A change to the state of a backup. */
export interface Correction {
  readonly write: Write;
  /** What it closes, for the operator. */
  readonly texts?: readonly string[];
}

const prefixes: readonly string[] = [
  ...[keys.accessTokens, keys.joinTokens, keys.hostIdentities, keys.removedHosts, keys.hosts],
  ...[keys.networks, keys.networkDefaults, keys.policies, keys.allPorts, keys.allEndpoints],
  ...[keys.managers, keys.recoveryKey, keys.reopened, keys.alerts],
];

export function recordsOfBackup(store: Store): Records {
  const records = new Map<string, KeyValue>();
  for (const prefix of prefixes) {
    for (let [key, more] = [prefix, true]; more;) {
      const found = store.range({ key, rangeEnd: prefixEnd(prefix) });
      if (!found.ok) throw new Error(found.refusal.message);
      for (const kv of found.reply.kvs) records.set(kv.key, kv);
      [key, more] = [`${found.reply.kvs.at(-1)?.key}\0`, found.reply.more];
    }
  }
  return records;
}

/** With `replica`, reads from that replica. This needs no leader, but may miss the last changes. */
export async function recordsOfCluster(api: Pick<Api, 'list'>, replica?: string): Promise<Records> {
  const from = replica === undefined ? {} : { replica, consistency: 'stale' };
  const records = new Map<string, KeyValue>();
  for (const prefix of prefixes)
    for (const kv of await api.list('/v1/kv', 'kvs', { prefix, ...from })) records.set(kv.key, kv);
  return records;
}

/** Does not check the value, so that a record which is written again keeps the fields of a later release. */
export function valueAt<Value>(records: Records, key: string): Value | undefined {
  const kv = records.get(key);
  return kv && (JSON.parse(kv.value) as Value);
}

export function valuesBelow<Value>(records: Records, prefix: string): Value[] {
  const found = [...records.values()].filter(({ key }) => key.startsWith(prefix));
  return found.map(({ value }) => JSON.parse(value) as Value);
}

export function put(key: string, value: object): Write {
  return { type: 'put', key, value: JSON.stringify(value) };
}
export const remove = (key: string): Write => ({ type: 'delete', key });
