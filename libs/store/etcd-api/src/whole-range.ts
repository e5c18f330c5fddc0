// Ranges of any size. A reply of the store has a maximum size, but clients of etcd expect the whole range in one response.

import type { KeyValue, ReplyOf, RequestOf, rangeContract } from '@skein/contracts';
import { RangeRequest_SortOrder as SortOrder, type RangeRequest } from '@skein/etcd-protocol';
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
  const selected = isPlain
    ? found
    : sorted(
        found.filter((kv) => passes(kv, asked)),
        sort,
      );
  return {
    type: 'range',
    kvs: selected.slice(0, limit).map((kv) => (keysOnly === true ? { ...kv, value: '' } : kv)),
    count: count ?? 0,
    more: selected.length > limit,
  };
}

type Asked = Omit<ReturnType<typeof rangeOperation>, 'type' | 'key'>;

function passes({ modRevision, createRevision }: KeyValue, asked: Asked): boolean {
  const { minModRevision = 0, maxModRevision = Infinity } = asked;
  const { minCreateRevision = 0, maxCreateRevision = Infinity } = asked;
  return (
    modRevision >= minModRevision &&
    modRevision <= maxModRevision &&
    createRevision >= minCreateRevision &&
    createRevision <= maxCreateRevision
  );
}

function sorted(kvs: KeyValue[], sort: Asked['sort']): KeyValue[] {
  if (sort === undefined) return kvs;
  const { by, order } = sort;
  const sign = order === 'ascending' ? 1 : -1;
  return kvs.sort((one, other) => (one[by] < other[by] ? -sign : one[by] > other[by] ? sign : 0));
}
