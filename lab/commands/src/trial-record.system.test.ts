// The record of trials, in a real clone.

import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { cleanCommit, remember, resultsOn, resultsTable, type TrialResult } from './trial-record';

let folder: string;
let home: string;
const passed: TrialResult = { name: 'a', command: 'a', result: 'passed', seconds: 3, detail: '' };

function commit(): string | undefined {
  const author = ['-c', 'user.name=Test', '-c', 'user.email=test@example.org'];
  execFileSync('git', ['add', '.'], { cwd: home });
  execFileSync('git', [...author, 'commit', '--quiet', '--message', 'Change'], { cwd: home });
  return cleanCommit(home);
}

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'skein-trials-'));
  home = join(folder, 'clone');
  process.env['XDG_CACHE_HOME'] = join(folder, 'cache');
  execFileSync('git', ['init', '--quiet', home]);
  writeFileSync(join(home, 'README'), '');
});
afterEach(() => rmSync(folder, { recursive: true }));

it('keeps the latest result of each trial, and only for its commit', () => {
  const first = commit();
  remember(home, first, { ...passed, result: 'failed' });
  remember(home, first, { ...passed, name: 'b' });
  remember(home, first, passed);
  expect(resultsOn(first)).toEqual([{ ...passed, name: 'b' }, passed]);
  writeFileSync(join(home, 'code'), '');
  expect(resultsOn(commit())).toEqual([]);
});

it('gives the results to a fresh clone of the same commit', () => {
  remember(home, commit(), passed);
  const fresh = join(folder, 'fresh');
  execFileSync('git', ['clone', '--quiet', home, fresh]);
  rmSync(home, { recursive: true });
  expect(resultsOn(cleanCommit(fresh))).toEqual([passed]);
});

it('forgets a trial during which the clone has changed', () => {
  const first = commit();
  writeFileSync(join(home, 'code'), '');
  remember(home, first, passed);
  expect([cleanCommit(home), resultsOn(first)]).toEqual([undefined, []]);
});

it('lists a trial without a result as not run', () => {
  expect(resultsTable([passed, { name: 'b', command: 'verify b' }], [passed])).toContain(
    '| a | `./skein a` | passed | 3 s |\n| b | `./skein verify b` | not run |  |\n',
  );
});
