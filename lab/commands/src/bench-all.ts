// skein bench all: the table of performance goals, from a new run or from the JSON of an earlier one. Can write it into a Markdown page.

import { writeFileSync } from 'node:fs';
import { benchAll, goalGroups, type AllReport, type GoalRow } from '@skein/bench';
import { SkeinError } from '@skein/errors';
import { readText } from '@skein/machine';
import { Output } from '@skein/cli-output';
import { machineLine, measurements, ratioText, spread, type BenchOptions } from './bench';
import { etcdAtItsBest } from './provided';

export interface BenchAllOptions extends BenchOptions {
  readonly from?: string;
  readonly write?: string;
}

const figuresHead = ['measurement', 'Skein', 'compared with', 'ratio'];
const head = [...figuresHead, 'goal', 'result'];
const startMarker = '<!-- bench all: start -->';
const endMarker = '<!-- bench all: end -->';

export async function benchAllCommand(options: BenchAllOptions): Promise<void> {
  const { from, write } = options;
  const out = new Output(options.json);
  // Fails before the run, which takes minutes.
  if (write !== undefined) aroundTable(readText(write, 'write'));
  const report = from === undefined ? await run(options) : reportIn(from);
  out.show(report, ({ rows }) => {
    return `${out.table(head, rows.map(cellsOf), 'nothing was measured')}\n\n${footOf(report)}`;
  });
  if (write !== undefined) writeFileSync(write, withTable(readText(write, 'write'), report));
}

async function run(options: BenchAllOptions): Promise<AllReport> {
  const only = measurements(options.only, goalGroups);
  const etcd =
    only.includes('store') || only.includes('failover')
      ? await etcdAtItsBest(options.run.home).then(
          (programs) => ({ programs }),
          (thrown: unknown) => ({ programs: null, reason: SkeinError.from(thrown).message }),
        )
      : { programs: null };
  const { quick, rounds } = options;
  return benchAll({ ...options.run, quick, rounds, only, etcd });
}

function reportIn(file: string): AllReport {
  const text = readText(file, 'from');
  try {
    const report = JSON.parse(text) as { what?: unknown };
    if (report.what === 'all') return report as AllReport;
  } catch {
    // Reported below.
  }
  const message = `${file} is not the output of skein bench all --json`;
  throw new SkeinError('invalid_request', message, { field: 'from' });
}

/** Replaces the text between the page's markers. The page has the figures and ratios, without the goals. */
export function withTable(page: string, report: AllReport): string {
  const [before, after] = aroundTable(page);
  const line = (cells: readonly string[]): string =>
    `| ${cells.map((cell) => cell.replaceAll('|', '\\|')).join(' | ')} |`;
  const rows = report.rows.filter(isOnPage).map((row) => {
    const [title, skein, peer, ratio] = figuresOf(row);
    return line([title, skein, peer || missingOf(row), ratio]);
  });
  const table = [line(figuresHead), '|---|---:|---:|---:|', ...rows].join('\n');
  return [before, table, footOf(report), after].join('\n\n');
}

/** The page has the traffic of installed hosts, and one figure for each path. */
function isOnPage({ group, figure, measure }: GoalRow): boolean {
  if (group === 'tcp' || group === 'swarm') return false;
  // The rounds of pasta differ too much for a ratio.
  if (figure === 'rootless-pasta') return false;
  const isPort = figure === 'tcp-mapped' || figure === 'tcp-published';
  return !figure.startsWith('tcp-') || isPort || measure === 'TCP';
}

function aroundTable(page: string): [before: string, after: string] {
  const [start, end] = [page.indexOf(startMarker), page.indexOf(endMarker)];
  if (start >= 0 && end > start) return [page.slice(0, start) + startMarker, page.slice(end)];
  const message = `The page needs the lines ${startMarker} and ${endMarker}`;
  throw new SkeinError('invalid_request', message, { field: 'write' });
}

function cellsOf(row: GoalRow): string[] {
  const verdict = row.met === null ? '' : row.met ? 'met' : 'missed';
  const result = [verdict, missingOf(row)].filter((text) => text !== '').join('; ');
  return [...figuresOf(row), row.goal ?? '', result];
}

function figuresOf(row: GoalRow): [title: string, skein: string, peer: string, ratio: string] {
  const { title, skein, peer, peerName, ratio, ratioError } = row;
  const figure = (median: number): string => spread(row, { median, least: median, most: median });
  return [
    title,
    skein === null ? '' : figure(skein.median),
    peer === null ? '' : `${peerName} ${figure(peer.median)}`,
    ratio !== null && ratioError === null ? `${ratio.toFixed(2)}×` : ratioText(row),
  ];
}

/** Why a figure is missing. Empty if none is. */
function missingOf({ skein, peerName, notMeasured }: GoalRow): string {
  if (notMeasured === null) return '';
  const missing = skein === null ? 'not measured' : `${peerName} not measured`;
  return `${missing}: ${notMeasured.replaceAll(/\s+/g, ' ')}`;
}

function footOf({ build, machine, engine, quick }: AllReport): string {
  const version = `${build.version}${build.modified ? ' with changes' : ''}`;
  const docker = engine === null ? '' : `, Docker ${engine}`;
  return `Medians of one ${quick ? 'quick ' : ''}run of Skein ${version}, on ${machineLine(machine)}${docker}.`;
}
