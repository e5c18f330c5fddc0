// How tools/test.mjs runs and counts tests, checked on small test suites.

import { afterEach, describe, expect, it } from '@jest/globals';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';

const root = join(import.meta.dirname, '../..');
const folders: string[] = [];

afterEach(() => {
  for (const folder of folders.splice(0)) rmSync(folder, { recursive: true, force: true });
});

const config = `
const base = { rootDir: import.meta.dirname, testEnvironment: './test/support/environment.mjs', transform: {} };
export default {
  projects: [
    { ...base, displayName: 'fast', testMatch: ['<rootDir>/libs/**/*.test.cjs'] },
    { ...base, displayName: 'system', testMatch: ['<rootDir>/test/**/*.test.cjs'] },
  ],
};`;

const never = `it('never holds', () => { throw new Error('no'); });`;
/** Has a skipped test, which the runner must count. */
const always = `it('holds', () => undefined); it.skip('is left out', () => undefined);`;

/** Passes once the file of that name runs as well. */
const meets = (own: string, other: string) => `
const { existsSync, writeFileSync } = require('node:fs');
it('meets ${other}', async () => {
  writeFileSync(__dirname + '/../${own}', '');
  while (!existsSync(__dirname + '/../${other}')) await new Promise((resolve) => setTimeout(resolve, 10));
}, 300000);`;
/** Passes if nothing beside it runs. */
const isAlone = `// Runs alone: it is the test.
const { existsSync, rmSync, writeFileSync } = require('node:fs');
const mark = __dirname + '/running';
it('is alone', async () => {
  expect(existsSync(mark)).toBe(false);
  writeFileSync(mark, '');
  await new Promise((resolve) => setTimeout(resolve, 300));
  rmSync(mark);
});`;

/** Runs the runner in a clone with these test files. */
async function run(tests: Record<string, string>, args: string[], minimalSystem = '') {
  const folder = mkdtempSync(join(tmpdir(), 'skein-runner-'));
  folders.push(folder);
  for (const part of ['libs/one', 'test/demo', 'test/other', 'test/stack'])
    mkdirSync(join(folder, part), { recursive: true });
  for (const part of ['tools', 'test/support'])
    cpSync(join(root, part), join(folder, part), { recursive: true });
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
  writeFileSync(join(folder, 'jest.config.mjs'), config);
  for (const [name, source] of Object.entries(tests))
    writeFileSync(join(folder, `${name}.test.cjs`), source);
  const env = { ...process.env, SKEIN_MINIMAL_SYSTEM: minimalSystem };
  const child = spawn(process.execPath, [join(folder, 'tools/test.mjs'), ...args], { env });
  // The error output ends only when Jest and the programs of its tests have ended too.
  const [stdout] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'exit')]);
  return { folder, code: child.exitCode, lines: stdout.trimEnd().split('\n') };
}

describe('tools/test.mjs', () => {
  it('runs two files at a time unless they say otherwise, leaves out trials, and names failed and skipped tests', async () => {
    const tests = {
      'libs/one/a': `${always} it('changes a variable', () => void (process.env.CHANGED = '1'));`,
      'libs/one/broken': '(',
      'libs/one/last': `it('is not disturbed', () => expect(process.env.CHANGED).toBeUndefined());`,
      'test/stack/a': meets('a', 'b'),
      'test/other/b': meets('b', 'a'),
      'test/demo/broken': '(',
      'test/stack/long.trial': never,
      'test/stack/never': never,
      'test/demo/a': isAlone,
      'test/demo/b': isAlone,
    };
    const { code, lines, folder } = await run(tests, ['--all']);
    expect([code, lines.at(-1)]).toEqual([1, '7 passed, 3 failed, 1 skipped']);
    expect(lines).toContain('not run here: is left out');
    expect(lines).toContain('failed: libs/one/broken.test.cjs: loads');
    const printed = lines.join('\n');
    expect(printed).toContain('failed: test/stack/never.test.cjs: never holds\n    Error: no\n');
    const [times = ''] = /\.skein\/test-times\/.*/.exec(printed) ?? [];
    expect(readFileSync(join(folder, times), 'utf8').match(/\d s .*\.test\.cjs/g)).toHaveLength(9);
  });

  it('hides programs that a minimal system lacks from the quick run, unless a test asks for them', async () => {
    const system = mkdtempSync(join(tmpdir(), 'skein-minimal-'));
    folders.push(system);
    for (const place of ['usr/bin', 'usr/sbin'])
      mkdirSync(join(system, place), { recursive: true });
    writeFileSync(join(system, 'usr/bin/sh'), '');
    const promise = '// Checks the promise P1.';
    const works = (command: string): string =>
      `require('node:child_process').spawnSync('sh', ['-c', '${command}']).status === 0`;
    const needs = (command: string): string =>
      `it('runs', () => expect(${works(command)}).toBe(true));`;
    const tests = {
      'libs/one/unasked': needs('git --version'),
      'test/stack/unasked': `${promise}\n${needs('git --version')}`,
      'test/stack/asking': `${promise}\n(${works('git --version')} ? it : it.skip)('asks', () => undefined);`,
      'test/stack/provided': `${promise}\n${needs('node --version')}`,
      'test/stack/slow': needs('git --version'),
    };
    const { lines } = await run(tests, ['--all'], system);
    expect(lines.filter((line) => /^failed|passed/.test(line))).toEqual([
      'failed: test/stack/unasked.test.cjs: runs',
      'failed: libs/one/unasked.test.cjs: runs',
      '3 passed, 2 failed, 0 skipped',
    ]);
  });

  it('runs only the system tests of promises by default, and fails for a skipped test if it is told to', async () => {
    const tests = { 'test/stack/a': `// Checks the promise P1.\n${always}`, 'test/stack/b': never };
    const { code, lines } = await run(tests, ['--fail-on-skip']);
    expect([code, ...lines.slice(-3)]).toEqual([
      1,
      'failed: no test may be skipped here',
      expect.stringContaining('./skein test --all'),
      '1 passed, 0 failed, 1 skipped',
    ]);
  });

  it('runs a trial that is selected, and does not list the tests that -t leaves out', async () => {
    const tests = { 'test/stack/long.trial': always, 'test/stack/never': never };
    const { code, lines } = await run(tests, ['trial', '-t', 'holds']);
    expect([code, lines.at(-1)]).toEqual([0, '1 passed, 0 failed, 1 skipped']);
    expect(lines.join()).not.toContain('not run here');
  });

  it('ends Jest and the programs of its tests at a SIGTERM, and starts no further part', async () => {
    const terminates = `it('waits', (done) => {
      require('node:child_process').spawn('sleep', ['1000'], { stdio: 'inherit' });
      process.kill(process.ppid, 'SIGTERM');
    }, 1e6);`;
    const { code, lines } = await run({ 'test/stack/a': terminates, 'test/demo/b': isAlone }, [
      '--all',
    ]);
    expect([code, lines]).toEqual([143, ['']]);
  });
});

it('each promise has a test in the quick run', () => {
  const promises = readFileSync(join(root, 'ARCHITECTURE.md'), 'utf8').match(/(?<=^\| )P\d+/gm);
  const marks = readdirSync(join(root, 'test'), { recursive: true, encoding: 'utf8' })
    .filter((path) => /(?<!\.trial)\.test\.ts$/.test(path))
    .flatMap(
      (path) =>
        readFileSync(join(root, 'test', path), 'utf8').match(/^\/\/ Checks the promises? .*/m) ??
        [],
    );
  expect(new Set(marks.join().match(/P\d+/g))).toEqual(new Set(promises));
});
