// skein simulate: simulates a whole cluster with all checkers for each seed, in several worker processes. For a violation, prints the
// command that repeats it.

import { spawn } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { createInterface } from 'node:readline';
import { SkeinError } from '@skein/errors';
import { simulators, type SeedResult, type Simulator } from '@skein/simulation';
import { stdout } from '@skein/machine';
import { colors, counted, fields, Output } from '@skein/cli-output';
import { chosenNames } from './known-names';

export interface SimulateOptions {
  readonly seeds?: number;
  readonly seed?: number;
  readonly plant?: string;
  /** For a single seed: prints what happens, line by line. */
  readonly trace?: boolean;
  readonly json: boolean;
}

export interface Totals {
  readonly seeds: number;
  readonly steps: number;
  readonly faults: number;
  readonly faultsByKind: Readonly<Record<string, number>>;
  readonly simulatedMs: number;
  /** Number of seeds with violations. The first ones are kept with details. */
  readonly failures: number;
  readonly failed: readonly SeedResult[];
}

export const noTotals: Totals = {
  seeds: 0,
  steps: 0,
  faults: 0,
  faultsByKind: {},
  simulatedMs: 0,
  failures: 0,
  failed: [],
};

/** Further failed seeds are only counted. */
const maxFailed = 20;
const maxShown = 5;
const defaultSeeds = 100;
const maxSeed = 0x7fffffff;

export async function simulate(what: string, options: SimulateOptions): Promise<void> {
  simulatorOf(what);
  checkPlant(what, options.plant);
  const first = options.seed ?? Math.floor(Math.random() * (maxSeed / 2));
  const count = options.seeds ?? (options.seed === undefined ? defaultSeeds : 1);
  const out = new Output(options.json);
  if (options.trace === true) await trace(what, first, options.plant);
  const started = performance.now();
  let totals = noTotals;
  const bar = out.bar('seeds');
  await spread({ what, first, count, plant: options.plant }, (result) => {
    totals = add(totals, result);
    bar.at(totals.seeds, count, `${totals.seeds} of ${count}, ${totals.failures} failed`);
  });
  bar.end();
  const seconds = (performance.now() - started) / 1_000;
  const report = { what, firstSeed: first, ...totals, seconds: Number(seconds.toFixed(1)) };
  out.show(report, () => reportText(what, first, totals, seconds, options.plant));
  if (totals.failures > 0) process.exitCode = 1;
}

/** Prints the events of a seed before it is run again for the report. */
async function trace(what: string, seed: number, plant: string | undefined): Promise<void> {
  const onTrace = (line: string): void => stdout.line(line);
  await simulatorOf(what).run(seed, {
    onTrace,
    ...(plant === undefined ? {} : { planted: plant }),
  });
}

/** Runs in a worker process. Prints a line of JSON for each seed. */
export async function simulateShard(
  what: string,
  first: number,
  count: number,
  plant: string | undefined,
): Promise<void> {
  const { run } = simulatorOf(what);
  for (let seed = first; seed < first + count; seed += 1) {
    const result = await run(seed, plant === undefined ? {} : { planted: plant });
    const { steps, faults, faultsByKind, simulatedMs, violations } = result;
    const told: SeedResult = { seed, steps, faults, faultsByKind, simulatedMs, violations };
    stdout.line(JSON.stringify(told));
  }
}

export function add(totals: Totals, result: SeedResult): Totals {
  const hasFailed = result.violations.length > 0;
  return {
    seeds: totals.seeds + 1,
    steps: totals.steps + result.steps,
    faults: totals.faults + result.faults,
    faultsByKind: sumOf(totals.faultsByKind, result.faultsByKind),
    simulatedMs: totals.simulatedMs + result.simulatedMs,
    failures: totals.failures + (hasFailed ? 1 : 0),
    failed:
      hasFailed && totals.failed.length < maxFailed ? [...totals.failed, result] : totals.failed,
  };
}

function sumOf(
  one: Readonly<Record<string, number>>,
  other: Readonly<Record<string, number>>,
): Record<string, number> {
  const sum: Record<string, number> = { ...one };
  for (const [kind, count] of Object.entries(other)) sum[kind] = (sum[kind] ?? 0) + count;
  return sum;
}

export function repeatCommand(what: string, seed: number, plant: string | undefined): string {
  return `./skein simulate ${what} --seed ${seed}${plant === undefined ? '' : ` --plant ${plant}`}`;
}

function reportText(
  what: string,
  first: number,
  totals: Totals,
  seconds: number,
  plant: string | undefined,
): string {
  const hours = totals.simulatedMs / 3_600_000;
  const summary = fields([
    ['simulated', what],
    ['seeds', `${totals.seeds}, from ${first}`],
    ['steps', totals.steps.toLocaleString('en')],
    ['faults', totals.faults.toLocaleString('en')],
    ...kindsText(totals.faultsByKind),
    ['simulated time', `${hours.toFixed(2)} h in ${seconds.toFixed(1)} s`],
    [
      'violations',
      totals.failures === 0
        ? colors.green('none')
        : colors.red(`in ${counted(totals.failures, 'seed')}`),
    ],
  ]);
  const shown = totals.failed.toSorted((one, other) => one.seed - other.seed).slice(0, maxShown);
  const failures = shown.map((result) => {
    const reason = JSON.stringify(result.violations[0]).slice(0, 400);
    return `${colors.red('✘')} seed ${result.seed}: ${reason}\n    ${repeatCommand(what, result.seed, plant)}`;
  });
  return [summary, ...failures].join('\n');
}

/** Five kinds per line, most frequent first. */
function kindsText(faultsByKind: Readonly<Record<string, number>>): [string, string][] {
  const kinds = Object.entries(faultsByKind)
    .filter(([, count]) => count > 0)
    .sort(([, one], [, other]) => other - one)
    .map(([kind, count]) => `${kind} ${count.toLocaleString('en')}`);
  const lines = Array.from({ length: Math.ceil(kinds.length / 5) }, (_, line) =>
    kinds.slice(line * 5, line * 5 + 5).join(', '),
  );
  return lines.map((line, at) => [at === 0 ? 'by kind' : '', line]);
}

function simulatorOf(what: string): Simulator {
  chosenNames('Simulation', 'what', [what], Object.keys(simulators));
  return simulators[what] as Simulator;
}

function checkPlant(what: string, plant: string | undefined): void {
  const { plantedFaults: known } = simulatorOf(what);
  if (plant === undefined || known.includes(plant)) return;
  const choice = known.length === 0 ? 'nothing can be' : `known: ${known.join(', ')}`;
  throw new SkeinError('invalid_request', `'${plant}' can't be planted in ${what}; ${choice}`, {
    field: 'plant',
  });
}

interface Work {
  readonly what: string;
  readonly first: number;
  readonly count: number;
  readonly plant: string | undefined;
}

/** Distributes the seeds equally over one worker for each processor. The workers exit with this process. */
async function spread(work: Work, each: (result: SeedResult) => void): Promise<void> {
  const workers = Math.min(work.count, Math.max(1, availableParallelism()));
  const shards = Array.from({ length: workers }, (_, index) => {
    const from = Math.floor((work.count * index) / workers);
    const to = Math.floor((work.count * (index + 1)) / workers);
    return { ...work, first: work.first + from, count: to - from };
  });
  await Promise.all(shards.map((shard) => runShard(shard, each)));
}

async function runShard(shard: Work, each: (result: SeedResult) => void): Promise<void> {
  const args = ['simulate-shard', shard.what, String(shard.first), String(shard.count)];
  if (shard.plant !== undefined) args.push('--plant', shard.plant);
  const child = spawn(process.execPath, ['--no-warnings', process.argv[1] ?? '', ...args], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const stop = (): void => void child.kill();
  process.once('exit', stop);
  const ended = new Promise<number | null>((resolve) => child.once('close', resolve));
  let last = shard.first - 1;
  for await (const line of createInterface({ input: child.stdout })) {
    const result = JSON.parse(line) as SeedResult;
    last = result.seed;
    each(result);
  }
  process.off('exit', stop);
  if ((await ended) === 0) return;
  throw new SkeinError('internal', `The simulation of seed ${last + 1} failed`, {
    facts: { repeat: repeatCommand(shard.what, last + 1, shard.plant) },
  });
}
