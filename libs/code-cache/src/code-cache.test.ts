// Runs a program that is bundled by the build's own code, with and without its cache.

import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, it } from '@jest/globals';

const folder = mkdtempSync(join(tmpdir(), 'skein-code-cache-'));
const dist = join(folder, 'dist');
const cache = join(dist, 'code-cache');
afterAll(() => rmSync(folder, { recursive: true }));

const sources = {
  shared: `let calls = 0;
    export const greet = () => 'hello ' + (calls += 1);`,
  other: `import { greet } from './shared';
    export const greeting = greet();`,
  program: `import { readdirSync } from 'node:fs';
    import { createRequire } from 'node:module';
    import { getHeapSpaceStatistics } from 'node:v8';
    import { greet } from './shared';
    const commands = {
      greet: () => console.log(greet()),
      both: () => console.log(greet(), createRequire(import.meta.url)('./other.js').greeting),
      serve: () => setInterval(() => {
        const isSaved = readdirSync(import.meta.dirname + '/code-cache').some((name) => name.includes('shared'));
        if (isSaved) process.kill(process.pid, 'SIGKILL');
      }, 20),
      allocate: () => {
        const kept = [];
        for (let at = 0; at < 2e6; at += 1) kept[at % 2e5] = { at };
        console.log(getHeapSpaceStatistics().find((space) => space.space_name === 'new_space').space_size);
      },
    };
    commands[process.argv[2]]();`,
};

beforeAll(() => {
  for (const [name, text] of Object.entries(sources)) {
    writeFileSync(join(folder, `${name}.ts`), text);
  }
  const bundler = new URL('../../../tools/build/bundle-programs.mjs', import.meta.url);
  const entries = { program: join(folder, 'program.ts'), other: join(folder, 'other.ts') };
  const bundle = `import { bundlePrograms } from '${bundler.href}';
    await bundlePrograms(${JSON.stringify(entries)}, ${JSON.stringify(dist)});`;
  execFileSync(process.execPath, ['--input-type=module', '-e', bundle]);
});

beforeEach(() => {
  rmSync(cache, { recursive: true, force: true });
  mkdirSync(cache);
});

function run(command: string, flags: readonly string[] = []): string {
  const args = [...flags, join(dist, 'program.js'), command];
  return execFileSync(process.execPath, args, { encoding: 'utf8', timeout: 60_000 }).trim();
}

function sharedIn(place: string): string {
  return join(place, readdirSync(place).find((name) => /shared.*\.(js|bin)$/.test(name)) ?? 'none');
}

/** Runs the program, and tells whether it wrote the code of the shared chunk again. */
function runAgain(flags: readonly string[] = []): { said: string; isRewritten: boolean } {
  utimesSync(sharedIn(cache), 0, 0);
  return { said: run('greet', flags), isRewritten: statSync(sharedIn(cache)).mtimeMs > 0 };
}

it('is written by the first run and used by the next', () => {
  expect(run('greet')).toBe('hello 1');
  expect(runAgain()).toEqual({ said: 'hello 1', isRewritten: false });
});

it('is written while a service runs', () => {
  expect(() => run('serve')).toThrow(expect.objectContaining({ signal: 'SIGKILL' }));
  expect(runAgain()).toEqual({ said: 'hello 1', isRewritten: false });
});

it.each<[string, (bytes: Buffer) => Buffer]>([
  ['empty', () => Buffer.alloc(0)],
  ['cut short', (bytes) => bytes.subarray(0, bytes.length / 2)],
  ['changed', (bytes) => Buffer.from(bytes.toString('latin1').replace('hello', 'HELLO'), 'latin1')],
])('is replaced if a file is %s', (_how, damage) => {
  run('greet');
  writeFileSync(sharedIn(cache), damage(readFileSync(sharedIn(cache))));
  expect(runAgain()).toEqual({ said: 'hello 1', isRewritten: true });
  expect(runAgain().isRewritten).toBe(false);
});

it('is replaced if V8 refuses it', () => {
  run('greet');
  expect(runAgain(['--no-lazy'])).toEqual({ said: 'hello 1', isRewritten: true });
});

it('is not used for a changed source of the same length', () => {
  run('greet');
  const chunk = sharedIn(join(dist, 'chunks'));
  const source = readFileSync(chunk, 'utf8');
  writeFileSync(chunk, source.replace('hello', 'howdy'));
  const { said } = runAgain();
  writeFileSync(chunk, source);
  expect(said).toBe('howdy 1');
});

it('is not needed: the program runs without its folder, or if it cannot be written', () => {
  rmSync(cache, { recursive: true });
  expect(run('greet')).toBe('hello 1');
  expect(existsSync(cache)).toBe(false);
  writeFileSync(cache, 'not a folder');
  expect(run('greet')).toBe('hello 1');
});

it('loads a chunk once for all programs in a process', () => {
  expect(run('both')).toBe('hello 1 hello 2');
});

it('keeps the limit of the young generation, although it resets its flag', () => {
  const flags = ['--max-semi-space-size=1'];
  expect(Number(run('allocate', flags))).toBeLessThanOrEqual(2 * 2 ** 20);
  expect(runAgain().isRewritten).toBe(false);
});
