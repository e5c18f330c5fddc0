// Reads the history from its end. A search reads a bounded part at a time, so that the writes of
// the history need not wait for it.

import { jsonBytes, maxPageBytes, type HistoryEvent } from '@skein/contracts';
import { Prisma, type PrismaClient } from './generated/client';

export interface NewestQuery {
  /** `REVISION.POSITION`. */
  readonly before?: string | undefined;
  /** An event must have each word, or belong to one of that word's networks. */
  readonly words: readonly { readonly text: string; readonly networkIds: readonly string[] }[];
  readonly networkIds?: readonly string[] | undefined;
  readonly limit: number;
}

export type EventRow = Record<'revision' | 'position' | 'at', number | bigint> &
  Record<'type' | 'subject' | 'body', string>;

/** A search of so many takes about a fifth of a second. */
const maxSearched = 200_000;

export function eventOf(row: EventRow): HistoryEvent {
  const numbers = { revision: Number(row.revision), position: Number(row.position) };
  return { ...row, ...numbers, at: Number(row.at), body: JSON.parse(row.body) };
}

export async function newestEvents(
  prisma: PrismaClient,
  query: NewestQuery,
): Promise<{ events: HistoryEvent[]; older?: string }> {
  const [revision = Number.MAX_SAFE_INTEGER, position = 0] =
    query.before?.split('.').map(Number) ?? [];
  const isOlder = Prisma.sql`(revision, position) < (${revision}, ${position})`;
  const filters = filtersOf(query);
  const searched = filters.length > 0 ? maxSearched : query.limit;
  const [last, beyond] = await prisma.$queryRaw<EventRow[]>`
    SELECT revision, position FROM HistoryEvent WHERE ${isOlder}
    ORDER BY revision DESC, position DESC LIMIT 2 OFFSET ${searched - 1}`;
  const isSearched = Prisma.sql`(revision, position) >= (${last?.revision ?? 0}, ${last?.position ?? 0})`;
  const rows = await prisma.$queryRaw<EventRow[]>`
    SELECT * FROM HistoryEvent WHERE ${Prisma.join([isOlder, isSearched, ...filters], ' AND ')}
    ORDER BY revision DESC, position DESC LIMIT ${query.limit + 1}`;
  let bytes = 0;
  const events = rows
    .slice(0, query.limit)
    .map(eventOf)
    .filter((event, at) => (bytes += jsonBytes(event)) <= maxPageBytes || at === 0);
  const end = events.length < rows.length ? events.at(-1) : beyond && last;
  return { events, ...(end && { older: `${end.revision}.${end.position}` }) };
}

function filtersOf({ words, networkIds }: NewestQuery): Prisma.Sql[] {
  const ofWords = words.map(({ text, networkIds: named }) => {
    const pattern = `%${text.replaceAll(/[%_^]/g, '^$&')}%`;
    const columns = ['type', 'subject', 'body'].map(
      (column) => Prisma.sql`${Prisma.raw(column)} LIKE ${pattern} ESCAPE '^'`,
    );
    return Prisma.sql`(${Prisma.join([...columns, ...(named.length > 0 ? [isIn(named)] : [])], ' OR ')})`;
  });
  if (networkIds === undefined) return ofWords;
  const isOwn = Prisma.sql`(type IN ('host.up', 'host.down') OR ${isIn(networkIds)})`;
  return [...ofWords, isOwn];
}

function isIn(networkIds: readonly string[]): Prisma.Sql {
  return Prisma.sql`body ->> 'networkId' IN (SELECT value FROM json_each(${JSON.stringify(networkIds)}))`;
}
