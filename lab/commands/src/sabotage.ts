// skein sabotage: breaks one safety rule at a time in a copy of the working tree, and requires that the listed tests fail. If none fails,
// no test protects the rule.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { cp, mkdir, mkdtemp, readdir, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { SkeinError } from '@skein/errors';
import { readJson, readOwnFile, stderr } from '@skein/machine';
import * as z from 'zod';
import type { Output } from '@skein/cli-output';
import { mark, runProof, type ProofOptions, type ProofRun } from './verify-run';

const sabotageSchema = z.strictObject({
  id: z.string(),
  /** File to change, relative to the root of the repository. */
  file: z.string(),
  find: z.string().min(1),
  replace: z.string(),
  /** Description of the broken rule. */
  rule: z.string(),
  /** Test files or folders in which a test must fail. */
  caughtBy: z.union([z.string(), z.array(z.string()).min(1)]),
});
export type Sabotage = z.output<typeof sabotageSchema> & {
  /** Name of its list. */
  readonly list: string;
};

interface Outcome {
  readonly id: string;
  readonly rule: string;
  readonly outcome: 'caught' | 'hung' | 'missed' | 'stale';
  /** The failed test, or why there is none. */
  readonly by: string;
}

interface Report {
  readonly passed: boolean;
  readonly outcomes: readonly Outcome[];
  readonly caught: number;
  readonly escaped: number;
}

/** Where programs run, and the signal that interrupts them. */
interface Tree {
  readonly folder: string;
  readonly signal: AbortSignal;
}

/** `code` is null if the program was ended at its time limit. */
interface Ended {
  readonly code: number | null;
  readonly output: string;
}

/** For each file or folder of tests. A sabotage may make them hang. */
const testLimitMs = 300_000;

export async function sabotage(
  options: Omit<ProofOptions, 'seconds'> & { readonly only?: readonly string[] | undefined },
): Promise<void> {
  const chosen = choose(await readSabotages(join(options.home, 'lab', 'sabotage')), options.only);
  const inCopy = (proof: ProofRun): Promise<Report> => sabotageCopy(chosen, proof);
  await runProof('sabotages', { ...options, seconds: 0 }, inCopy, reportText);
}

async function sabotageCopy(chosen: readonly Sabotage[], proof: ProofRun): Promise<Report> {
  const copy = { folder: await mkdtemp(join(tmpdir(), 'skein-sabotage-')), signal: proof.signal };
  try {
    proof.step('copy the working tree');
    await copyTree(proof.home, copy);
    proof.step('test the copy as it is');
    await demandHealthy(copy, chosen);
    const outcomes: Outcome[] = [];
    for (const each of chosen) {
      proof.at(outcomes.length, chosen.length, each.rule);
      const result = await testWith(copy, each);
      outcomes.push(result);
      proof.detail(
        `${mark(result.outcome === 'caught')} ${each.id} ${result.outcome}: ${result.by}`,
      );
    }
    const escaped = outcomes.filter(({ outcome }) => outcome !== 'caught').length;
    return { passed: escaped === 0, outcomes, caught: outcomes.length - escaped, escaped };
  } finally {
    await rm(copy.folder, { recursive: true, force: true });
  }
}

function reportText(out: Output, { outcomes, caught, escaped }: Report): string {
  const rows = outcomes.map(({ id, outcome, rule, by }) => [id, outcome, rule, by]);
  const table = out.table(['sabotage', 'outcome', 'rule', 'by'], rows, 'nothing to sabotage');
  return `${table}\n\n${caught} caught, ${escaped} not`;
}

export async function readSabotages(folder: string): Promise<Sabotage[]> {
  const files = await readdir(folder).catch(() => []);
  const lists = files.filter((name) => name.endsWith('.json')).toSorted();
  const read = await Promise.all(
    lists.map(async (name) => {
      const text = readJson(join(folder, name));
      const parsed = z.array(sabotageSchema).safeParse(text);
      if (parsed.success)
        return parsed.data.map((each) => ({ ...each, list: basename(name, '.json') }));
      throw new SkeinError('invalid_request', `${name}: ${z.prettifyError(parsed.error)}`);
    }),
  );
  return read.flat();
}

function choose(all: readonly Sabotage[], only: readonly string[] | undefined): Sabotage[] {
  const unknown = only?.find((name) => !all.some(({ id, list }) => id === name || list === name));
  if (unknown !== undefined) {
    const lists = [...new Set(all.map(({ list }) => list))];
    const message = `Sabotage or list '${unknown}' not found; lists: ${lists.join(', ')}`;
    throw new SkeinError('invalid_request', message, { field: 'only', facts: { lists } });
  }
  return all.filter(({ id, list }) => only?.some((name) => id === name || list === name) ?? true);
}

/** Copies all files that Git tracks or would add. Dependencies and downloaded programs are shared. */
async function copyTree(home: string, { folder: copy, signal }: Tree): Promise<void> {
  const list = await run('git', ['ls-files', '-z', '-c', '-o', '--exclude-standard'], {
    folder: home,
    signal,
  });
  const files = list.output.split('\0').filter((name) => name !== '');
  if (list.code !== 0 || files.length === 0) {
    throw new SkeinError('unavailable', `Git can't list the working tree: ${list.output}`);
  }
  for (const file of new Set(files)) {
    await mkdir(dirname(join(copy, file)), { recursive: true });
    // Git also lists files that are deleted but not committed.
    await cp(join(home, file), join(copy, file), { verbatimSymlinks: true }).catch(() => undefined);
  }
  await mkdir(join(copy, '.skein'));
  for (const shared of ['node_modules', '.skein/tools']) {
    if (existsSync(join(home, shared))) await symlink(join(home, shared), join(copy, shared));
  }
}

/** Checks that the tests pass without sabotage, since a failing test would prove nothing. */
async function demandHealthy(copy: Tree, chosen: readonly Sabotage[]): Promise<void> {
  const paths = [...new Set(chosen.flatMap(pathsOf))];
  if (paths.length === 0) return;
  const { code, output } = await test(copy, paths);
  if (code === 0) return;
  // The copy is deleted with its logs, so only this output can show why the test has failed.
  stderr.line(output);
  throw new SkeinError('internal', `The tests fail without any sabotage: ${failedTest(output)}`);
}

async function testWith(copy: Tree, each: Sabotage): Promise<Outcome> {
  const { id, rule } = each;
  const target = join(copy.folder, each.file);
  const original = existsSync(target) ? readOwnFile(target) : '';
  const broken = breakText(original, each);
  if (broken === undefined) {
    return {
      id,
      rule,
      outcome: 'stale',
      by: `the text does not occur exactly once in ${each.file}`,
    };
  }
  await writeFile(target, broken);
  try {
    const { code, output } = await test(copy, pathsOf(each));
    if (code === 0) {
      const skipped = /^Tests: .*?(\d+ skipped)/m.exec(output)?.[1] ?? 'none skipped';
      return { id, rule, outcome: 'missed', by: `no test failed (${skipped})` };
    }
    if (/^No tests found/m.test(output)) {
      return { id, rule, outcome: 'missed', by: 'Jest found none of the tests' };
    }
    if (isInvalidCode(output))
      return { id, rule, outcome: 'stale', by: `the changed ${each.file} is not valid code` };
    if (onlyHangs({ code, output }))
      return { id, rule, outcome: 'hung', by: 'the tests only ran out of time' };
    return { id, rule, outcome: 'caught', by: failedTest(output) };
  } finally {
    await writeFile(target, original);
  }
}

/** Replaces the text. Undefined if it does not occur exactly once. */
export function breakText(text: string, { find, replace }: Pick<Sabotage, 'find' | 'replace'>) {
  const parts = text.split(find);
  return parts.length === 2 ? parts.join(replace) : undefined;
}

function pathsOf({ caughtBy }: Sabotage): string[] {
  return typeof caughtBy === 'string' ? [caughtBy] : caughtBy;
}

async function test(copy: Tree, paths: readonly string[]): Promise<Ended> {
  if (paths.some(isSystemTest)) {
    const built = await run(process.execPath, ['tools/build.mjs'], copy);
    if (built.code !== 0)
      throw new SkeinError('internal', `Failed to build the copy: ${built.output}`);
  }
  // Not through tools/jest.mjs, since Jest would outlive that process when it is killed at the limit.
  const jest = ['--experimental-vm-modules', '--no-warnings', 'node_modules/jest/bin/jest.js'];
  const options = ['--selectProjects', 'fast', 'system', '--silent', '--bail', '--forceExit'];
  // A broken rule can make one fast test hang, and a later one fail.
  if (!paths.some(isSystemTest)) options.push(`--testTimeout=${testLimitMs / 5}`);
  return run(process.execPath, [...jest, ...paths, ...options], copy, paths.length * testLimitMs);
}

/** System tests run the built programs. */
const isSystemTest = (path: string): boolean => path.startsWith('test/');

/** A syntax error or an unknown name fails every test that reaches it, so it does not show that a test protects the rule. */
export function isInvalidCode(output: string): boolean {
  return /Caused by:\s+Syntax Error|ReferenceError: \S+ is not defined/.test(output);
}

/** A time limit can also end a sound test on a slow machine, so it does not show that a test protects the rule. */
export function onlyHangs({ code, output }: Ended): boolean {
  const [, ...failures] = stripVTControlCharacters(output).split(/^\s*● (?!Console)/m);
  if (failures.length === 0) return code === null;
  return failures.every((text) => text.includes('Exceeded timeout of'));
}

export function failedTest(output: string): string {
  const plain = stripVTControlCharacters(output);
  const title = /^\s*● (?!Console)(.+)$/m.exec(plain)?.[1];
  if (title !== undefined) return title.trim();
  return /^FAIL .*$/m.exec(plain)?.[0] ?? 'the test run failed';
}

async function run(
  program: string,
  args: readonly string[],
  { folder, signal }: Tree,
  limitMs = testLimitMs,
): Promise<Ended> {
  signal.throwIfAborted();
  // A group of its own, so that the servers of a test end with it.
  const child = spawn(program, args, {
    cwd: folder,
    env: { ...process.env, SKEIN_STOP_AT_FAILURE: '1' },
    stdio: ['ignore', 'pipe', 'pipe'],
    detached: true,
  });
  let output = '';
  const collect = (part: Buffer): void => void (output += part.toString());
  child.stdout.on('data', collect);
  child.stderr.on('data', collect);
  const end = (by: NodeJS.Signals): void => {
    if (child.exitCode === null && child.signalCode === null) process.kill(-Number(child.pid), by);
  };
  const interrupt = (): void => end('SIGINT');
  const limit = setTimeout(end, limitMs, 'SIGKILL');
  signal.addEventListener('abort', interrupt);
  const [code] = await once(child, 'close').finally(() => {
    clearTimeout(limit);
    signal.removeEventListener('abort', interrupt);
  });
  signal.throwIfAborted();
  return { code, output };
}
