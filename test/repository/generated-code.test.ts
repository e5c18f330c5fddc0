// Generated code is committed, so that set-up needs no generator. It must be what the generators write now.

import { spawnSync } from 'node:child_process';
import { appendFileSync, cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { itWherePossible, lackingProgram } from '../support/where-possible';

const root = new URL('../..', import.meta.url).pathname;
const succeeded = { status: 0, stderr: '' };
const lackingCompiler = lackingProgram('clang-14', 'clang-14 llvm-14 libbpf-dev');
let folder: string;

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'skein-generated-'));
});
afterEach(() => rmSync(folder, { recursive: true, force: true }));

function run(cwd: string, program: string, ...args: string[]) {
  const { status, stdout, stderr } = spawnSync(program, args, { cwd, encoding: 'utf8' });
  return { status, stdout, stderr };
}

it("etcd's protocol is current", () => {
  const generated = 'libs/store/etcd-protocol/src/generated';
  expect(run(root, 'npm', 'run', 'protocol', '--', '--output', folder).status).toBe(0);
  expect(run(root, 'diff', '-rq', generated, join(folder, generated)).stdout).toBe('');
});

itWherePossible(lackingCompiler)('the compiled programs of the fast path are current', () => {
  const compiled = join(folder, 'compiled.ts');
  const committed = 'libs/host/netlink/src/fast-path/generated/compiled-cache.ts';
  expect(run(root, process.execPath, 'tools/fast-path.mjs', compiled)).toMatchObject(succeeded);
  expect(run(root, 'diff', '-q', committed, compiled)).toMatchObject({ status: 0, stdout: '' });
});

describe("the history's schema, migrations and client", () => {
  const flags = ['--no-warnings'];
  const prisma = (cwd: string, ...args: string[]) =>
    run(cwd, process.execPath, ...flags, join(root, 'tools/prisma.mjs'), ...args);

  it('agree', () => {
    expect(prisma(root, 'check')).toMatchObject(succeeded);
  });

  it('disagree after a change of one, until the others have followed', () => {
    for (const path of ['prisma', 'apps/registry/src/history/generated']) {
      cpSync(join(root, path), join(folder, path), { recursive: true });
    }
    const schema = join(folder, 'prisma/schema.prisma');
    const index = 'model Holding {\n  @@index([request])';
    writeFileSync(schema, readFileSync(schema, 'utf8').replace('model Holding {', index));
    const sql = expect.stringContaining('CREATE INDEX "Holding_request_idx"');
    expect(prisma(folder, 'check')).toMatchObject({ status: 1, stderr: sql });
    expect(prisma(folder, 'migrate', 'by_request')).toMatchObject({ status: 0, stdout: sql });
    expect(prisma(folder, 'check')).toMatchObject(succeeded);
    appendFileSync(join(folder, 'prisma/migrations/20261122000000_init/migration.sql'), '-- more');
    expect(prisma(folder, 'check').stderr).toContain('is out of date');
  });
});
