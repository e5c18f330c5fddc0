// Runs the programs of this machine that the checks ask.

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

const timeoutMs = 20_000;

/** Its output, or undefined if the program is missing or fails. */
export async function outputOf(program: string, ...words: string[]): Promise<string | undefined> {
  // Root's PATH after `su` lacks the folders of administrators' programs.
  const env = { ...process.env, LC_ALL: 'C', PATH: `${process.env['PATH']}:/usr/sbin:/sbin` };
  const options = { env, timeout: timeoutMs, maxBuffer: 2 ** 28 };
  return promisify(execFile)(program, words, options).then(
    ({ stdout }) => stdout,
    () => undefined,
  );
}

export const hasProgram = async (name: string): Promise<boolean> =>
  (await outputOf('sh', '-c', 'command -v "$0"', name)) !== undefined;
