// Tests that need a feature of the machine, such as loop devices or mounts. If it is missing they
// are skipped, and `skein test` lists the reason. A reason says what to install, if that helps.

import { spawnSync } from 'node:child_process';
import { describe, it } from '@jest/globals';

/** `lacking`: what is missing on this machine, or null. */
export function describeWherePossible(
  lacking: string | null,
  title: string,
  tests: () => void,
): void {
  if (lacking === null) describe(title, tests);
  else describe.skip(`${title} [skipped: ${lacking}]`, tests);
}

/** Skips all tests and hooks of the calling file, which environment.mjs carries out. */
export function skipFileIf(lacking: string | null): void {
  if (lacking !== null) process.env['TEST_SKIP_REASON'] ??= lacking;
}

/** For a long file whose tests build on each other: after a failure, the others are skipped. */
export function stopAtFirstFailure(): void {
  process.env['SKEIN_STOP_AT_FAILURE'] = '1';
}

/** Returns an `it` for single tests that need what may be lacking. */
export function itWherePossible(
  lacking: string | null,
): (title: string, test: () => unknown) => void {
  return (title, test) => {
    const run = async (): Promise<void> => void (await test());
    if (lacking === null) it(title, run);
    else it.skip(`${title} [skipped: ${lacking}]`, run);
  };
}

/** Returns null if the program is on PATH, and otherwise the command that installs it. */
export function lackingProgram(program: string, debianPackage = program): string | null {
  const { status } = spawnSync('sh', ['-c', 'command -v "$0"', program]);
  return status === 0 ? null : `not installed: apt install ${debianPackage}`;
}
