// skein bench dataplane: throughput and latency between two hosts, compared with Swarm's overlay and the limits of the machine, with the
// cost of each step.

import { benchDataplane, dataplaneGroups, type DataplaneReport } from '@skein/bench';
import type { Output } from '@skein/cli-output';
import { figureTable, measurements, number, show, spread, type BenchOptions } from './bench';
import { demandSwarm } from './bench-docker';

export async function benchDataplaneCommand(options: BenchOptions): Promise<void> {
  const { run, quick, vs } = options;
  demandSwarm(vs);
  // These two are not compared with Swarm.
  const usual = dataplaneGroups.filter(
    (name) => vs === undefined || !['encrypted', 'steps'].includes(name),
  );
  const report = await benchDataplane({
    ...run,
    rounds: options.rounds ?? (quick ? 1 : vs === 'swarm' ? 3 : 10),
    seconds: options.duration ?? 1,
    only: measurements(options.only ?? usual, dataplaneGroups),
    withSwarm: vs === 'swarm',
  });
  show(options, report, textOf);
  if (report.missed > 0) process.exitCode = 1;
}

function textOf(report: DataplaneReport, out: Output): string[] {
  const { peer, rows, steps, encrypted } = report;
  const share = (value: number | null) => (value === null ? ' ' : `${number(value * 100)} %`);
  const gigabits = { unit: 'Gbit/s' } as const;
  const time = { unit: 'ms per Gbit' } as const;
  const account = out.table(
    [
      'step by step, TCP, 1 stream',
      'throughput',
      'processor time',
      'of veth',
      'of the step before',
    ],
    steps.map((step) => [
      step.title,
      spread(gigabits, step.throughput),
      spread(time, step.processorTime),
      share(step.ofVeth),
      share(step.ofPrevious),
    ]),
    'nothing was measured',
  );
  return [
    ...(rows.length === 0 ? [] : [figureTable(rows, peer, out)]),
    ...(typeof encrypted === 'string' ? [`Encryption was not measured: ${encrypted}`] : []),
    ...(typeof encrypted === 'object' && encrypted !== null
      ? [figureTable([encrypted], 'hand-made VXLAN', out)]
      : []),
    ...(steps.length === 0 ? [] : [account]),
    footOf(report),
  ];
}

function footOf(report: DataplaneReport): string {
  const { peer, encrypted, rounds, seconds, processors, withoutBigTcp } = report;
  const lines = [
    `medians (least–most) of ${rounds} rounds of ${seconds} s each, which test the paths in random order; processor time ` +
      'is the sum of both ends, including the kernel, per gigabit or per packet',
    processors === null
      ? 'client and server share the only processor'
      : `client on processor ${processors[0]}, server on processor ${processors[1]}`,
  ];
  if (peer !== null || encrypted !== null) {
    const pairs = 'pairs that were measured directly after each other, over the same underlay';
    lines.splice(1, 0, `ratio ±its standard error: geometric mean over ${pairs}`);
  }
  if (withoutBigTcp !== null) lines.push(`BIG TCP was not measured: ${withoutBigTcp}`);
  return lines.join('\n');
}
