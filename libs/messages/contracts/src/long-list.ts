// Lists that a program needs as a whole, although they may exceed a message. They travel in pages
// if the caller asks for that.

import { page, pageOf, pageReply, type Page } from './page';

/** The cursor is empty for the first page. Without one, the answer has the whole list. */
export const longListRequest = { cursor: page.cursor };
/** The last page has no cursor. */
export const longListReply = { cursor: pageReply.cursor };

export interface LongListPage {
  readonly cursor?: string | undefined;
}

/** The part of the list that a request asks for. `keyOf` must be unique among the items. */
export function pageOfList<Item>(
  items: Item[],
  keyOf: (item: Item) => string,
  { cursor }: LongListPage,
): Page<Item> {
  return cursor === undefined ? { items } : pageOf(items, keyOf, { limit: Infinity, cursor });
}

/** Returns the first page's answer, with the items of all pages in its field `list`. */
export async function readLongList<
  List extends string,
  Reply extends LongListPage & Readonly<Record<List, readonly unknown[]>>,
>(list: List, ask: (page: LongListPage) => Promise<Reply>): Promise<Omit<Reply, 'cursor'>> {
  const first = await ask({ cursor: '' });
  const pages = [first];
  for (let last = first; last.cursor !== undefined; pages.push(last)) {
    last = await ask({ cursor: last.cursor });
  }
  const { cursor: _, ...reply } = first;
  return { ...reply, [list]: pages.flatMap((each): readonly unknown[] => each[list]) };
}
