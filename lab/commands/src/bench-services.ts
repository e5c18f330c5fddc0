// skein bench services and policy: throughput and new connections through a service address or among many rules, and the time of a change.

import { benchPolicy, benchServices, type ServicesReport } from '@skein/bench';
import { figureTable, show, type BenchOptions } from './bench';

export async function benchServicesCommand(options: BenchOptions): Promise<void> {
  const { run, quick, rounds = quick ? 1 : 10, duration: seconds = 1 } = options;
  const report = await benchServices({ ...run, rounds, seconds, services: quick ? 100 : 10_000 });
  const peers =
    '; peers run in a network without service addresses, HAProxy only if it is installed';
  conclude(options, report, peers);
}

export async function benchPolicyCommand(options: BenchOptions): Promise<void> {
  const { run, quick, rounds = quick ? 1 : 20, duration: seconds = 1 } = options;
  conclude(options, await benchPolicy({ ...run, rounds, seconds, rules: quick ? 10 : 1_000 }));
}

function conclude(options: BenchOptions, report: Omit<ServicesReport, 'what'>, note = ''): void {
  show(options, report, ({ rows, rounds, seconds }, out) => [
    figureTable(rows, 'peer', out),
    `medians (least–most) of ${rounds} rounds of ${seconds} s each${note}`,
  ]);
  if (report.missed > 0) process.exitCode = 1;
}
