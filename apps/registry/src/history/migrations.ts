// The tables of the history and their migrations. Each database records the applied migrations with their checksums, in the same table and
// format that Prisma used in 0.1.0, so that this release can still open the database after a downgrade. Therefore a released migration is
// never edited. To change the tables, add a migration.

import { createHash, randomUUID } from 'node:crypto';
import type { Connection } from '@skein/machine';

export interface Migration {
  readonly name: string;
  readonly sql: string;
}

export const migrations: readonly Migration[] = [
  {
    name: '20261122000000_init',
    sql: `-- CreateTable
CREATE TABLE "Holding" (
    "networkId" TEXT NOT NULL,
    "sortable" TEXT NOT NULL,
    "sinceRevision" INTEGER NOT NULL,
    "address" TEXT NOT NULL,
    "network" TEXT NOT NULL,
    "kind" TEXT NOT NULL,
    "endpointId" TEXT,
    "endpointName" TEXT,
    "host" TEXT,
    "request" TEXT NOT NULL,
    "since" BIGINT NOT NULL,
    "until" BIGINT,
    "untilRevision" INTEGER,

    PRIMARY KEY ("networkId", "sortable", "sinceRevision")
);

-- CreateTable
CREATE TABLE "HistoryEvent" (
    "revision" INTEGER NOT NULL,
    "position" INTEGER NOT NULL,
    "at" BIGINT NOT NULL,
    "type" TEXT NOT NULL,
    "subject" TEXT NOT NULL,
    "body" TEXT NOT NULL,

    PRIMARY KEY ("revision", "position")
);

-- CreateTable
CREATE TABLE "Progress" (
    "id" INTEGER NOT NULL PRIMARY KEY,
    "revision" INTEGER NOT NULL
);

-- CreateIndex
CREATE INDEX "Holding_sortable_sinceRevision_idx" ON "Holding"("sortable", "sinceRevision");

-- CreateIndex
CREATE INDEX "Holding_endpointId_idx" ON "Holding"("endpointId");

-- CreateIndex
CREATE INDEX "HistoryEvent_type_revision_idx" ON "HistoryEvent"("type", "revision");
`,
  },
  {
    name: '20261130000000_holdings_by_address',
    sql: `-- Endpoints get their names by the addresses that they hold.
DROP INDEX "Holding_endpointId_idx";
`,
  },
  {
    name: '20261226000000_holdings_by_end',
    sql: `-- The holdings that ended first are removed first.
CREATE INDEX "Holding_untilRevision_idx" ON "Holding"("untilRevision") WHERE "untilRevision" IS NOT NULL;
`,
  },
];

interface AppliedMigration {
  readonly migration_name: string;
  readonly checksum: string;
  readonly finished_at: number | null;
}

const migrationsTable = `CREATE TABLE IF NOT EXISTS "_prisma_migrations" (
  "id" TEXT PRIMARY KEY NOT NULL,
  "checksum" TEXT NOT NULL,
  "finished_at" DATETIME,
  "migration_name" TEXT NOT NULL,
  "logs" TEXT,
  "rolled_back_at" DATETIME,
  "started_at" DATETIME NOT NULL DEFAULT current_timestamp,
  "applied_steps_count" INTEGER UNSIGNED NOT NULL DEFAULT 0
)`;

/**
 * Returns the names of the migrations that it applied. Each is applied in a transaction. Throws if one has changed since it was applied.
 */
export function migrate(database: Connection, wanted = migrations): string[] {
  database.exec(migrationsTable);
  const applied = readApplied(database);
  return wanted
    .filter((migration) => applyOne(database, migration, applied.get(migration.name)))
    .map(({ name }) => name);
}

function readApplied(database: Connection): Map<string, AppliedMigration> {
  const rows = database
    .prepare(
      `SELECT "migration_name", "checksum", "finished_at" FROM "_prisma_migrations"
       WHERE "rolled_back_at" IS NULL`,
    )
    .all() as AppliedMigration[];
  return new Map(rows.map((row) => [row.migration_name, row]));
}

function applyOne(
  database: Connection,
  { name, sql }: Migration,
  known: AppliedMigration | undefined,
): boolean {
  const checksum = createHash('sha256').update(sql).digest('hex');
  if (known !== undefined) {
    if (known.finished_at === null) throw new Error(`migration ${name} is only partly applied`);
    if (known.checksum !== checksum)
      throw new Error(`migration ${name} was changed after it was applied`);
    return false;
  }
  const insert = database.prepare(
    `INSERT INTO "_prisma_migrations"
       ("id", "checksum", "migration_name", "started_at", "finished_at", "applied_steps_count")
     VALUES (?, ?, ?, ?, ?, 1)`,
  );
  database.transaction(() => {
    const startedAt = Date.now();
    database.exec(sql);
    insert.run(randomUUID(), checksum, name, startedAt, Date.now());
  })();
  return true;
}
