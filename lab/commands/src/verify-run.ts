// Runs a verification on a real cluster with a seed, a progress bar and printed steps, and stops it cleanly on a signal.

import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Proof } from '@skein/chaos';
import { SkeinError } from '@skein/errors';
import { searchPath } from '@skein/local-cluster';
import { stderr } from '@skein/machine';
import { colors, Output } from '@skein/cli-output';

export interface ProofOptions {
  readonly home: string;
  readonly path: string;
  /** 0 for a run of fixed steps, which has no seed. */
  readonly seconds: number;
  readonly seed?: number | undefined;
  readonly json: boolean;
}

/** Parameters of a run, and callbacks for its progress. */
export interface ProofRun {
  readonly home: string;
  readonly path: string;
  readonly seconds: number;
  readonly seed: number;
  readonly signal: AbortSignal;
  readonly step: (text: string) => void;
  /** Called for minor steps. */
  readonly detail: (text: string) => void;
  readonly at: (done: number, total: number, detail: string) => void;
}

const maxSeed = 1_000_000;
const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** `of` describes the seconds. Sets exit code 1 if a check failed, and 130 if the run was canceled. */
export async function runProof<Report extends { readonly passed: boolean }>(
  of: string,
  options: ProofOptions,
  run: (run: ProofRun) => Promise<Report>,
  textOf: (out: Output, report: Report) => string,
): Promise<void> {
  const { home, path, seconds, json } = options;
  if (!existsSync(join(home, 'dist', 'cli.js')))
    throw new SkeinError('unavailable', 'dist/ is not built; run ./skein setup');
  const out = new Output(json);
  // Also with --json, since standard error is for users.
  const note = (text: string) => stderr.line(text);
  const seed = options.seed ?? Math.floor(Math.random() * maxSeed);
  const calling = new AbortController();
  const onSignal = (signal: NodeJS.Signals): void =>
    calling.abort(new SkeinError('unavailable', `canceled by ${signal}`));
  for (const signal of signals) process.on(signal, onSignal);
  const bar = out.bar(of);
  const log = (text: string): void => {
    bar.end();
    note(text);
  };
  try {
    if (seconds > 0) note(colors.dim(`seed ${seed}, ${seconds} s of ${of}`));
    const report = await run({
      home,
      path: searchPath(home, path),
      seconds,
      seed,
      signal: calling.signal,
      step: (text) => log(`${colors.cyan('●')} ${text}`),
      detail: (text) => log(`  ${colors.dim(text)}`),
      at: (done, total, detail) => bar.at(done, total, detail),
    });
    bar.end();
    out.show(report, (shown) => textOf(out, shown));
    if (!report.passed) process.exitCode = 1;
  } catch (thrown) {
    bar.end();
    if (!calling.signal.aborted) throw thrown;
    note('canceled; everything was cleaned up');
    process.exitCode = 130;
  } finally {
    for (const signal of signals) process.off(signal, onSignal);
  }
}

export const mark = (isGood: boolean): string => (isGood ? colors.green('✔') : colors.red('✘'));

export const countRows = (counts: Readonly<Record<string, number>>): string[][] =>
  Object.entries(counts).map(([name, value]) => [name, String(value)]);

export function proofText({
  name,
  held,
  evidence,
  against,
}: Omit<Proof, 'evidence'> & Partial<Proof>): string {
  const checked = evidence === undefined ? [] : [`  ${colors.dim(evidence)}`];
  return [`${mark(held)} ${name}`, ...checked, ...against.map((each) => `    ${each}`)].join('\n');
}
