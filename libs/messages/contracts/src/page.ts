// Reads lists page by page. The cursor is the sort key of the last returned item, so no item is skipped or repeated
// when others are added or removed.

import * as z from 'zod';
import { jsonBytes, maxPageBytes } from './message-size';
import { revisionSchema } from './names';

export const page = {
  limit: z.int().min(1).max(1_000).default(100),
  /** From the previous page's answer. */
  cursor: z.string().max(256).optional(),
};
export const pageReply = { cursor: z.string().optional(), revision: revisionSchema };

export interface PageRequest {
  readonly limit: number;
  readonly cursor?: string | undefined;
}

export interface Page<Item> {
  readonly items: Item[];
  readonly cursor?: string;
}

/** One page of a list, sorted. `keyOf` must be unique among the items; `viewOf` makes of an item what the page shows. */
export function pageOf<Item, View = Item>(
  items: Iterable<Item>,
  keyOf: (item: Item) => string,
  { limit, cursor }: PageRequest,
  viewOf: (item: Item) => View = (item) => item as unknown as View,
): Page<View> {
  const found = firstAfter(items, keyOf, cursor, limit + 1);
  const page: View[] = [];
  let bytes = 0;
  for (const { item } of found.slice(0, limit)) {
    const view = viewOf(item);
    bytes += jsonBytes(view) + 1;
    if (bytes > maxPageBytes && page.length > 0) break;
    page.push(view);
  }
  const last = found[page.length - 1];
  const isLast = last === undefined || page.length === found.length;
  return { items: page, ...(isLast ? {} : { cursor: last.key }) };
}

interface Keyed<Item> {
  readonly item: Item;
  readonly key: string;
}

/**
 * The first `count` items after the cursor, sorted. Sorts only a few at a time, because a long list is read in many
 * pages.
 */
function firstAfter<Item>(
  items: Iterable<Item>,
  keyOf: (item: Item) => string,
  cursor: string | undefined,
  count: number,
): Keyed<Item>[] {
  const found: Keyed<Item>[] = [];
  let end: string | undefined;
  const cut = (): void => {
    found.sort((one, other) => (one.key < other.key ? -1 : 1));
    found.splice(count);
    if (found.length === count) end = found[count - 1]?.key;
  };
  for (const item of items) {
    const key = keyOf(item);
    if ((cursor !== undefined && key <= cursor) || (end !== undefined && key > end)) continue;
    found.push({ item, key });
    if (found.length >= 2 * count) cut();
  }
  cut();
  return found;
}
