// skein bench services, policy and discovery: what many services, rules or listed containers cost, and the time of a change.

import {
  benchDiscovery,
  benchPolicy,
  benchServices,
  policyGroups,
  type ServicesReport,
} from '@skein/bench';
import { Output } from '@skein/cli-output';
import { figureTable, measurements, show, type BenchOptions } from './bench';

export async function benchServicesCommand(options: BenchOptions): Promise<void> {
  const { run, quick, rounds = quick ? 1 : 10, duration: seconds = 1 } = options;
  const report = await benchServices({ ...run, rounds, seconds, services: quick ? 100 : 10_000 });
  const peers =
    '; peers run in a network without service addresses, HAProxy only if it is installed';
  conclude(options, report, peers);
}

export async function benchPolicyCommand(options: BenchOptions): Promise<void> {
  const { run, quick, rounds = quick ? 1 : 20, duration: seconds = 1 } = options;
  const sizes = quick ? { rules: 10, flows: 10_000 } : { rules: 1_000, flows: 200_000 };
  const only = measurements(options.only, policyGroups);
  conclude(options, await benchPolicy({ ...run, rounds, seconds, only, ...sizes }));
}

export async function benchDiscoveryCommand(options: BenchOptions): Promise<void> {
  const { json, quick, rounds = quick ? 1 : 20 } = options;
  const rows = await benchDiscovery(2_000, rounds);
  const out = new Output(json);
  out.show({ what: 'discovery', rows }, () => figureTable(rows, '20 containers', out));
  if (rows.some(({ met }) => met === false)) process.exitCode = 1;
}

function conclude(options: BenchOptions, report: Omit<ServicesReport, 'what'>, note = ''): void {
  show(options, report, ({ rows, rounds, seconds }, out) => [
    figureTable(rows, 'peer', out),
    `medians (least–most) of ${rounds} rounds of ${seconds} s each${note}`,
  ]);
  if (report.missed > 0) process.exitCode = 1;
}
