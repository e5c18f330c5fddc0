// Remembers the results of the trials for each commit, so that `skein verify all` can continue and `skein release` can report them.
// All clones of a user share the record, so a fresh clone does not repeat hours of trials.

import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { readOwnFile } from '@skein/machine';

export interface TrialResult {
  readonly name: string;
  readonly command: string;
  readonly result: 'passed' | 'failed' | 'not run';
  readonly seconds: number;
  /** The command's last line, or why it did not run. */
  readonly detail: string;
}

/** Undefined if the clone has changes or no history, because a result then says nothing about a commit. */
export function cleanCommit(home: string): string | undefined {
  const git = (...args: string[]): string =>
    execFileSync('git', args, { cwd: home, encoding: 'utf8', stdio: 'pipe' }).trim();
  if (!existsSync(join(home, '.git'))) return undefined;
  return git('status', '--porcelain') === '' ? git('rev-parse', 'HEAD') : undefined;
}

function fileOf(commit: string): string {
  const cache = process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache');
  return join(cache, 'skein', 'trials', `${commit}.json`);
}

/** The latest result of each trial that has ended on this commit. */
export function resultsOn(commit: string | undefined): TrialResult[] {
  if (commit === undefined || !existsSync(fileOf(commit))) return [];
  return JSON.parse(readOwnFile(fileOf(commit))) as TrialResult[];
}

/** `commit` is the one on which the trial began. Nothing is remembered if the clone has changed since. */
export function remember(home: string, commit: string | undefined, result: TrialResult): void {
  if (commit === undefined || cleanCommit(home) !== commit) return;
  const file = fileOf(commit);
  const others = resultsOn(commit).filter(({ name }) => name !== result.name);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(`${file}.new`, JSON.stringify([...others, result]));
  renameSync(`${file}.new`, file);
}

/** A table in Markdown with a row for each trial. It has no details, since those may name folders of the maintainer's machine. */
export function resultsTable(
  trials: readonly Pick<TrialResult, 'name' | 'command'>[],
  results: readonly TrialResult[],
): string {
  const rows = trials.map(({ name, command }) => {
    const { result = 'not run', seconds } = results.find((each) => each.name === name) ?? {};
    return `| ${name} | \`./skein ${command}\` | ${result} | ${seconds === undefined ? '' : `${seconds} s`} |`;
  });
  return ['| trial | command | result | took |', '|---|---|---|---|', ...rows, ''].join('\n');
}
