// Applies the migrations of prisma/migrations, since an installation has no Prisma CLI. They are
// recorded with their checksums in Prisma's table.

import { createHash, randomUUID } from 'node:crypto';
import type { Connection } from '@skein/machine';
import { migrations } from './generated/migrations';

const createTable = `CREATE TABLE IF NOT EXISTS "_prisma_migrations" (
  "id" TEXT PRIMARY KEY NOT NULL,
  "checksum" TEXT NOT NULL,
  "finished_at" DATETIME,
  "migration_name" TEXT NOT NULL,
  "logs" TEXT,
  "rolled_back_at" DATETIME,
  "started_at" DATETIME NOT NULL DEFAULT current_timestamp,
  "applied_steps_count" INTEGER UNSIGNED NOT NULL DEFAULT 0
)`;
const selectApplied = `
  SELECT checksum, finished_at FROM _prisma_migrations WHERE migration_name = ? AND rolled_back_at IS NULL`;
const insertApplied = `
  INSERT INTO _prisma_migrations (id, checksum, migration_name, started_at, finished_at, applied_steps_count) VALUES (?, ?, ?, ?, ?, 1)`;

/** Applies each missing migration in a transaction. Throws if one has changed since it was applied. */
export function migrate(database: Connection, wanted = migrations): void {
  database.exec(createTable);
  for (const { name, sql } of wanted) {
    const checksum = createHash('sha256').update(sql).digest('hex');
    const applied = database.prepare(selectApplied).get(name);
    if (applied === undefined) {
      database.transaction(() => {
        const startedAt = Date.now();
        database.exec(sql);
        database.prepare(insertApplied).run(randomUUID(), checksum, name, startedAt, Date.now());
      })();
    } else if (applied.finished_at === null) {
      throw new Error(`migration ${name} is only partly applied`);
    } else if (applied.checksum !== checksum) {
      throw new Error(`migration ${name} was changed after it was applied`);
    }
  }
}
