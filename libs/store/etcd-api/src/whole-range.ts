// Ranges of any size. A reply of the store has a maximum size, but clients of etcd expect the whole range in one response.

import type { KeyValue, ReplyOf, RequestOf, rangeContract } from '@skein/contracts';
import { RangeRequest_SortOrder as SortOrder, type RangeRequest } from '@skein/etcd-protocol';
import { comparing, passes } from '@skein/store';
import { hasFilters, rangeOperation, type RangeResult } from './requests';

export type Read = (
  request: RequestOf<typeof rangeContract>,
) => Promise<ReplyOf<typeof rangeContract>>;

/** Whether the reply ended because of its size, before the client's limit. */
export function isCut(
  request: RangeRequest,
  { kvs, more }: Pick<RangeResult, 'kvs' | 'more'>,
): boolean {
  return more && (request.limit <= 0n || BigInt(kvs.length) < request.limit);
}

/** Reads a range that did not fit into one reply again, in pages, as of `revision`. */
export async function wholeRange(
  request: RangeRequest,
  revision: number,
  read: Read,
): Promise<RangeResult> {
  const { type: _, key: from, rangeEnd, ...asked } = rangeOperation(request);
  const { sort, keysOnly, limit = Infinity } = asked;
  const isPlain =
    !hasFilters(request) &&
    (sort === undefined || (sort.by === 'key' && request.sortOrder !== SortOrder.DESCEND));
  const found: KeyValue[] = [];
  let count: number | undefined;
  for (let key = from, more = true; more;) {
    const page = await read({
      key,
      ...(rangeEnd === undefined ? {} : { rangeEnd }),
      revision,
      ...(keysOnly === true && sort?.by !== 'value' ? { keysOnly } : {}),
    });
    count ??= page.count;
    found.push(...page.kvs);
    more = page.more && !(isPlain && found.length > limit);
    key = `${found.at(-1)?.key}\0`;
  }
  const selected = found.filter((kv) => passes(kv, asked));
  if (!isPlain && sort !== undefined) selected.sort(comparing(sort));
  return {
    type: 'range',
    kvs: selected.slice(0, limit).map((kv) => (keysOnly === true ? { ...kv, value: '' } : kv)),
    count: count ?? 0,
    more: selected.length > limit,
  };
}
