// skein bench hosts: the cost of many hosts for the services. Fails if endpoints were lost, or hosts were marked as down or fell behind.

import { hostCountsOf, runInWorld, type HostsReport } from '@skein/bench';
import type { Output } from '@skein/cli-output';
import { number, show, type BenchOptions } from './bench';

export interface BenchHostsOptions extends BenchOptions {
  readonly hosts?: string;
}

export async function benchHostsCommand(options: BenchHostsOptions): Promise<void> {
  const { run, quick } = options;
  const report = await runInWorld({
    ...run,
    quick,
    sizes: hostCountsOf(options.hosts ?? (quick ? '20' : '100,1000')),
  });
  show(options, report, textOf);
  if (report.rows.some(({ faults }) => faults.length > 0)) process.exitCode = 1;
}

function textOf({ rows }: HostsReport, out: Output): string[] {
  const table = out.table(
    ['hosts', ...rows.map(({ hosts }) => hosts.toLocaleString('en'))],
    [
      ['endpoints', ...rows.map(({ endpoints }) => number(endpoints))],
      ...Object.keys(rows[0]?.figures ?? {}).map((title) => [
        title,
        ...rows.map(({ figures }) => number(figures[title] ?? 0)),
      ]),
    ],
    'nothing was measured',
  );
  const faults = rows.flatMap((row) => row.faults.map((fault) => `${row.hosts} hosts: ${fault}`));
  const stage = 'three managers, simulated hosts without kernels; everything shares this machine';
  return [table, [stage, ...faults].join('\n')];
}
