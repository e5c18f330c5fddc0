// Prisma's driver adapter for an open SQLite database. Prisma's own adapter needs a package that is compiled at install (ADR 3).
// There is one connection and no lock, so the caller must not overlap a transaction with other queries.

import {
  ColumnTypeEnum,
  type SqlDriverAdapterFactory,
  type SqlQuery,
  type SqlQueryable,
  type SqlResultSet,
} from '@prisma/driver-adapter-utils';
import type { Connection } from '@skein/machine';

const info = { provider: 'sqlite', adapterName: '@photostructure/sqlite' } as const;

export function sqliteAdapter(database: Connection): SqlDriverAdapterFactory {
  const queryable: SqlQueryable = {
    ...info,
    executeRaw: (query) => execute(database, query).catch(rethrow),
    queryRaw: (query) => select(database, query).catch(rethrow),
  };
  const executeScript = async (sql: string): Promise<void> => database.exec(sql);
  // After some errors, such as a full disk, SQLite has rolled back by itself.
  const rollback = async (): Promise<void> => {
    if (database.isTransaction) database.exec('ROLLBACK');
  };
  const commit = (): Promise<void> => executeScript('COMMIT').catch(rethrow).finally(rollback);
  const startTransaction = async () => {
    database.exec('BEGIN');
    // With this option, Prisma leaves COMMIT and ROLLBACK to the adapter.
    return { ...queryable, options: { usePhantomQuery: true }, commit, rollback };
  };
  const dispose = async (): Promise<void> => undefined;
  return {
    ...info,
    connect: async () => ({ ...queryable, executeScript, startTransaction, dispose }),
  };
}

async function execute(database: Connection, query: SqlQuery): Promise<number> {
  return Number(database.prepare(query.sql).run(...valuesOf(query)).changes);
}

async function select(database: Connection, query: SqlQuery): Promise<SqlResultSet> {
  const statement = database.prepare(query.sql);
  statement.setReturnArrays(true);
  const rows = statement.all(...valuesOf(query)) as unknown[][];
  const columnNames = statement.columns().map(({ name }) => name);
  // Only raw queries need these types. The others take them from the schema.
  const isNumber = (column: number): boolean => rows.some((row) => typeof row[column] === 'number');
  const { UnknownNumber, Text } = ColumnTypeEnum;
  const columnTypes = columnNames.map((_, column) => (isNumber(column) ? UnknownNumber : Text));
  return { columnNames, columnTypes, rows };
}

/** Prisma replaces an error that has a `code`, and SQLite's result code would be lost. */
function rethrow(cause: Error): never {
  throw new Error(cause.message, { cause });
}

/** SQLite has no type for dates and booleans. Prisma passes some numbers as text, which a column of numbers converts. */
function valuesOf({ args }: SqlQuery): unknown[] {
  return args.map((value) => {
    if (value instanceof Date) return value.toISOString();
    return typeof value === 'boolean' ? Number(value) : value;
  });
}
