// skein bench services: throughput and new connections through a service address, and the time of a change among many services.

import { benchServices, type ServicesReport } from '@skein/bench';
import { Output } from '@skein/cli-output';
import { stderr } from '@skein/machine';
import { machineLine, type BenchOptions } from './bench';
import { limitTable } from './bench-docker';

export async function benchServicesCommand(options: BenchOptions): Promise<void> {
  const { home, path, json, quick = false } = options;
  const out = new Output(json);
  const report = await benchServices({
    ...{ home, path, progress: (text) => stderr.line(text) },
    rounds: options.rounds ?? (quick ? 1 : 10),
    seconds: options.duration ?? 1,
    services: quick ? 100 : 10_000,
  });
  out.show(report, (shown) => textOf(shown, out));
  if (report.missed > 0) process.exitCode = 1;
}

function textOf({ machine, rows, rounds, seconds }: ServicesReport, out: Output): string {
  const table = limitTable(
    rows.map((row) => ({ ...row, others: {} })),
    'peer',
    out,
  );
  const foot = `medians (least–most) of ${rounds} rounds of ${seconds} s each; peers run in a network without service addresses, HAProxy only if it is installed`;
  return `${machineLine(machine)}\n\n${table}\n\n${foot}`;
}
