// skein bench page: the time until each view of the web page is usable, in the largest cluster.

import { benchPage } from '@skein/bench';
import { limits } from '@skein/contracts';
import { figureTable, show, type BenchOptions } from './bench';

export async function benchPageCommand(options: BenchOptions): Promise<void> {
  const { run, quick, rounds = quick ? 1 : 3 } = options;
  const size = quick
    ? { networks: 5, events: 1_000 }
    : { networks: limits.networks, events: 1_000_000 };
  const report = await benchPage({ ...run, ...size, rounds });
  show(options, report, ({ rows, networks, endpoints, events }, out) => [
    figureTable(rows, null, out),
    `${networks} networks, ${endpoints} endpoints and ${events} events; each view is opened in a new tab`,
  ]);
}
