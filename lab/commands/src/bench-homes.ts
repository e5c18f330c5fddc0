// skein bench homes: each kind of router against each other, and the rate of the relays.

import { benchHomes } from '@skein/bench';
import { figureTable, type BenchOptions } from './bench';
import { runProof } from './verify-run';

const method = "three managers and nine homes, which share this machine's processors; needs iperf3";

export async function benchHomesCommand(options: BenchOptions): Promise<void> {
  const { run, json, quick, rounds = quick ? 1 : 3 } = options;
  await runProof(
    'steps',
    { ...run, json, seconds: 0 },
    ({ signal }) => benchHomes({ ...run, rounds, signal }),
    (out, { pairs, rows }) => {
      const lines = pairs.map(({ kinds, path, seconds }) => [...kinds, path, seconds.toFixed(1)]);
      const table = out.table(['router', 'to', 'path', 'seconds'], lines, 'no pairs');
      return [table, figureTable(rows, 'udp', out), method].join('\n\n');
    },
  );
}
