// skein bench hosts: the cost of many hosts for the services. Fails if endpoints were lost, or hosts were marked as down or fell behind.

import { resolve } from 'node:path';
import { hostCountsOf, runInWorld, type HostsReport } from '@skein/bench';
import { stderr } from '@skein/machine';
import { Output } from '@skein/cli-output';
import { machineLine, number, type BenchOptions } from './bench';

export interface BenchHostsOptions extends BenchOptions {
  readonly hosts?: string;
}

export async function benchHostsCommand(options: BenchHostsOptions): Promise<void> {
  const { home, path, json, quick = false, profile } = options;
  const out = new Output(json);
  const report = await runInWorld({
    home,
    path,
    quick,
    sizes: hostCountsOf(options.hosts ?? (quick ? '20' : '100,1000')),
    progress: (text) => stderr.line(text),
    ...(profile === undefined ? {} : { profileDir: resolve(profile) }),
  });
  out.show(report, (shown) => textOf(shown, out));
  if (report.rows.some(({ faults }) => faults.length > 0)) process.exitCode = 1;
}

function textOf({ machine, rows }: HostsReport, out: Output): string {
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
  return `${machineLine(machine)}\n\n${table}\n\n${[stage, ...faults].join('\n')}`;
}
