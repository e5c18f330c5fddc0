// skein bench footprint: what a local cluster costs without load, in total and by process.

import { benchFootprint, type FootprintReport } from '@skein/bench';
import type { Output } from '@skein/cli-output';
import { number, show, spread, type BenchOptions } from './bench';

export async function benchFootprintCommand(options: BenchOptions): Promise<void> {
  const { run, quick } = options;
  show(options, await benchFootprint({ ...run, quick }), textOf);
}

function textOf({ rows, processes, idleSeconds }: FootprintReport, out: Output): string[] {
  const figures = out.table(
    ['what', 'measure', 'skein', 'bare Node'],
    rows.map((row) => [row.title, row.measure, spread(row, row.skein), spread(row, row.peer)]),
    'nothing was measured',
  );
  const byProcess = out.table(
    ['process', '% of one core', 'PSS, MiB'],
    processes.map(({ name, cpuPercent, pssMib }) => [name, number(cpuPercent), number(pssMib)]),
    'nothing was measured',
  );
  const foot = `the installed package: three managers, three hosts with one container each, idle for ${idleSeconds} s`;
  return [figures, byProcess, foot];
}
