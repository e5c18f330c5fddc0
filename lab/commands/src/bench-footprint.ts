// skein bench footprint: what a local cluster costs without load, in total and by process.

import { benchFootprint, type FootprintReport } from '@skein/bench';
import { stderr } from '@skein/machine';
import { Output } from '@skein/cli-output';
import { machineLine, number, spread, type BenchOptions } from './bench';

export async function benchFootprintCommand(options: BenchOptions): Promise<void> {
  const { home, path, json, quick = false } = options;
  const out = new Output(json);
  const progress = (text: string): void => stderr.line(text);
  out.show(await benchFootprint({ home, path, quick, progress }), (shown) => textOf(shown, out));
}

function textOf({ machine, rows, processes, idleSeconds }: FootprintReport, out: Output): string {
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
  return [machineLine(machine), figures, byProcess, foot].join('\n\n');
}
