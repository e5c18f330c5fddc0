// Keeps the history's schema, migrations and generated client in step. Run it as `npm run prisma -- COMMAND`:
//   migrate NAME  writes a migration for the changes of prisma/schema.prisma, then generates
//   generate      writes the client, and the migrations as a module that the bundles contain
//   check         fails if schema, migrations and generated files disagree; changes nothing
// `prisma migrate` would download a native schema engine. The WebAssembly build of the same engine is an npm package.
import { execFileSync, spawnSync } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { DatabaseSync } from '@photostructure/sqlite';
import { bindMigrationAwareSqlAdapterFactory } from '@prisma/driver-adapter-utils';
import { SchemaEngine } from '@prisma/schema-engine-wasm';
import { build } from 'esbuild';

const root = join(import.meta.dirname, '..');
const schema = 'prisma/schema.prisma';
const generated = 'apps/registry/src/history/generated';

function readMigrations() {
  return readdirSync('prisma/migrations', { withFileTypes: true })
    .flatMap((entry) => (entry.isDirectory() ? [entry.name] : []))
    .sort()
    .map((name) => ({
      name,
      sql: readFileSync(`prisma/migrations/${name}/migration.sql`, 'utf8'),
    }));
}

/** The registry's own driver adapter. */
async function importAdapter() {
  const entryPoints = [join(root, 'apps/registry/src/history/sqlite-adapter.ts')];
  const { outputFiles } = await build({ entryPoints, bundle: true, format: 'esm', write: false });
  return import(`data:text/javascript,${encodeURIComponent(outputFiles[0].text)}`);
}

/** The SQL that turns the tables of the migrations into those of the schema, or null if they are the same. */
async function missingSql() {
  // The schema engine writes some strings in double quotes.
  const database = new DatabaseSync(':memory:', { enableDoubleQuotedStringLiterals: true });
  for (const { sql } of readMigrations()) database.exec(sql);
  const { sqliteAdapter } = await importAdapter();
  const adapter = bindMigrationAwareSqlAdapterFactory({
    ...sqliteAdapter(database),
    connectToShadowDb: sqliteAdapter(new DatabaseSync(':memory:')).connect,
  });
  const content = readFileSync(schema, 'utf8');
  const engine = await SchemaEngine.new({ datamodels: [[schema, content]] }, () => {}, adapter);
  const files = [{ path: schema, content }];
  const { exitCode, stdout } = await engine.diff({
    from: { tag: 'schemaDatasource', files, configDir: 'prisma' },
    to: { tag: 'schemaDatamodel', files },
    script: true,
    exitCode: true,
    filters: { externalTables: [], externalEnums: [] },
  });
  return exitCode === 0 ? null : `${stdout.trim()}\n`;
}

/** `folder` contains the schema, and gets the generated files. */
function generate(folder = '.') {
  // The CLI would download the schema engine, although `generate` does not run it, and would ask for updates.
  const env = { ...process.env, PRISMA_SCHEMA_ENGINE_BINARY: '/bin/true', CHECKPOINT_DISABLE: '1' };
  execFileSync(join(root, 'node_modules/.bin/prisma'), ['generate'], {
    cwd: folder,
    env,
    stdio: 'pipe',
  });
  const header =
    '// Generated from prisma/migrations by `npm run prisma -- generate`. Do not edit.';
  const list = JSON.stringify(readMigrations(), null, 2);
  writeFileSync(
    join(folder, generated, 'migrations.ts'),
    `${header}\n\nexport const migrations = ${list};\n`,
  );
}

async function migrate(name = '') {
  if (!/^\w+$/.test(name)) throw new Error('name the migration with letters, digits and _');
  const sql = await missingSql();
  if (sql !== null) {
    // Names decide the order, so a new one follows the last even if this clock is behind.
    const now = Number(new Date().toISOString().replace(/\D/g, '').slice(0, 14));
    const number = Math.max(now, parseInt(readMigrations().at(-1).name, 10) + 1);
    const folder = `prisma/migrations/${number}_${name}`;
    mkdirSync(folder);
    writeFileSync(`${folder}/migration.sql`, sql);
    console.log(`${folder}/migration.sql:\n${sql}`);
  } else console.log('The tables have not changed, so no migration is needed.');
  generate();
}

async function check() {
  const sql = await missingSql();
  if (sql !== null)
    throw new Error(`no migration has these changes: run npm run prisma -- migrate NAME\n${sql}`);
  const folder = mkdtempSync(join(tmpdir(), 'skein-prisma-'));
  try {
    cpSync(schema, join(folder, schema));
    generate(folder);
    if (spawnSync('diff', ['-r', generated, join(folder, generated)]).status !== 0) {
      throw new Error(`${generated} is out of date: run npm run prisma -- generate`);
    }
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

const [command, name] = process.argv.slice(2);
try {
  if (command === 'migrate') await migrate(name);
  else if (command === 'generate') generate();
  else if (command === 'check') await check();
  else throw new Error('usage: npm run prisma -- migrate NAME | generate | check');
} catch (error) {
  console.error(`error: ${error.message}`);
  process.exitCode = 1;
}
