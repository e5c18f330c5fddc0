// The writer, the journal and the agent's files on a small disk that really becomes full.

import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { build } from 'esbuild';
import { describeWherePossible } from '../support/where-possible';
import { whyNoMounts } from './mounts';

const root = new URL('../..', import.meta.url).pathname;
let folder: string;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'skein-files-'));
  mkdirSync(join(folder, 'disk'));
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
  await build({
    absWorkingDir: root,
    entryPoints: ['test/disk/file-writer.ts'],
    outfile: join(folder, 'writer.mjs'),
    bundle: true,
    format: 'esm',
    platform: 'node',
    packages: 'external',
    tsconfig: join(root, 'tsconfig.json'),
    logLevel: 'error',
  });
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

function run(scenario: string): unknown {
  const program = [process.execPath, join(folder, 'writer.mjs'), join(folder, 'disk'), scenario];
  const args = ['-m', '--propagation', 'private', ...program];
  return JSON.parse(execFileSync('unshare', args, { encoding: 'utf8', timeout: 60_000 }));
}

describeWherePossible(whyNoMounts(), 'writing files', () => {
  it('syncs a file before the rename and its folder afterwards, but never a ledger', () => {
    expect(run('calls')).toEqual({
      file: ['fchown', 'fchmod', 'fsync', 'rename', 'fsync folder'],
      ledger: ['rename'],
      discard: ['fsync folder'],
    });
  });

  it('keeps the old file on a full disk, and leaves no other', () => {
    expect(run('file')).toEqual({ error: 'ENOSPC', text: 'old', names: ['file'] });
  });

  it('appends nothing to a line that a full disk has cut off', () => {
    expect(run('journal')).toEqual({ whenFull: false, afterwards: false, text: 'old\n' });
  });

  it('keeps the saved state of an agent that starts on a full disk, and saves it later', () => {
    expect(run('start')).toEqual([
      { isSaved: false, text: 'old\n', faults: 1 },
      { isSaved: true, text: 'newest\n', faults: 0 },
    ]);
  });

  it('gives an agent that restarts on a full disk the changes that it could not save', () => {
    expect(run('restart')).toEqual({ whenFull: 'new\nchange\n', afterwards: null });
  });

  it('discards the saved state on a full disk only when asked, and writes it again', () => {
    expect(run('discard')).toEqual([
      { isSaved: false, text: 'old\n', faults: 1 },
      { isSaved: false, faults: 1 },
      { isSaved: true, text: 'new\n', faults: 0 },
    ]);
  });

  it('reports a state that it cannot discard, and does not delete a newer one', () => {
    expect(run('readOnly')).toEqual([
      { isSaved: false, text: 'old\n', faults: 1 },
      { isSaved: true, text: 'new\n', faults: 0 },
    ]);
  });

  it('deletes a ledger on a full disk only if it is outdated', () => {
    expect(run('ledger')).toEqual({ keepsCurrent: true, keepsOutdated: false });
  });

  it('keeps the state of the Docker plugin on a full disk, and refuses changes', () => {
    expect(run('plugin')).toEqual({
      error: 'ENOSPC',
      found: ['saved'],
      names: ['docker-door.json'],
    });
  });
});
