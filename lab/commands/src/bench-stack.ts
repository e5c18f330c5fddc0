// skein bench addresses and resync: measures a whole cluster, and prints results, goals and the CPU time of each process.

import { resolve } from 'node:path';
import { addressGroups, benchAddresses, benchResync, type StackReport } from '@skein/bench';
import { stderr } from '@skein/machine';
import { counted, Output } from '@skein/cli-output';
import { cells, machineLine, type BenchOptions } from './bench';
import { pathWithEtcd } from './provided';

export async function benchStack(
  what: 'addresses' | 'resync',
  options: BenchOptions,
): Promise<void> {
  const { home, json, store, build, quick = false, profile } = options;
  const path = store === undefined ? options.path : await pathWithEtcd(options.path, home);
  const out = new Output(json);
  const parts = {
    home,
    path,
    progress: (text: string): void => stderr.line(text),
    ...(profile === undefined ? {} : { profileDir: resolve(profile) }),
  };
  const rounds = options.rounds ?? (quick ? 1 : 3);
  const report =
    what === 'resync'
      ? await benchResync({ ...parts, rounds, endpoints: quick ? 1_000 : 10_000 })
      : await benchAddresses({
          ...parts,
          store,
          build: build === undefined ? undefined : resolve(build),
          plan: {
            rounds,
            // Ten processes compile frequently used code at first, which takes a seventh of the CPU time in the first seconds.
            warmUpMs: quick ? 300 : 2_000,
            durationMs: (options.duration ?? (quick ? 1 : 5)) * 1_000,
            only: options.only ?? addressGroups,
          },
        });
  out.show(report, (shown) => reportText(shown, out));
}

function reportText(report: StackReport, out: Output): string {
  const { machine, hosts, store, rows, costs, failures } = report;
  const peer = store ?? report.build;
  const ofPeer = peer === undefined ? [] : [`on ${peer}`, 'ratio'];
  const figures = out.table(
    ['what', 'measure', 'skein', ...ofPeer, 'goal', ''],
    rows.map((row, at) => cells(row, rows[at - 1], peer !== undefined)),
    'nothing was measured',
  );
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
  return `${machineLine(machine)}\n\n${figures}\n\n${spent}\n\n${foot}`;
}
