// How tools/test.mjs runs, repeats and counts tests, checked on small test suites.

import { afterEach, describe, expect, it } from '@jest/globals';
import { execFile } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const root = join(import.meta.dirname, '../..');
const limitMs = 60_000;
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

/** Fails on its first run only, and records each run. */
const once = (name: string) => `
const { appendFileSync, readFileSync } = require('node:fs');
it('${name}', () => {
  appendFileSync(__filename + '.ran', 'x');
  if (readFileSync(__filename + '.ran', 'utf8') === 'x') throw new Error('too late');
});`;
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
const isAlone = `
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
  /** How often the file that records its runs was run. */
  times(file: string): number;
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
  const { CI: _, ...env } = process.env;
  return new Promise((resolve) => {
    const words = [join(folder, 'tools/test.mjs'), ...args];
    const child = execFile(process.execPath, words, { env }, (_error, stdout) => {
      const times = (file: string): number =>
        readFileSync(join(folder, `${file}.test.cjs.ran`), 'utf8').length;
      resolve({ code: child.exitCode ?? -1, lines: stdout.trimEnd().split('\n'), times });
    });
  });
}

describe('tools/test.mjs', () => {
  it(
    'repeats a failed system test file, and reports tests that then pass as flaky',
    async () => {
      const { code, lines } = await run(
        { 'libs/a': always, 'test/stack/flaky': once('comes late'), 'test/demo/b': always },
        '--retry',
      );
      expect(lines.at(-1)).toBe('3 passed, 0 failed, 2 skipped');
      expect(code).toBe(0);
      const told = lines.indexOf('flaky: comes late');
      expect(lines.slice(told + 1).join('\n')).toMatch(/^ {4}Error: too late/);
      expect(lines.slice(-4, -1).join('\n')).toMatch(/^( +\d+\.\d s {2}(libs|test)\/.*\n?){3}$/);
    },
    limitMs,
  );

  it(
    'fails when a file fails again, and never repeats fast tests',
    async () => {
      const { code, lines, times } = await run(
        {
          'libs/flaky': once('is deterministic'),
          'test/demo/never': never,
          'test/stack/broken': '(',
        },
        '--retry',
      );
      expect(lines.at(-1)).toBe('0 passed, 3 failed, 0 skipped');
      expect(code).toBe(1);
      expect(times('libs/flaky')).toBe(1);
      expect(lines.join('\n')).not.toContain('flaky:');
    },
    limitMs,
  );

  it(
    'runs two files at a time where that is safe, and all others alone',
    async () => {
      const { lines } = await run({
        'test/stack/a': meets('a', 'b'),
        'test/stack/b': meets('b', 'a'),
        'test/demo/a': isAlone,
        'test/demo/b': isAlone,
      });
      expect(lines.at(-1)).toBe('4 passed, 0 failed, 0 skipped');
    },
    limitMs,
  );

  it.each([
    ['lists skipped tests', [], ['not run here: is left out']],
    ['does not list skipped tests when -t selects by name', ['-t', 'holds'], []],
  ])(
    '%s',
    async (_, args, listed) => {
      const { lines } = await run({ 'libs/a': always }, ...args);
      expect(lines.filter((line) => line.startsWith('not run here'))).toEqual(listed);
      expect(lines.at(-1)).toBe('1 passed, 0 failed, 1 skipped');
    },
    limitMs,
  );

  it.each([
    ['more than three files failed', 4, ['--retry']],
    ['--retry is not given', 1, []],
  ])(
    'runs nothing again when %s',
    async (_, count, args) => {
      const names = Array.from({ length: count }, (_, at) => `test/demo/${at}`);
      const tests = Object.fromEntries(names.map((name) => [name, once(name)]));
      const { code, lines, times } = await run(tests, ...args);
      expect(lines.at(-1)).toBe(`0 passed, ${count} failed, 0 skipped`);
      expect(code).toBe(1);
      expect(names.map(times)).toEqual(names.map(() => 1));
    },
    limitMs,
  );
});
