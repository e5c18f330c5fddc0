// How tools/test.mjs runs and counts tests, checked on small test suites.

import { afterEach, describe, expect, it } from '@jest/globals';
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const root = join(import.meta.dirname, '../..');
const folders: string[] = [];

afterEach(() => {
  for (const folder of folders.splice(0)) rmSync(folder, { recursive: true, force: true });
});

const config = `
const base = { rootDir: import.meta.dirname, testEnvironment: 'node', transform: {} };
export default {
  projects: [
    { ...base, displayName: 'fast', testMatch: ['<rootDir>/libs/*.test.cjs'] },
    { ...base, displayName: 'system', testMatch: ['<rootDir>/test/**/*.test.cjs'] },
  ],
};`;

const never = `it('never holds', () => { throw new Error('no'); });`;
/** Has a skipped test, which the runner must count. */
const always = `it('holds', () => undefined); it.skip('is left out', () => undefined);`;

/** Passes once the file of that name beside it runs as well. */
const meets = (own: string, other: string) => `
const { existsSync, writeFileSync } = require('node:fs');
it('meets ${other}', async () => {
  writeFileSync(__dirname + '/${own}', '');
  while (!existsSync(__dirname + '/${other}')) await new Promise((resolve) => setTimeout(resolve, 10));
}, 20000);`;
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

interface Ran {
  readonly code: number;
  readonly lines: readonly string[];
}

/** A clone with the runner and these test files. */
function run(tests: Record<string, string>, ...args: string[]): Promise<Ran> {
  const folder = mkdtempSync(join(tmpdir(), 'skein-runner-'));
  folders.push(folder);
  for (const part of ['libs', 'test/demo', 'test/stack'])
    mkdirSync(join(folder, part), { recursive: true });
  cpSync(join(root, 'tools'), join(folder, 'tools'), { recursive: true });
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
  writeFileSync(join(folder, 'jest.config.mjs'), config);
  for (const [name, text] of Object.entries(tests))
    writeFileSync(join(folder, `${name}.test.cjs`), text);
  return new Promise((resolve) => {
    const words = [join(folder, 'tools/test.mjs'), ...args];
    const child = execFile(process.execPath, words, (_error, stdout) => {
      resolve({ code: child.exitCode ?? -1, lines: stdout.trimEnd().split('\n') });
    });
  });
}

describe('tools/test.mjs', () => {
  it('runs two files at a time unless they say otherwise, leaves out trials, and names failed and skipped tests', async () => {
    const { code, lines } = await run({
      'libs/a': always,
      'test/stack/a': meets('a', 'b'),
      'test/stack/b': meets('b', 'a'),
      'test/stack/broken': '(',
      'test/stack/long.trial': never,
      'test/stack/never': never,
      'test/demo/a': isAlone,
      'test/demo/b': isAlone,
    });
    expect([code, lines.at(-1)]).toEqual([1, '5 passed, 2 failed, 1 skipped']);
    expect(lines).toContain('not run here: is left out');
    expect(lines.join('\n')).toContain(
      'failed: test/stack/never.test.cjs: never holds\n    Error: no\n',
    );
  });

  it('runs a trial that is selected, and does not list the tests that -t leaves out', async () => {
    const tests = { 'test/stack/long.trial': always, 'test/stack/never': never };
    const { code, lines } = await run(tests, 'trial', '-t', 'holds');
    expect([code, lines.at(-1)]).toEqual([0, '1 passed, 0 failed, 1 skipped']);
    expect(lines.join()).not.toContain('not run here');
  });

  it('fails for a skipped test if it is told to', async () => {
    const { code, lines } = await run({ 'libs/a': always }, '--fail-on-skip');
    expect([code, lines.at(-2)]).toEqual([1, 'failed: no test may be skipped here']);
  });

  it('starts no further phase after an interruption', async () => {
    const interrupted = `it('waits', (done) => void process.kill(process.pid, 'SIGINT'));`;
    const { code, lines } = await run({ 'libs/a': interrupted, 'test/stack/never': never });
    expect([code, lines]).toEqual([130, ['']]);
  });
});
