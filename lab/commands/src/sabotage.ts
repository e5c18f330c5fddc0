// skein sabotage: breaks one safety rule at a time in a copy of the working tree, and requires that
// the listed tests fail. If none fails, no test protects the rule.

import { readdir } from 'node:fs/promises';
import { availableParallelism } from 'node:os';
import { basename, join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { SkeinError } from '@skein/errors';
import { readJson, stderr } from '@skein/machine';
import * as z from 'zod';
import type { Output } from '@skein/cli-output';
import { digestOf, isSystemTest, TreeCopy, type Ended, type Tests } from './sabotage-copy';
import { SabotageProgress } from './sabotage-progress';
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
  /** Of a long trial, only the tests with this text in their name run. */
  named: z.string().optional(),
});
export type Sabotage = z.output<typeof sabotageSchema> & {
  /** Name of its list. */
  readonly list: string;
};

interface Verdict {
  /** `untried`: the tests fail even without the sabotage. */
  readonly outcome: 'caught' | 'hung' | 'missed' | 'stale' | 'untried';
  /** The failed test, or why there is none. */
  readonly by: string;
}

interface Outcome extends Verdict {
  readonly id: string;
  readonly rule: string;
}

interface Report {
  readonly passed: boolean;
  readonly outcomes: readonly Outcome[];
  readonly caught: number;
  readonly escaped: number;
}

/** The sabotages that the same tests must catch. */
interface Group {
  readonly tests: Tests;
  readonly entries: Sabotage[];
}

type OnVerdict = (entry: Sabotage, verdict: Verdict) => void;

/** `skein test` also runs no more system tests at a time. */
const maxCopies = 2;
/** A test file with this comment must have the machine to itself. */
const aloneMark = '// Runs alone:';

export async function sabotage(
  options: Omit<ProofOptions, 'seconds'> & { readonly only?: readonly string[] | undefined },
): Promise<void> {
  const chosen = choose(await readSabotages(join(options.home, 'lab', 'sabotage')), options.only);
  const tryChosen = (proof: ProofRun): Promise<Report> => tryAll(chosen, proof);
  await runProof('sabotages', { ...options, seconds: 0 }, tryChosen, reportText);
}

async function tryAll(chosen: readonly Sabotage[], proof: ProofRun): Promise<Report> {
  const digest = await digestOf({ folder: proof.home, signal: proof.signal });
  const progress = new SabotageProgress(proof.home, digest);
  const verdicts = new Map<Sabotage, Verdict>();
  for (const entry of chosen) {
    const by = progress.caughtBy(entry);
    if (by !== undefined) verdicts.set(entry, { outcome: 'caught', by });
  }
  if (verdicts.size > 0) proof.step(`continue: an earlier run has caught ${verdicts.size}`);
  const startedMs = performance.now();
  const groups = groupsOf(chosen.filter((entry) => !verdicts.has(entry)));
  await tryGroups(groups, proof, (entry, verdict) => {
    const { outcome, by } = verdict;
    verdicts.set(entry, verdict);
    if (outcome === 'caught') progress.noteCaught(entry, by);
    const seconds = Math.round((performance.now() - startedMs) / 1_000);
    const place = `${verdicts.size}/${chosen.length} ${seconds} s`;
    proof.detail(`${mark(outcome === 'caught')} ${place} ${entry.id} ${outcome}: ${by}`);
    proof.at(verdicts.size, chosen.length, entry.rule);
  });
  const outcomes = chosen.flatMap((entry): Outcome[] => {
    const verdict = verdicts.get(entry);
    return verdict === undefined ? [] : [{ id: entry.id, rule: entry.rule, ...verdict }];
  });
  const caught = outcomes.filter(({ outcome }) => outcome === 'caught').length;
  const escaped = chosen.length - caught;
  if (escaped === 0) progress.forget(chosen);
  return { passed: escaped === 0, outcomes, caught, escaped };
}

/** The slow groups come first, so that all copies finish at about the same time. */
export function groupsOf(entries: readonly Sabotage[]): Group[] {
  const groups = new Map<string, Group>();
  for (const entry of entries) {
    const tests = { paths: [entry.caughtBy].flat(), named: entry.named };
    const group = groups.get(JSON.stringify(tests)) ?? { tests, entries: [] };
    group.entries.push(entry);
    groups.set(JSON.stringify(tests), group);
  }
  const cost = ({ tests, entries: { length } }: Group): number =>
    tests.paths.some(isSystemTest) ? 100 * length : length;
  return [...groups.values()].toSorted((a, b) => cost(b) - cost(a));
}

async function tryGroups(
  groups: readonly Group[],
  proof: ProofRun,
  onVerdict: OnVerdict,
): Promise<void> {
  // An error in one copy ends the tests in the other.
  const failure = new AbortController();
  const home = { folder: proof.home, signal: AbortSignal.any([proof.signal, failure.signal]) };
  const copies: TreeCopy[] = [];
  const work = async (copy: TreeCopy, queue: Group[]): Promise<void> => {
    for (let group = queue.shift(); group !== undefined; group = queue.shift())
      await tryGroup(copy, group, onVerdict);
  };
  try {
    proof.step('copy the working tree');
    const count = Math.min(maxCopies, availableParallelism(), groups.length);
    while (copies.length < count) copies.push(await TreeCopy.create(home));
    const [first] = copies;
    if (first === undefined) return;
    const runsAlone = ({ tests }: Group): boolean =>
      tests.paths.some((path) => path.endsWith('.ts') && first.read(path).includes(aloneMark));
    const queue = groups.filter((group) => !runsAlone(group));
    const alone = groups.filter(runsAlone);
    proof.step('run each test as it is, and then with each of its sabotages');
    await Promise.all(copies.map((copy) => work(copy, queue).catch((why) => failure.abort(why))));
    failure.signal.throwIfAborted();
    await work(first, alone);
  } finally {
    for (const copy of copies) await copy.remove();
  }
}

async function tryGroup(
  copy: TreeCopy,
  { tests, entries }: Group,
  onVerdict: OnVerdict,
): Promise<void> {
  // A test that fails anyway would prove nothing.
  const { code, output } = await copy.test(tests);
  // The copy is deleted with its logs, so only this output can show why the test has failed.
  if (code !== 0) stderr.line(output);
  const by = `the tests fail without any sabotage: ${failedTest(output)}`;
  for (const entry of entries)
    onVerdict(entry, code === 0 ? await tryEntry(copy, entry, tests) : { outcome: 'untried', by });
}

async function tryEntry(copy: TreeCopy, entry: Sabotage, tests: Tests): Promise<Verdict> {
  const { file } = entry;
  const broken = breakText(copy.read(file), entry);
  if (broken === undefined)
    return { outcome: 'stale', by: `the text does not occur exactly once in ${file}` };
  const { code, output } = await copy.testWith(file, broken, tests);
  if (code === 0) {
    const skipped = /^Tests: .*?(\d+ skipped)/m.exec(output)?.[1] ?? 'none skipped';
    return { outcome: 'missed', by: `no test failed (${skipped})` };
  }
  if (isInvalidCode(output))
    return { outcome: 'stale', by: `the changed ${file} is not valid code` };
  if (onlyHangs({ code, output })) return { outcome: 'hung', by: 'the tests only ran out of time' };
  return { outcome: 'caught', by: failedTest(output) };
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

/** Replaces the text. Undefined if it does not occur exactly once. */
export function breakText(text: string, { find, replace }: Pick<Sabotage, 'find' | 'replace'>) {
  const parts = text.split(find);
  return parts.length === 2 ? parts.join(replace) : undefined;
}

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
