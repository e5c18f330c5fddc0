// skein bench installed: the package with the defaults of `skein init`, beside a bridge and Swarm.

import { benchInstalled, installedGroups } from '@skein/bench';
import { figureTable, measurements, type BenchOptions } from './bench';
import { runProof } from './verify-run';

export async function benchInstalledCommand(options: BenchOptions): Promise<void> {
  const { run, json, quick, rounds = quick ? 1 : 8, duration: seconds = 1 } = options;
  const only = measurements(options.only, installedGroups);
  await runProof(
    'steps',
    { ...run, json, seconds: 0 },
    ({ signal }) => benchInstalled({ ...run, only, rounds, seconds, signal }),
    (out, { rows, versions }) => `${figureTable(rows, 'peer', out)}\n\n${versions}`,
  );
}
