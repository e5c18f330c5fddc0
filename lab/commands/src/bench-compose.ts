// skein bench compose: the time of a deploy that changes nothing, on three hosts and on ten.

import { benchCompose } from '@skein/bench';
import { figureTable, type BenchOptions } from './bench';
import { runProof } from './verify-run';

const method =
  "three services, one of them on all hosts; the hosts share this machine's processors";

export async function benchComposeCommand(options: BenchOptions): Promise<void> {
  const { run, json, quick, rounds = quick ? 1 : 5 } = options;
  const hostCounts = quick ? [3] : [3, 10];
  await runProof(
    'steps',
    { ...run, json, seconds: 0 },
    ({ signal }) => benchCompose({ ...run, hostCounts, rounds, signal }),
    (out, { rows }) => [figureTable(rows, null, out), method].join('\n\n'),
  );
}
