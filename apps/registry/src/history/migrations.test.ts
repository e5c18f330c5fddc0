// The history's migrations on a database in memory.

import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { openDatabase, type Connection } from '@skein/machine';
import { migrations } from './generated/migrations';
import { migrate } from './migrations';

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

const applied = (): unknown[] =>
  database.prepare('SELECT migration_name FROM _prisma_migrations').pluck().all();

describe('migrations of the history', () => {
  it('create the tables, with the checksums that existing databases have', () => {
    migrate(database);
    expect(applied().slice(0, 3)).toEqual([
      '20261122000000_init',
      '20261130000000_holdings_by_address',
      '20261226000000_holdings_by_end',
    ]);
    expect(tables()).toEqual(expect.arrayContaining(['HistoryEvent', 'Holding', 'Progress']));
    const checksums = database.prepare(
      'SELECT checksum FROM _prisma_migrations ORDER BY migration_name',
    );
    expect(checksums.pluck().all().slice(0, 3)).toEqual([
      'a4c3a0ad36d1d19ad816d0c331d2dfe0bdf1e4f3c4a573d20c82acaed3762abd',
      '40e9651e3e8d1ca94d44ca386673f14bec683735744b23bed75a3e69a7db8d67',
      '05d743787be3969c60c884e875c4947e98f127fd68bf406ff6595300da5466e2',
    ]);
  });

  it('are applied once', () => {
    migrate(database);
    migrate(database);
    expect(applied()).toHaveLength(migrations.length);
  });

  it('are applied when a later release adds them, and do not keep an earlier one from opening the file', () => {
    migrate(database);
    const more = { name: '20270101000000_more', sql: 'CREATE TABLE "More" ("id" INTEGER);' };
    migrate(database, [...migrations, more]);
    migrate(database);
    expect(applied()).toContain(more.name);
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
