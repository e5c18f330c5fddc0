// The record of trials, in a real clone.

import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { contentOf, remember, resultOf, resultsTable, type TrialResult } from './trial-record';

let home: string;
const booted = { name: 'booted', command: 'verify application' };
const tests = { name: 'tests', command: 'test test/stack' };
const passed: TrialResult = { ...booted, result: 'passed', seconds: 3, detail: '' };
const build = (commit: string): string =>
  `require("./a-${commit}.js");x={"version":"1-${commit}","commit":"${commit}","committedAt":1}`;

function commit(files: Record<string, string>): void {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(home, path)), { recursive: true });
    writeFileSync(join(home, path), text);
  }
  const author = '-c user.name=Test -c user.email=test@example.org';
  execFileSync('sh', ['-c', `git add .; git ${author} commit -qm x --allow-empty`], { cwd: home });
}
const remembered = (): string[] =>
  [booted, tests].filter((trial) => resultOf(trial, contentOf(home))).map(({ name }) => name);

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'skein-trials-'));
  process.env['XDG_CACHE_HOME'] = join(home, 'cache');
  execFileSync('git', ['init', '--quiet', home]);
  commit({ '.gitignore': 'cache\ndist', 'a.md': '```\nup\n```', 'dist/a.js': build('11111111') });
});
afterEach(() => rmSync(home, { recursive: true }));

it.each([
  ['a sentence', { 'a.md': 'New.\n```\nup\n```', 'dist/a.js': build('22222222') }, [booted, tests]],
  ['a source that no bundle has', { 'libs/a.ts': '// New.' }, [booted]],
  ['a bundle', { 'dist/a.js': `${build('11111111')};y=1` }, []],
  ['a command of the manual', { 'a.md': '```\ndown\n```' }, []],
  ['a script of the lab', { 'lab/hosts.sh': 'true' }, []],
])('after a change of %s, keeps only the results that still hold', (_, files, kept) => {
  for (const trial of [booted, tests]) remember(home, trial, contentOf(home), passed);
  commit(files);
  expect(remembered()).toEqual(kept.map(({ name }) => name));
});

it('forgets a trial during which the clone has changed', () => {
  const content = contentOf(home);
  commit({ 'lab/hosts.sh': 'true' });
  remember(home, booted, content, passed);
  expect([resultOf(booted, content), remembered()]).toEqual([undefined, []]);
});

it('lists a trial without a result as not run', () => {
  expect(resultsTable([booted, tests], [passed])).toContain(
    'application` | passed | 3 s |\n| tests | `./skein test test/stack` | not run |  |\n',
  );
});
