// skein bench addresses and resync: measures a whole cluster, and prints results, goals and the CPU time of each process.

import { resolve } from 'node:path';
import {
  addressGroups,
  addressNames,
  benchAddresses,
  benchResync,
  type StackReport,
} from '@skein/bench';
import { counted, type Output } from '@skein/cli-output';
import { figureTable, measurements, show, type BenchOptions } from './bench';
import { pathWithEtcd } from './provided';

export async function benchStack(
  what: 'addresses' | 'resync',
  options: BenchOptions,
): Promise<void> {
  const { run, store, build, quick } = options;
  const path = store === undefined ? run.path : await pathWithEtcd(run.path, run.home);
  const shared = { ...run, path };
  const rounds = options.rounds ?? (quick ? 1 : 3);
  const report =
    what === 'resync'
      ? await benchResync({ ...shared, rounds, endpoints: quick ? 1_000 : 10_000 })
      : await benchAddresses({
          ...shared,
          store,
          build: build === undefined ? undefined : resolve(build),
          plan: {
            rounds,
            // Ten processes compile frequently used code at first, which takes a seventh of the CPU time in the first seconds.
            warmUpMs: quick ? 300 : 2_000,
            durationMs: (options.duration ?? (quick ? 1 : 5)) * 1_000,
            only: measurements(options.only ?? addressGroups, addressNames),
          },
        });
  show(options, report, reportText);
}

function reportText(report: StackReport, out: Output): string[] {
  const { hosts, store, rows, costs, failures } = report;
  const peer = store ?? report.build;
  const names = [...new Set(costs.flatMap(({ us }) => Object.keys(us)))].sort();
  const spent = out.table(
    ['processor time each, µs', ...costs.map(({ figure }) => figure)],
    [
      ...names.map((name) => [name, ...costs.map(({ us }) => String(Math.round(us[name] ?? 0)))]),
      ['all', ...costs.map(({ totalUs }) => String(Math.round(totalUs)))],
    ],
    'nothing was measured',
  );
  const stage = `three managers, ${hosts} hosts; everything, the client too, shares this machine`;
  const foot = failures === 0 ? stage : `${stage}; ${counted(failures, 'request')} failed`;
  return [figureTable(rows, peer === undefined ? null : `on ${peer}`, out), spent, foot];
}
