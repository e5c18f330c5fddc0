// Runs the programs of this machine that the checks ask.

import { execFile, type ExecFileException } from 'node:child_process';
import { promisify } from 'node:util';

const timeoutMs = 20_000;

function run(program: string, words: readonly string[]): Promise<{ stdout: string }> {
  // Root's PATH after `su` lacks the folders of administrators' programs.
  const env = { ...process.env, LC_ALL: 'C', PATH: `${process.env['PATH']}:/usr/sbin:/sbin` };
  const options = { env, timeout: timeoutMs, maxBuffer: 2 ** 28 };
  return promisify(execFile)(program, words, options);
}

/** Its output, or undefined if the program is missing or fails. */
export function outputOf(program: string, ...words: string[]): Promise<string | undefined> {
  return run(program, words).then(
    ({ stdout }) => stdout,
    () => undefined,
  );
}

/** Why the program has failed, in its own words. Undefined if it succeeds. */
export function refusalOf(program: string, ...words: string[]): Promise<string | undefined> {
  return run(program, words).then(
    () => undefined,
    ({ stderr, signal, code }: ExecFileException) =>
      stderr?.toString() || `it ended with ${signal ?? code}`,
  );
}

export const hasProgram = async (name: string): Promise<boolean> =>
  (await outputOf('sh', '-c', 'command -v "$0"', name)) !== undefined;
