// skein bench runtimes: how long containers of each runtime take to start, compared with the runtime's own bridge.

import { benchRuntimes, type RuntimesReport } from '@skein/bench';
import { stderr } from '@skein/machine';
import { Output } from '@skein/cli-output';
import { cells, machineLine, type BenchOptions } from './bench';

export async function benchRuntimesCommand(options: BenchOptions): Promise<void> {
  const { home, path, json, quick = false } = options;
  const out = new Output(json);
  const report = await benchRuntimes({
    home,
    path,
    rounds: options.rounds ?? (quick ? 2 : 20),
    only: options.only,
    progress: (text) => stderr.line(text),
  });
  out.show(report, (shown) => textOf(shown, out));
  if (report.missed > 0) process.exitCode = 1;
}

function textOf({ machine, rows, rounds, lacking }: RuntimesReport, out: Output): string {
  const figures = out.table(
    ['what', 'measure', 'skein', 'own bridge', 'ratio', 'goal', ''],
    rows.map((row, at) => cells(row, rows[at - 1], true)),
    'nothing was measured',
  );
  const missing = Object.entries(lacking).map(
    ([name, why]) => `\n${name} was not measured: ${why}`,
  );
  return `${machineLine(machine)}\n\n${figures}\n\nmedians (least–most) of ${rounds} rounds${missing.join('')}`;
}
