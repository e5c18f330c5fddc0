// `bench addresses`: measures attaches through REST and address allocations through NATS on a whole cluster with agents and kernels, and
// the processor time of each process. The benchmark's own processor time is listed too, since it shares the machine. With `store` or
// `build`, a second cluster takes turns with the first in each round, since the machine's speed varies more than the two differ.

import { join } from 'node:path';
import { findProgram } from '@skein/local-cluster';
import { interruptible, machineOf, type BenchRun } from '../bench-run';
import { rowsOf, type FigureRow } from '../figure';
import type { Machine } from '../machine';
import { ofPairs } from '../ratio';
import { AddressBench, hosts, type AddressPlan, type CostRow } from './address-bench';
import { addressFigures, measuresOf } from './address-figures';

export interface AddressBenchOptions extends BenchRun {
  readonly plan: AddressPlan;
  readonly store?: 'etcd' | undefined;
  /** Another clone that is set up, such as that of the last release. */
  readonly build?: string | undefined;
}

export interface StackReport {
  readonly what: 'addresses' | 'resync';
  readonly machine: Machine;
  readonly hosts: number;
  /** `etcd`: `peer` in the rows is Skein on an external etcd. */
  readonly store: 'etcd' | null;
  /** If present, `peer` in the rows is Skein from this folder. */
  readonly build?: string;
  readonly rows: readonly FigureRow[];
  readonly costs: readonly CostRow[];
  readonly failures: number;
  readonly missed: number;
}

export async function benchAddresses(options: AddressBenchOptions): Promise<StackReport> {
  const { plan, store, build, profileDir, ...shared } = options;
  const { home, path } = shared;
  const figures = addressFigures.filter(
    ({ group, figure }) => plan.only.includes(group) || plan.only.includes(figure),
  );
  return interruptible(async (signal) => {
    const etcd = store === undefined ? null : findProgram('etcd', home, path);
    const machine = machineOf(options, etcd);
    const own = new AddressBench(plan, { ...shared, profileDir });
    const peerName = store ?? build;
    const peer =
      peerName === undefined
        ? undefined
        : new AddressBench(plan, {
            path,
            store,
            home: build ?? home,
            progress: (text) => shared.progress(`${peerName}: ${text}`),
            profileDir: profileDir === undefined ? undefined : join(profileDir, store ?? 'build'),
          });
    for (const figure of figures) {
      let round = 1;
      const interleaved = async (...benches: AddressBench[]): Promise<void> => {
        for (; round <= plan.rounds && !benches.some(({ isFull }) => isFull); round += 1) {
          signal.throwIfAborted();
          for (const bench of round % 2 === 0 ? benches.toReversed() : benches)
            await bench.measureRound(figure, round);
        }
      };
      while (round <= plan.rounds) {
        await own.inNewCluster(signal, () =>
          peer === undefined || (store !== undefined && figure.isLarge === true)
            ? interleaved(own)
            : peer.inNewCluster(signal, () => interleaved(own, peer)),
        );
      }
    }
    const rows = figures.flatMap((each) => {
      const samples = { skein: own.samplesOf(each), peer: peer?.samplesOf(each) ?? [] };
      return rowsOf({ figure: each.figure, title: each.title }, measuresOf(each), samples, ofPairs);
    });
    const costsOfPeer = peer?.costs(figures) ?? [];
    return {
      what: 'addresses',
      machine,
      hosts: hosts.length,
      store: store ?? null,
      ...(build === undefined ? {} : { build }),
      rows,
      costs: [
        ...own.costs(figures),
        ...costsOfPeer.map((cost) => ({ ...cost, figure: `${cost.figure}, on ${peerName}` })),
      ],
      failures: own.failures + (peer?.failures ?? 0),
      missed: rows.filter(({ met }) => met === false).length,
    };
  });
}
