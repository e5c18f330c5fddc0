// skein bench scale: the cost of attaches, restarts and memory as a network grows. Fails if data was lost.

import { benchScale, sizesOf, type ScaleReport } from '@skein/bench';
import type { Output } from '@skein/cli-output';
import { number, show, type BenchOptions } from './bench';

export interface BenchScaleOptions extends BenchOptions {
  readonly endpoints?: string;
}

export async function benchScaleCommand(options: BenchScaleOptions): Promise<void> {
  const { run, quick } = options;
  const sizes = sizesOf(options.endpoints ?? (quick ? '100,1000' : '1000,10000,50000'));
  const report = await benchScale({ ...run, sizes });
  show(options, report, textOf);
  if (report.rows.some(({ agrees }) => !agrees)) process.exitCode = 1;
}

function textOf({ hosts, batchSize, labelBytes, rows }: ScaleReport, out: Output): string[] {
  const lines = (
    title: string,
    of: (row: (typeof rows)[number]) => Readonly<Record<string, number>>,
  ) =>
    Object.keys(rows.map(of).reduce((all, each) => ({ ...all, ...each }), {})).map((name) => [
      `${title}, ${name}`,
      ...rows.map((row) => number(of(row)[name] ?? 0)),
    ]);
  const table = out.table(
    ['endpoints', ...rows.map(({ endpoints }) => endpoints.toLocaleString('en'))],
    [
      ['attach in a batch, ms each', ...rows.map(({ batchedMs }) => number(batchedMs))],
      [
        'attach in a batch, ms of CPU each',
        ...rows.map(({ batchedCpuMs }) => number(batchedCpuMs)),
      ],
      ['single attach, ms', ...rows.map(({ aloneMs }) => number(aloneMs))],
      ...lines('restart s', ({ restarts }) => each(restarts, ({ seconds }) => seconds)),
      ...lines('restart s of CPU', ({ restarts }) =>
        each(restarts, ({ cpuSeconds }) => cpuSeconds),
      ),
      ...lines('memory MiB', ({ memoryMib }) => memoryMib),
      ...lines('endpoints known', ({ counts }) => ({ ...counts })),
      ['no data lost', ...rows.map(({ agrees }) => (agrees ? 'yes' : 'no'))],
    ],
    'nothing was measured',
  );
  const stage =
    `three managers, ${hosts} hosts with real kernels, batches of ${batchSize}, labels of ${labelBytes} bytes on each ` +
    'endpoint; everything shares this machine';
  return [table, stage];
}

function each<Value>(
  values: Readonly<Record<string, Value>>,
  of: (value: Value) => number,
): Record<string, number> {
  return Object.fromEntries(Object.entries(values).map(([name, value]) => [name, of(value)]));
}
