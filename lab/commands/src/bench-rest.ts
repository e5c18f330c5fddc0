// skein bench rest: the bytes, processor time and memory of hosts on which nothing happens,
// optionally beside Swarm, and the failover of such a cluster.

import { benchRest } from '@skein/bench';
import { SkeinError } from '@skein/errors';
import { figureTable, type BenchOptions } from './bench';
import { runProof } from './verify-run';

const method =
  'three booted hosts with one container each; the processor time is that of a whole host, or for three managers that of Docker and Skein; --json has it by unit; the row of projects compares with one project instead of Swarm; of the failovers, the worst is shown';

export async function benchRestCommand(options: BenchOptions): Promise<void> {
  const { run, json, vs, quick, duration: seconds = quick ? 10 : 60 } = options;
  const failovers = quick ? 1 : 5;
  if (vs !== undefined && vs !== 'swarm') {
    const message = `Cannot compare with '${vs}': expected 'swarm'`;
    throw new SkeinError('invalid_request', message, { field: 'vs' });
  }
  await runProof(
    'steps',
    { ...run, json, seconds: 0 },
    ({ signal }) => benchRest({ ...run, hasSwarm: vs !== undefined, seconds, failovers, signal }),
    (out, { rows }) => [figureTable(rows, vs ?? null, out), method].join('\n\n'),
  );
}
