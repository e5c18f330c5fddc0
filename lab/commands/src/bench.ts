// skein bench: measures the store, and with --vs a peer in the same run. Prints results, ratios and which goals are met.

import { resolve } from 'node:path';
import {
  type BenchReport,
  type BenchRun,
  type LimitRow,
  type FigureRow,
  groups,
  planOf,
  runInWorld,
} from '@skein/bench';
import { SkeinError } from '@skein/errors';
import { colors, Output, type Cell } from '@skein/cli-output';
import { chosenNames } from './known-names';
import { etcdAtItsBest } from './provided';

export interface BenchOptions {
  readonly run: BenchRun;
  readonly json: boolean;
  readonly vs?: string;
  readonly store?: 'etcd';
  readonly build?: string;
  readonly quick: boolean;
  readonly only?: readonly string[];
  readonly rounds?: number;
  readonly duration?: number;
  readonly kills?: number;
  readonly keys?: number;
}

export async function benchStore(options: BenchOptions): Promise<void> {
  const { run, quick, vs, build } = options;
  if (vs !== undefined && vs !== 'etcd') {
    throw new SkeinError('invalid_request', `'${vs}' is not a store: expected 'etcd'`, {
      field: 'vs',
    });
  }
  const plan = planOf({
    quick,
    only: options.only && measurements(options.only, groups),
    rounds: options.rounds,
    durationMs: options.duration === undefined ? undefined : options.duration * 1_000,
    kills: options.kills,
    keys: options.keys,
  });
  const report = await runInWorld({
    ...run,
    plan,
    etcd: vs === undefined ? null : await etcdAtItsBest(run.home),
    build: build === undefined ? undefined : resolve(build),
  });
  show(options, report, reportText);
}

export const measurements = <Name extends string>(
  only: readonly string[] | undefined,
  known: readonly Name[],
): Name[] => chosenNames('Measurement', 'only', only, known);

/** Prints the report as JSON, or the machine and the paragraphs of `textOf`. */
export function show<Report extends Pick<BenchReport, 'machine'>>(
  { json }: BenchOptions,
  report: Report,
  textOf: (report: Report, out: Output) => readonly string[],
): void {
  const out = new Output(json);
  out.show(report, () => [machineLine(report.machine), ...textOf(report, out)].join('\n\n'));
}

export function figureTable(
  rows: readonly (FigureRow & Partial<LimitRow>)[],
  peer: string | null,
  out: Output,
): string {
  const others = Object.keys(rows[0]?.others ?? {});
  return out.table(
    ['what', 'measure', 'skein', ...(peer === null ? [] : [peer, 'ratio']), 'goal', '', ...others],
    rows.map((row, at) => [
      ...cells(row, rows[at - 1], peer !== null),
      ...others.map((name) => spread(row, row.others?.[name] ?? null)),
    ]),
    'nothing was measured',
  );
}

function reportText(report: BenchReport, out: Output): string[] {
  const { plan, peer, rows } = report;
  const api = peer === 'etcd' ? ["skein's etcd API", 'its ratio'] : [];
  const shown = out.table(
    ['what', 'measure', 'skein', ...(peer === null ? [] : [peer, 'ratio']), 'goal', '', ...api],
    rows.map((row, at) => [
      ...cells(row, rows[at - 1], peer !== null),
      ...(peer === 'etcd' ? apiCells(row) : []),
    ]),
    'nothing was measured',
  );
  const judged = rows.filter(({ met }) => met !== null);
  const met = judged.filter(({ met: isMet }) => isMet === true).length;
  const rounds = `${plan.rounds} ${plan.rounds === 1 ? 'round' : 'rounds'} of ${plan.durationMs / 1_000} s`;
  const foot = `medians (least–most) of ${rounds}; ${met} of ${judged.length} goals met`;
  return [shown, foot];
}

function apiCells(row: BenchReport['rows'][number]): Cell[] {
  return [spread(row, row.etcdApi), ratioText({ ratio: row.etcdApiRatio, ratioError: null })];
}

export function machineLine(machine: BenchReport['machine']): string {
  const versions = [`Node ${machine.node}`, `nats-server ${machine.natsServer}`];
  if (machine.etcd !== null) versions.push(`etcd ${machine.etcd}`);
  return [
    `${machine.processors} × ${machine.processor}`,
    `${(machine.memoryMib / 1_024).toFixed(0)} GiB`,
    `Linux ${machine.kernel}`,
    `a flush to disk ${machine.flushUs} µs`,
    ...versions,
  ].join(', ');
}

function cells(row: FigureRow, before: FigureRow | undefined, hasPeer: boolean): Cell[] {
  const title = before?.figure === row.figure ? ' ' : row.title;
  const verdict = row.met === null ? ' ' : row.met ? colors.green('✔ met') : colors.red('✘ missed');
  return [
    title,
    row.measure,
    spread(row, row.skein),
    ...(hasPeer ? [spread(row, row.peer), ratioText(row)] : []),
    row.goal ?? ' ',
    verdict,
  ];
}

export function ratioText({ ratio, ratioError }: Pick<FigureRow, 'ratio' | 'ratioError'>): string {
  if (ratio === null) return '';
  if (ratioError === null) return `${ratio.toPrecision(2)}×`;
  return `${ratio.toFixed(2)}× ±${ratioError.toFixed(2)}`;
}

export function spread({ unit }: Pick<FigureRow, 'unit'>, value: FigureRow['skein']): string {
  if (value === null) return '';
  const { median, least, most } = value;
  const suffix = unit === 'per second' ? '/s' : ` ${unit}`;
  const range = least === most ? '' : ` (${number(least)}–${number(most)})`;
  return `${number(median)}${suffix}${range}`;
}

export function number(value: number): string {
  if (value >= 100) return Math.round(value).toLocaleString('en');
  return value.toFixed(value < 10 ? 2 : 1);
}
