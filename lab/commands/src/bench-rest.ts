// skein bench rest: the bytes, processor time and memory of hosts on which nothing happens, optionally beside Swarm.

import { benchRest } from '@skein/bench';
import { SkeinError } from '@skein/errors';
import { figureTable, type BenchOptions } from './bench';
import { runProof } from './verify-run';

const method =
  'three booted hosts with one container each; the processor time is that of a whole host, and --json has it by unit';

export async function benchRestCommand(options: BenchOptions): Promise<void> {
  const { run, json, vs, quick, duration: seconds = quick ? 10 : 60 } = options;
  if (vs !== undefined && vs !== 'swarm') {
    const message = `Cannot compare with '${vs}': expected 'swarm'`;
    throw new SkeinError('invalid_request', message, { field: 'vs' });
  }
  await runProof(
    'steps',
    { ...run, json, seconds: 0 },
    ({ signal }) => benchRest({ ...run, hasSwarm: vs !== undefined, seconds, signal }),
    (out, { rows, managerRows }) =>
      [
        figureTable(rows, vs ?? null, out),
        figureTable(managerRows, 'one manager', out),
        method,
      ].join('\n\n'),
  );
}
