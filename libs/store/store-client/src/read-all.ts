// Reads all keys of a prefix, even if they exceed one answer: page by page, all at one revision.

import { SkeinError } from '@skein/contracts';
import type { CallOptions, KeyValue, RangeReply, RangeRequest, Store } from './store';

export interface Reading {
  readonly kvs: KeyValue[];
  readonly revision: number;
}

/** A page of records is much smaller than the largest message. */
const pageSize = 1_000;
const maxTries = 4;

/** Returns all keys that start with `prefix`, at `revision` or the current revision. */
export async function readAll(
  store: Pick<Store, 'range'>,
  request: { readonly prefix: string; readonly keysOnly?: boolean; readonly revision?: number },
  options?: CallOptions,
): Promise<Reading> {
  const { prefix, ...rest } = request;
  let page = await store.range({ key: prefix, prefix: true, limit: pageSize, ...rest }, options);
  const { revision = page.revision } = request;
  const kvs = [...page.kvs];
  for (let last = kvs.at(-1); page.more && last !== undefined; last = kvs.at(-1)) {
    // Keys end in characters below U+FFFF, so this range covers the rest of the prefix.
    const span = { key: `${last.key}\0`, rangeEnd: `${prefix}\uffff` };
    page = await nextPage(store, { ...span, limit: pageSize, ...rest, revision }, options);
    kvs.push(...page.kvs);
  }
  return { kvs, revision };
}

/** Repeats only the page that failed. Earlier pages remain valid, and starting over would take as long again. */
async function nextPage(
  store: Pick<Store, 'range'>,
  request: RangeRequest,
  options?: CallOptions,
): Promise<RangeReply> {
  for (let tries = 1; ; tries += 1) {
    try {
      return await store.range(request, options);
    } catch (thrown) {
      if (tries === maxTries || !SkeinError.from(thrown).retryable) throw thrown;
    }
  }
}

/** Parses a record without validation. */
export function parseValue<Value>(kv: KeyValue): Value {
  return JSON.parse(kv.value) as Value;
}
