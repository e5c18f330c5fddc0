// skein bench policy: throughput with many rules and endpoints, the cost of flows, and the time of a change.

import { benchPolicy, type PolicyReport } from '@skein/bench';
import { Output } from '@skein/cli-output';
import { stderr } from '@skein/machine';
import { machineLine, type BenchOptions } from './bench';
import { limitTable } from './bench-docker';

export async function benchPolicyCommand(options: BenchOptions): Promise<void> {
  const { home, path, json, quick = false } = options;
  const out = new Output(json);
  const report = await benchPolicy({
    ...{ home, path, progress: (text) => stderr.line(text) },
    rounds: options.rounds ?? (quick ? 1 : 20),
    seconds: options.duration ?? 1,
    rules: quick ? 10 : 1_000,
  });
  out.show(report, (shown) => textOf(shown, out));
  if (report.missed > 0) process.exitCode = 1;
}

function textOf({ machine, rows, rounds, seconds }: PolicyReport, out: Output): string {
  const table = limitTable(
    rows.map((row) => ({ ...row, others: {} })),
    'peer',
    out,
  );
  const foot = `medians (least–most) of ${rounds} rounds of ${seconds} s each`;
  return `${machineLine(machine)}\n\n${table}\n\n${foot}`;
}
