// The history's migrations on a database in memory.

import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { openDatabase, type Connection } from '@skein/machine';
import { migrate, migrations } from './migrations';

let database: Connection;
beforeEach(() => {
  database = openDatabase(':memory:');
});
afterEach(() => database.close());

const tables = (): unknown[] =>
  database
    .prepare(`SELECT name FROM sqlite_master WHERE type = 'table' ORDER BY name`)
    .pluck()
    .all();

describe('migrations of the history', () => {
  it('create the tables, with the checksums that databases of 0.1.0 have', () => {
    expect(migrate(database)).toEqual([
      '20261122000000_init',
      '20261130000000_holdings_by_address',
      '20261226000000_holdings_by_end',
    ]);
    expect(tables()).toEqual(['HistoryEvent', 'Holding', 'Progress', '_prisma_migrations']);
    const checksums = database.prepare(
      'SELECT checksum FROM _prisma_migrations ORDER BY migration_name',
    );
    expect(checksums.pluck().all().slice(0, 2)).toEqual([
      'a4c3a0ad36d1d19ad816d0c331d2dfe0bdf1e4f3c4a573d20c82acaed3762abd',
      '40e9651e3e8d1ca94d44ca386673f14bec683735744b23bed75a3e69a7db8d67',
    ]);
  });

  it('are applied once', () => {
    migrate(database);
    expect(migrate(database)).toEqual([]);
  });

  it('are applied when a later release adds them', () => {
    migrate(database);
    const more = { name: '20270101000000_more', sql: 'CREATE TABLE "More" ("id" INTEGER);' };
    expect(migrate(database, [...migrations, more])).toEqual(['20270101000000_more']);
    expect(tables()).toContain('More');
  });

  it('are refused if one was changed after it was applied', () => {
    migrate(database);
    const changed = migrations.map(({ name, sql }) => ({ name, sql: `${sql}-- changed\n` }));
    expect(() => migrate(database, changed)).toThrow(/was changed after/);
  });

  it('are rolled back if one fails', () => {
    const sql = 'CREATE TABLE "Half" ("id" INTEGER); SELECT no_such_function();';
    const broken = { name: '20270101000000_broken', sql };
    expect(() => migrate(database, [...migrations, broken])).toThrow();
    expect(tables()).not.toContain('Half');
    expect(tables()).toContain('Holding');
  });
});
