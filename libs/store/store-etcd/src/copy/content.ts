// What a copy moves between the managers' store and an etcd: keys, values and leases, but nothing that belongs to a running process. That
// process takes it again in the new store, with a higher fencing token.

import { isOwnLeaseName, keys, maxKeyBytes, maxValueBytes, SkeinError } from '@skein/contracts';
import { Store, type KeyValue, type StoreSettings } from '@skein/store';
import { markerRoot } from '../markers';
import { originKey } from '../origin';

export interface CopiedLease {
  readonly lease: string;
  readonly ttlMs: number;
}

export interface StoreContent {
  readonly revision: number;
  readonly kvs: readonly KeyValue[];
  readonly leases: readonly CopiedLease[];
  /** Only of managers: etcd has its own. */
  readonly settings?: StoreSettings | undefined;
}

/** No character is greater. */
const afterAllKeys = '\uffff'.repeat(maxKeyBytes);

export function isCopied(key: string): boolean {
  return !key.startsWith(keys.actors) && !key.startsWith(markerRoot) && key !== originKey;
}

/**
 * Skein's own leases are kept only while they have keys, and nobody renews them, so they go on with the remaining time. Those of users
 * start again, as they do when etcd changes its leader.
 */
export function contentOf(store: Store): StoreContent {
  const kvs: KeyValue[] = [];
  for (let key = ''; ;) {
    const page = store.range({ key, rangeEnd: afterAllKeys });
    if (!page.ok) throw new Error(page.refusal.message);
    const { kvs: found, more } = page.reply;
    kvs.push(...found);
    const last = found.at(-1);
    if (!more || last === undefined) break;
    key = `${last.key}\0`;
  }
  const copied = kvs.filter((kv) => isCopied(kv.key));
  const used = new Set(copied.map((kv) => kv.lease));
  const leases = store.leases().flatMap(({ lease, ttlMs, remainingMs = ttlMs }) => {
    if (!isOwnLeaseName(lease)) return [{ lease, ttlMs }];
    return used.has(lease) ? [{ lease, ttlMs: remainingMs }] : [];
  });
  return { revision: store.revision, kvs: copied, leases, settings: store.status.settings };
}

/** Throws `invalid_request` if the managers' store can't hold a key. */
export function storeWith(content: StoreContent, at: number): Store {
  const large = content.kvs.filter(({ key, value }) => {
    return key.length > maxKeyBytes || value.length > maxValueBytes;
  });
  refuseLarge(large, `${maxKeyBytes} characters in a key and ${maxValueBytes} in a value`);
  return Store.copy({ ...content, at });
}

/** Keys and leases that differ, apart from revisions and remaining times. */
export function differences(one: StoreContent, other: StoreContent): string[] {
  const stamps = new Map<string, string>();
  const stampOf = ({ value, lease = '' }: KeyValue): string => `${lease} ${value}`;
  for (const kv of one.kvs) stamps.set(`key ${kv.key}`, stampOf(kv));
  for (const { lease } of one.leases) stamps.set(`lease ${lease}`, '');
  const found: string[] = [];
  const compare = (name: string, stamp: string): void => {
    if (stamps.get(name) !== stamp) found.push(name);
    stamps.delete(name);
  };
  for (const kv of other.kvs) compare(`key ${kv.key}`, stampOf(kv));
  for (const { lease } of other.leases) compare(`lease ${lease}`, '');
  return [...found, ...stamps.keys()];
}

export function refuseLarge(large: readonly KeyValue[], limit: string): void {
  const [first] = large;
  if (first === undefined) return;
  const others = large.length === 1 ? '' : ` and ${large.length - 1} more`;
  const message = `Too large for the new store, which accepts ${limit}: '${first.key.slice(0, 100)}'${others}. Shorten or delete them, then copy again`;
  const facts = { keys: large.slice(0, 10).map(({ key }) => key.slice(0, 100)) };
  throw new SkeinError('invalid_request', message, { field: 'from', facts });
}
