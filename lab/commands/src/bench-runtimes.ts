// skein bench runtimes: how long containers of each runtime take to start, compared with the runtime's own bridge.

import { benchRuntimes, runtimeGroups, type RuntimesReport } from '@skein/bench';
import type { Output } from '@skein/cli-output';
import { figureTable, measurements, show, type BenchOptions } from './bench';

export async function benchRuntimesCommand(options: BenchOptions): Promise<void> {
  const { run, quick } = options;
  const report = await benchRuntimes({
    ...run,
    rounds: options.rounds ?? (quick ? 2 : 20),
    only: measurements(options.only, runtimeGroups),
  });
  show(options, report, textOf);
  if (report.missed > 0) process.exitCode = 1;
}

function textOf({ rows, rounds, lacking }: RuntimesReport, out: Output): string[] {
  const missing = Object.entries(lacking).map(
    ([name, why]) => `\n${name} was not measured: ${why}`,
  );
  return [
    figureTable(rows, 'own bridge', out),
    `medians (least–most) of ${rounds} rounds${missing.join('')}`,
  ];
}
