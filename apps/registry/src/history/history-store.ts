// The history in SQLite: the holders of each address, and events. Each batch is written in one transaction.

import { SkeinError, type HistoryEvent, type HistoryGap, type Holding } from '@skein/contracts';
import { isDamage, type Connection } from '@skein/machine';
import type { Closed, HoldingKey, Moment, OpenHolding, Opened } from './address-ledger';
import { endsInsidePage, openHistoryFile, setAside } from './history-file';

export interface HistoryBatch {
  /** Last revision that the batch covers. */
  readonly through: number;
  readonly opened: readonly (Opened & { readonly network: string })[];
  readonly closed: readonly Closed[];
  /** Names of endpoints whose addresses were stored before the name was known. */
  readonly named: readonly Named[];
  readonly events: readonly HistoryEvent[];
  /** True if the holdings were compared with all addresses in the store. */
  readonly isComplete?: boolean;
}

export interface Named extends Omit<HoldingKey, 'sinceRevision'> {
  readonly endpointId: string;
  readonly name: string;
}

export interface HoldingQuery {
  readonly sortable: string;
  readonly networkId?: string | undefined;
  readonly atTime?: number | undefined;
  readonly atRevision?: number | undefined;
}

export interface EventQuery {
  readonly from: number;
  /** Prefix of the event types. */
  readonly prefix?: string | undefined;
  readonly limit: number;
}

interface HoldingRow extends Omit<Holding, 'until' | 'untilRevision'> {
  readonly until: number | null;
  readonly untilRevision: number | null;
}

interface EventRow extends Omit<HistoryEvent, 'body'> {
  readonly body: string;
}

interface GapRow extends Omit<HistoryGap, 'since'> {
  readonly since: number | null;
}

/** Called when a damaged file has been replaced by an empty one. */
type OnReplaced = (reason: string) => void;

export class HistoryStore {
  readonly #path: string;
  #database: Connection;
  #write: (batch: HistoryBatch) => void;
  readonly #onReplaced: OnReplaced;

  private constructor(path: string, onReplaced: OnReplaced) {
    this.#onReplaced = onReplaced;
    this.#path = path;
    this.#database = openHistoryFile(path);
    this.#write = batchWriter(this.#database);
  }

  /** Throws if a migration does not match. */
  static open(path: string, onReplaced: OnReplaced = () => undefined): HistoryStore {
    let reason = 'the file is truncated';
    try {
      if (!endsInsidePage(path)) return new HistoryStore(path, onReplaced);
    } catch (thrown) {
      if (!isDamage(thrown)) throw thrown;
      reason = String(thrown);
    }
    setAside(path);
    onReplaced(reason);
    return new HistoryStore(path, onReplaced);
  }

  close(): void {
    this.#database.close();
  }

  /** Atomic. Writing a batch again changes nothing. */
  write(batch: HistoryBatch): void {
    this.#use(() => this.#write(batch));
  }

  /** Last revision written, or 0. */
  progress(): number {
    const [row] = this.#rows<{ revision: number }>('SELECT "revision" FROM "Progress"');
    return row?.revision ?? 0;
  }

  /** All current holdings, one for each address in use. */
  openHoldings(): OpenHolding[] {
    return this.#rows(selectOpen);
  }

  /** False for a database of version 0.1. It may lack holdings, since that version did not read large commits completely. */
  get isComplete(): boolean {
    return this.#pragma('user_version') >= completeVersion;
  }

  /** The holdings of the address that had begun at that time or revision, latest first. */
  holdings({ sortable, networkId, atTime, atRevision }: HoldingQuery): Holding[] {
    const network = networkId ?? null;
    const latest = [atRevision, atTime].map((each) => each ?? Number.MAX_SAFE_INTEGER);
    const rows = this.#rows<HoldingRow>(selectHoldings, sortable, network, network, ...latest);
    return rows.map(({ until, untilRevision, ...row }) => ({
      ...row,
      ...(until === null ? {} : { until }),
      ...(untilRevision === null ? {} : { untilRevision }),
    }));
  }

  /** Id of a deleted network, by its id or its last name. */
  networkIdOf(reference: string): string | undefined {
    return this.#rows<{ networkId: string }>(selectNetwork, reference, reference)[0]?.networkId;
  }

  events({ from, prefix = '', limit }: EventQuery): HistoryEvent[] {
    return this.#rows<EventRow>(selectEvents, from, prefix, prefix, limit).map((row) => ({
      ...row,
      body: JSON.parse(row.body) as Record<string, unknown>,
    }));
  }

  /** The parts that were never recorded or have been removed, oldest first. */
  gaps(): HistoryGap[] {
    return this.#rows<GapRow>(selectGaps).map(({ since, ...gap }) =>
      since === null ? gap : { ...gap, since },
    );
  }

  /** Without the file's free pages. */
  bytes(): number {
    const pages = this.#pragma('page_count') - this.#pragma('freelist_count');
    return pages * this.#pragma('page_size');
  }

  /** When the oldest events happened and the oldest holdings ended, in the order of revisions. */
  oldest(limit: number): Moment[] {
    return this.#rows(selectOldest, limit, limit, limit);
  }

  /** Removes events and ended holdings up to this moment, and leaves a gap in their place. */
  removeThrough(end: Moment): void {
    const remove = (database: Connection): void => {
      database.prepare('DELETE FROM "Holding" WHERE "untilRevision" <= ?').run(end.revision);
      database.prepare('DELETE FROM "HistoryEvent" WHERE "revision" <= ?').run(end.revision);
      database.prepare(insertEvent).run(...eventValues(gapEvent(1, end)));
      database.exec('PRAGMA incremental_vacuum');
    };
    this.#use((database) => database.transaction(remove)(database));
  }

  #rows<Row>(sql: string, ...values: (string | number | null)[]): Row[] {
    return this.#use((database) => database.prepare(sql).all(...values) as Row[]);
  }

  #pragma(name: string): number {
    return this.#use((database) => database.pragma(name, { simple: true }) as number);
  }

  /** SQLite finds most damage only when it reads the page. */
  #use<Result>(work: (database: Connection) => Result): Result {
    try {
      return work(this.#database);
    } catch (thrown) {
      if (!isDamage(thrown)) throw thrown;
      this.#database.close();
      setAside(this.#path);
      this.#database = openHistoryFile(this.#path);
      this.#write = batchWriter(this.#database);
      this.#onReplaced(String(thrown));
      throw new SkeinError('unavailable', 'The history was damaged and is being rebuilt', {
        cause: thrown,
      });
    }
  }
}

/** The event which says that the history lacks the revisions from `from` to `end`. The holders at `end` are known. */
export function gapEvent(from: number, { revision, at }: Moment): HistoryEvent {
  const body = { from, through: revision };
  return { revision, position: 0, at, type: gapType, subject: 'history', body };
}

const gapType = 'history.gap';

/** SQLite's `user_version` of databases whose holdings were compared with the store's addresses. */
const completeVersion = 1;

/** Maximum number of holdings in an answer. */
const maxHoldings = 1_000;

const insertHolding = `
  INSERT OR IGNORE INTO "Holding" ("networkId", "sortable", "sinceRevision", "address", "network", "kind",
    "endpointId", "endpointName", "host", "request", "since")
  VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)`;
const closeHolding = `
  UPDATE "Holding" SET "until" = ?, "untilRevision" = ?
  WHERE "networkId" = ? AND "sortable" = ? AND "sinceRevision" = ?`;
const nameHoldings = `
  UPDATE "Holding" SET "endpointName" = ?
  WHERE "networkId" = ? AND "sortable" = ? AND "endpointId" = ?`;
const insertEvent = `
  INSERT OR IGNORE INTO "HistoryEvent" ("revision", "position", "at", "type", "subject", "body")
  VALUES (?, ?, ?, ?, ?, ?)`;
const selectOpen = `
  SELECT "networkId", "sortable", "sinceRevision", "kind", coalesce("endpointId", "endpointName", '') AS "holder"
  FROM "Holding" WHERE "untilRevision" IS NULL`;
const selectHoldings = `
  SELECT "address", "networkId", "network", "kind", "endpointId", "endpointName", "host", "request", "since", "sinceRevision",
    "until", "untilRevision"
  FROM "Holding" WHERE "sortable" = ? AND (? IS NULL OR "networkId" = ?) AND "sinceRevision" <= ? AND "since" <= ?
  ORDER BY "sinceRevision" DESC LIMIT ${maxHoldings}`;
const selectNetwork = `
  SELECT "networkId" FROM "Holding" WHERE "networkId" = ? OR "network" = ?
  ORDER BY "sinceRevision" DESC LIMIT 1`;
const selectEvents = `
  SELECT "revision", "position", "at", "type", "subject", "body" FROM "HistoryEvent"
  WHERE "revision" >= ? AND substr("type", 1, length(?)) = ?
  ORDER BY "revision", "position" LIMIT ?`;
/** A gap has begun after the last event before it. */
const selectGaps = `
  SELECT "body" ->> 'from' AS "fromRevision", "revision" AS "throughRevision", "at" AS "until",
    (SELECT "at" FROM "HistoryEvent" WHERE "revision" < gap."body" ->> 'from' ORDER BY "revision" DESC LIMIT 1) AS "since"
  FROM "HistoryEvent" AS gap WHERE "type" = '${gapType}' ORDER BY "revision"`;
const selectOldest = `
  SELECT * FROM (SELECT "revision", "at" FROM "HistoryEvent" WHERE "type" <> '${gapType}' ORDER BY "revision" LIMIT ?)
  UNION ALL
  SELECT * FROM (SELECT "untilRevision", "until" FROM "Holding" WHERE "untilRevision" IS NOT NULL ORDER BY "untilRevision" LIMIT ?)
  ORDER BY "revision" LIMIT ?`;
const setProgress = `
  INSERT INTO "Progress" ("id", "revision") VALUES (1, ?)
  ON CONFLICT ("id") DO UPDATE SET "revision" = max("revision", excluded."revision")`;

function batchWriter(database: Connection): (batch: HistoryBatch) => void {
  const open = database.prepare(insertHolding);
  const end = database.prepare(closeHolding);
  const name = database.prepare(nameHoldings);
  const tell = database.prepare(insertEvent);
  const progress = database.prepare(setProgress);
  return database.transaction((batch: HistoryBatch) => {
    for (const row of batch.opened) open.run(...valuesOf(row));
    for (const { until, untilRevision, networkId, sortable, sinceRevision } of batch.closed) {
      end.run(until, untilRevision, networkId, sortable, sinceRevision);
    }
    for (const row of batch.named) name.run(row.name, row.networkId, row.sortable, row.endpointId);
    for (const event of batch.events) tell.run(...eventValues(event));
    progress.run(batch.through);
    if (batch.isComplete === true) database.pragma(`user_version = ${completeVersion}`);
  });
}

function eventValues({ revision, position, at, type, subject, body }: HistoryEvent): unknown[] {
  return [revision, position, at, type, subject, JSON.stringify(body)];
}

function valuesOf(row: HistoryBatch['opened'][number]): unknown[] {
  const { networkId, sortable, sinceRevision, address, network, kind } = row;
  const place = [networkId, sortable, sinceRevision, address, network, kind];
  return [...place, row.endpointId, row.endpointName, row.host, row.request, row.since];
}
