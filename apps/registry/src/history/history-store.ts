// The queries of the history: the holders of each address, and events. The tables are in prisma/schema.prisma.
// Runs in the history's thread, one method at a time. Other threads can call each public method (history-thread.ts).

import type {
  eventsContract,
  HistoryEvent,
  HistoryGap,
  Holding,
  ParsedRequestOf,
} from '@skein/contracts';
import type { Connection } from '@skein/machine';
import type { Moment, OpenHolding } from './address-ledger';
import { PrismaClient, type Prisma } from './generated/client';
import { gapEvent, gapType, type HistoryBatch } from './history-batch';
import { eventOf, newestEvents, type EventRow, type NewestQuery } from './newest-events';
import { withRuns } from './runs';
import { sqliteAdapter } from './sqlite-adapter';

export interface HoldingQuery {
  readonly sortable: string;
  readonly networkId?: string;
  readonly atTime?: number;
  readonly atRevision?: number;
}

/** SQLite's `user_version` of databases whose holdings were compared with the store's addresses. */
const completeVersion = 1;
/** Maximum number of holdings in an answer. */
const maxHoldings = 1_000;
/** Old rows are removed in steps, so that other calls wait only a few milliseconds. */
const rowsPerStep = 500;
/** Prisma's default of 5 s would fail a large batch on a slow disk again and again. */
const transactionOptions = { timeout: 3_600_000 };

export class HistoryStore {
  readonly #prisma: PrismaClient;

  constructor(private readonly database: Connection) {
    this.#prisma = new PrismaClient({ adapter: sqliteAdapter(database), transactionOptions });
  }

  async close(): Promise<void> {
    await this.#prisma.$disconnect();
    this.database.close();
  }

  /** Atomic. Writing a batch again changes nothing. Uses SQL, since `createMany` is eight times slower and can't skip duplicates. */
  async write(batches: readonly HistoryBatch[]): Promise<void> {
    const prisma = this.#prisma;
    const json = (list: 'opened' | 'closed' | 'runs'): string =>
      JSON.stringify(batches.flatMap<object>((batch) => batch[list] ?? []));
    // Of several rows for one holding, SQLite may apply any. So only the last name is passed.
    const named = batches.flatMap((batch) => batch.named);
    const lastNamed = new Map(named.map((row) => [`${row.endpointId} ${row.sortable}`, row]));
    const isComplete = batches.some((batch) => batch.isComplete);
    await prisma.$transaction([
      prisma.$executeRaw`
        INSERT OR IGNORE INTO Holding
          (networkId, sortable, sinceRevision, address, network, kind, endpointId, endpointName, host, request, since)
        SELECT value ->> 'networkId', value ->> 'sortable', value ->> 'sinceRevision', value ->> 'address', value ->> 'network',
          value ->> 'kind', value ->> 'endpointId', value ->> 'endpointName', value ->> 'host', value ->> 'request', value ->> 'since'
        FROM jsonb_each(${json('opened')})`,
      prisma.$executeRaw`
        UPDATE Holding SET until = value ->> 'until', untilRevision = value ->> 'untilRevision' FROM jsonb_each(${json('closed')})
        WHERE networkId = value ->> 'networkId' AND sortable = value ->> 'sortable' AND sinceRevision = value ->> 'sinceRevision'`,
      prisma.$executeRaw`
        UPDATE Holding SET endpointName = value ->> 'name' FROM jsonb_each(${JSON.stringify([...lastNamed.values()])})
        WHERE networkId = value ->> 'networkId' AND sortable = value ->> 'sortable' AND endpointId = value ->> 'endpointId'`,
      prisma.$executeRaw`
        INSERT INTO Run (sortable, networkId, host, endpointId, endpointName, address, network, request, revision, since, until)
        SELECT value ->> 'sortable', value ->> 'networkId', value ->> 'host', value ->> 'endpointId', value ->> 'endpointName',
          value ->> 'address', value ->> 'network', value ->> 'request', value ->> 'revision', value ->> 'since', value ->> 'until'
        FROM jsonb_each(${json('runs')}) WHERE true
        ON CONFLICT DO UPDATE SET until = excluded.until, revision = excluded.revision WHERE until IS NULL`,
      this.#insertEvents(batches.flatMap((batch) => batch.events)),
      prisma.$executeRaw`
        INSERT INTO Progress (id, revision) VALUES (1, ${batches.at(-1)?.through ?? 0})
        ON CONFLICT (id) DO UPDATE SET revision = max(revision, excluded.revision)`,
      ...(isComplete ? [prisma.$executeRawUnsafe(`PRAGMA user_version = ${completeVersion}`)] : []),
    ]);
  }

  /** Last revision written, or 0. */
  async progress(): Promise<number> {
    return (await this.#prisma.progress.findFirst())?.revision ?? 0;
  }

  /** All current holdings, one for each address in use. */
  async openHoldings(): Promise<OpenHolding[]> {
    const rows = await this.#prisma.holding.findMany({
      where: { untilRevision: null },
      omit: { address: true, network: true, host: true, request: true, since: true, until: true },
    });
    return rows.map(({ networkId, sortable, sinceRevision, kind, endpointId, endpointName }) => {
      return { networkId, sortable, sinceRevision, kind, holder: endpointId ?? endpointName ?? '' };
    });
  }

  /** False for a database of version 0.1. It may lack holdings, since that version did not read large commits completely. */
  async isComplete(): Promise<boolean> {
    return this.#pragma('user_version') >= completeVersion;
  }

  /** The holdings of the address that had begun at that time or revision, latest first. */
  async holdings({ sortable, networkId, atTime, atRevision }: HoldingQuery): Promise<Holding[]> {
    const begun = { since: { lte: atTime ?? Number.MAX_SAFE_INTEGER } };
    const runs = await this.#prisma.run.findMany({
      where: { sortable, networkId, OR: [begun, { since: null }] },
      orderBy: [{ revision: 'desc' }, { since: 'desc' }],
      // A query by revision asks what the store had then.
      take: atRevision === undefined ? maxHoldings : 0,
    });
    // The store has heard of these containers only after their start, and knows their end.
    const late = {
      endpointId: { in: runs.flatMap((run) => (run.until === null ? run.endpointId : [])) },
    };
    const rows = await this.#prisma.holding.findMany({
      where: { sortable, networkId, sinceRevision: { lte: atRevision }, OR: [begun, late] },
      omit: { sortable: true },
      orderBy: { sinceRevision: 'desc' },
      take: maxHoldings,
    });
    const stored = rows.map(({ until, untilRevision, ...row }) => ({
      ...row,
      kind: row.kind as Holding['kind'],
      since: Number(row.since),
      ...(untilRevision === null ? {} : { until: Number(until), untilRevision }),
    }));
    return withRuns(stored, runs).slice(0, maxHoldings);
  }

  /** Id of a deleted network, by its id or its last name. */
  async networkIdOf(reference: string): Promise<string | undefined> {
    const latest = await this.#prisma.holding.findFirst({
      where: { OR: [{ networkId: reference }, { network: reference }] },
      orderBy: { sinceRevision: 'desc' },
    });
    return latest?.networkId;
  }

  async events({
    from,
    prefix = '',
    by,
    limit,
  }: ParsedRequestOf<typeof eventsContract>): Promise<HistoryEvent[]> {
    // No type has other characters. `startsWith` would ignore case, and take % and _ as wildcards.
    if (!/^[a-z.-]*$/.test(prefix)) return [];
    const rows =
      by === undefined
        ? await this.#prisma.historyEvent.findMany({
            where: { revision: { gte: from }, type: { startsWith: prefix } },
            orderBy: [{ revision: 'asc' }, { position: 'asc' }],
            take: limit,
          })
        : // Prisma has no filter for JSON in a text column.
          await this.#prisma.$queryRaw<EventRow[]>`
            SELECT * FROM HistoryEvent
            WHERE revision >= ${from} AND type LIKE ${`${prefix}%`}
              AND (json_extract(body, '$.author.name') = ${by} COLLATE NOCASE
                OR EXISTS (SELECT 1 FROM json_each(body, '$.author.creators')
                  WHERE value = ${by} COLLATE NOCASE AND value <> 'root'))
            ORDER BY revision, position LIMIT ${limit}`;
    return rows.map(eventOf);
  }

  newestEvents(query: NewestQuery): ReturnType<typeof newestEvents> {
    return newestEvents(this.#prisma, query);
  }

  /** The parts that were never recorded or have been removed, oldest first. A gap has begun after the last event before it. */
  async gaps(): Promise<HistoryGap[]> {
    const { historyEvent } = this.#prisma;
    const rows = await historyEvent.findMany({
      where: { type: gapType },
      orderBy: { revision: 'asc' },
    });
    return Promise.all(
      rows.map(async ({ revision, at, body }) => {
        const { from } = JSON.parse(body) as { from: number };
        const where = { revision: { lt: from } };
        const before = await historyEvent.findFirst({ where, orderBy: { revision: 'desc' } });
        const gap = { fromRevision: from, throughRevision: revision, until: Number(at) };
        return before === null ? gap : { ...gap, since: Number(before.at) };
      }),
    );
  }

  /** Without the file's free pages. */
  async bytes(): Promise<number> {
    const pages = this.#pragma('page_count') - this.#pragma('freelist_count');
    return pages * this.#pragma('page_size');
  }

  /** When the oldest event happened or the oldest holding ended. Infinity if there are none. */
  async oldestAt(): Promise<number> {
    return (await this.#oldest())[0]?.at ?? Infinity;
  }

  /** Replaces the oldest events and ended holdings by a gap, if they are too old or the file is too large. False if there are none. */
  async removeOldest(keptFromMs: number, maxBytes: number): Promise<boolean> {
    const prisma = this.#prisma;
    const oldest = await this.#oldest();
    const kept =
      (await this.bytes()) > maxBytes ? -1 : oldest.findIndex(({ at }) => at >= keptFromMs);
    const removed = kept === -1 ? oldest : oldest.slice(0, kept);
    const revision = removed.at(-1)?.revision;
    if (revision === undefined) return false;
    await prisma.$transaction([
      prisma.holding.deleteMany({ where: { untilRevision: { lte: revision } } }),
      prisma.run.deleteMany({ where: { revision: { lte: revision } } }),
      prisma.historyEvent.deleteMany({ where: { revision: { lte: revision } } }),
      this.#insertEvents([gapEvent(1, { revision, at: Math.max(...removed.map(({ at }) => at)) })]),
    ]);
    this.database.exec('PRAGMA incremental_vacuum');
    return true;
  }

  /** When the oldest events happened and the oldest holdings ended, in the order of revisions. */
  async #oldest(): Promise<Moment[]> {
    const events = await this.#prisma.historyEvent.findMany({
      select: { revision: true, at: true },
      where: { type: { not: gapType } },
      orderBy: { revision: 'asc' },
      take: rowsPerStep,
    });
    const ended = await this.#prisma.holding.findMany({
      select: { untilRevision: true, until: true },
      where: { untilRevision: { not: null } },
      orderBy: { untilRevision: 'asc' },
      take: rowsPerStep,
    });
    return [...events, ...ended.map((row) => ({ revision: row.untilRevision, at: row.until }))]
      .map(({ revision, at }) => ({ revision: Number(revision), at: Number(at) }))
      .sort((one, other) => one.revision - other.revision)
      .slice(0, rowsPerStep);
  }

  #insertEvents(events: readonly HistoryEvent[]): Prisma.PrismaPromise<number> {
    return this.#prisma.$executeRaw`
      INSERT OR IGNORE INTO HistoryEvent (revision, position, at, type, subject, body)
      SELECT value ->> 'revision', value ->> 'position', value ->> 'at', value ->> 'type', value ->> 'subject', value -> 'body'
      FROM jsonb_each(${JSON.stringify(events)})`;
  }

  #pragma(name: string): number {
    return this.database.pragma(name, { simple: true }) as number;
  }
}
