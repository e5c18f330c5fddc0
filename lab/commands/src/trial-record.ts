// Remembers the result of each trial by the content that it has tried, so that `skein verify all`
// repeats little and `skein release` can report the results. All clones of a user share the record.

import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, renameSync, writeFileSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';
import { readOwnFile } from '@skein/machine';
import type { Trial } from './trials';

export interface TrialResult {
  readonly name: string;
  readonly command: string;
  readonly result: 'passed' | 'failed' | 'not run';
  readonly seconds: number;
  /** The command's last line, or why it did not run. */
  readonly detail: string;
}

type Tried = Pick<Trial, 'name' | 'command'>;

/** These commands run Jest, which takes the sources besides the bundles. */
const runsJest = /^(test|sabotage|verify (consensus|etcd-api|fresh))\b/;
const sources = /^(apps|libs|test)\/|\.test\.ts$/;
/** These differ from one commit to the next, and so do the hashes in the names of chunks. */
const buildFacts = /\{"version":[^{}]*"committedAt":[^{}]*\}/g;
const chunkHash = /-[\w-]{8}(?=\.js\b)/g;
const codeBlock = /^ *```.*?^ *```/gms;

const digestOf = (text: string): string => createHash('sha256').update(text).digest('hex');

/** Digests of the bundles, the clone's other files, and the commands in the manual. */
interface Content {
  readonly withSources: string;
  readonly withoutSources: string;
}

/** Undefined if the clone has changes or no history, because some trials take the last commit. */
export function contentOf(home: string): Content | undefined {
  const git = (...args: string[]): string =>
    execFileSync('git', args, { cwd: home, encoding: 'utf8', stdio: 'pipe' });
  if (!existsSync(join(home, '.git')) || git('status', '--porcelain') !== '') return undefined;
  const read = (path: string): string => readOwnFile(join(home, path));
  const bundles = readdirSync(join(home, 'dist'), { recursive: true, encoding: 'utf8' })
    .filter((path) => /\.(js|css|html)$/.test(path))
    .map((path) => digestOf(read(`dist/${path}`).replace(buildFacts, '').replace(chunkHash, '')))
    .sort();
  const files = git('ls-files', '--stage', '-z')
    .split('\0')
    .slice(0, -1)
    .map((entry) => {
      const path = entry.slice(entry.indexOf('\t') + 1);
      return { path, parts: path.endsWith('.md') ? (read(path).match(codeBlock) ?? []) : [entry] };
    });
  const digestWith = (some: typeof files): string =>
    digestOf(JSON.stringify([bundles, some.flatMap(({ parts }) => parts)]));
  const others = files.filter(({ path }) => !sources.test(path));
  return { withSources: digestWith(files), withoutSources: digestWith(others) };
}

function fileOf({ name, command }: Tried, content: Content): string {
  const cache = process.env['XDG_CACHE_HOME'] || join(homedir(), '.cache');
  const digest = runsJest.test(command) ? content.withSources : content.withoutSources;
  return join(cache, 'skein', 'trials', `${name}-${digest}.json`);
}

/** Returns the latest result of the trial with this content. */
export function resultOf(trial: Tried, content: Content | undefined): TrialResult | undefined {
  if (content === undefined || !existsSync(fileOf(trial, content))) return undefined;
  return JSON.parse(readOwnFile(fileOf(trial, content))) as TrialResult;
}

/** `content` is that with which the trial began. Nothing is remembered if it has changed since. */
export function remember(
  home: string,
  trial: Tried,
  content: Content | undefined,
  result: TrialResult,
): void {
  const now = contentOf(home);
  if (content === undefined || now === undefined) return;
  const file = fileOf(trial, content);
  if (file !== fileOf(trial, now)) return;
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(`${file}.new`, JSON.stringify(result));
  renameSync(`${file}.new`, file);
}

/** A table in Markdown with a row for each trial. It has no details, since those may name folders of the maintainer's machine. */
export function resultsTable(trials: readonly Tried[], results: readonly TrialResult[]): string {
  const rows = trials.map(({ name, command }) => {
    const { result = 'not run', seconds } = results.find((each) => each.name === name) ?? {};
    return `| ${name} | \`./skein ${command}\` | ${result} | ${seconds === undefined ? '' : `${seconds} s`} |`;
  });
  return ['| trial | command | result | took |', '|---|---|---|---|', ...rows, ''].join('\n');
}
