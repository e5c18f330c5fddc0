// skein bench configuration: the time and memory of diff, export and apply for the largest cluster.

import { benchConfiguration } from '@skein/bench';
import { limits } from '@skein/contracts';
import { figureTable, show, type BenchOptions } from './bench';

export async function benchConfigurationCommand(options: BenchOptions): Promise<void> {
  const { run, quick, rounds = quick ? 1 : 3 } = options;
  const report = await benchConfiguration({
    ...run,
    rounds,
    networks: quick ? 5 : limits.networks,
  });
  show(options, report, ({ rows, networks, rulesOfNetwork }, out) => [
    figureTable(rows, null, out),
    `${networks} networks with ${rulesOfNetwork} rules each; CPU and memory are those of the command`,
  ]);
}
