// The crash reports of programs that are bundled by the build's own code.

import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, it } from '@jest/globals';

const folder = mkdtempSync(join(tmpdir(), 'skein-crash-'));
afterAll(() => rmSync(folder, { recursive: true }));

const bundler = new URL('../../../../../tools/build/bundle-programs.mjs', import.meta.url);
const bundle = `import { bundlePrograms } from '${bundler.href}';
  await bundlePrograms({ program: process.argv[1] }, process.argv[2], {});`;

function crash(statement: string) {
  const source = `
    import { runMain } from '${join(import.meta.dirname, 'run-main')}';
    const padding = '${'x'.repeat(5_000)}';
    export function openLog(): never {
      throw new Error('the log can not be opened', { cause: new Error('the disk is full') });
    }
    ${statement}
    console.log(padding.length);`;
  writeFileSync(join(folder, 'program.ts'), source);
  const args = [
    '--input-type=module',
    '-e',
    bundle,
    join(folder, 'program.ts'),
    join(folder, 'dist'),
  ];
  execFileSync(process.execPath, args);
  return spawnSync(process.execPath, ['dist/program.js'], { cwd: folder, encoding: 'utf8' });
}

it.each([
  ['while it loads', 'openLog();'],
  ['in its main function', 'void runMain(async () => openLog());'],
  ['in a callback', 'setTimeout(() => openLog(), 1);'],
  ['in a promise', 'void Promise.resolve().then(() => openLog());'],
])('contains the error, its cause and the place in the source: %s', (_when, statement) => {
  const { status, stderr } = crash(statement);
  expect(status).toBe(1);
  expect(stderr).toMatch(/^Error: the log can not be opened\n +at openLog \(program\.ts:5:\d+\)/);
  expect(stderr).toContain('[cause]: Error: the disk is full');
  expect(stderr).not.toContain('xxxx');
});

it.each([
  ['finishes', 'Promise.resolve()', 0],
  ['can never finish', 'new Promise(() => undefined)', 13],
])('tells by the exit code that the main function %s', (_how, promise, code) => {
  expect(crash(`void runMain(() => ${promise});`).status).toBe(code);
});
