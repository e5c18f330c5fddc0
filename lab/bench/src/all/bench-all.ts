// `bench all`: runs the parts of the other benchmarks that have a goal, one after the other, and collects them in one table.

import { buildInfo, type BuildInfo } from '@skein/machine';
import { interruptible, machineOf, type BenchRun } from '../bench-run';
import { benchDataplane } from '../dataplane/bench-dataplane';
import { benchDocker } from '../docker/bench-docker';
import type { EtcdPrograms } from '../etcd-clients';
import type { FigureRow } from '../figure';
import { benchFootprint, type ProcessFootprint } from '../footprint/bench-footprint';
import { benchInstalled } from '../installed/bench-installed';
import { installedGroups } from '../installed/installed-figure';
import { measureLeaderLoss } from '../kills/leader-loss';
import type { LimitRow } from '../limit-rows';
import type { Machine } from '../machine';
import { planOf, type Group } from '../plan';
import { ofMedians, type Ratio } from '../ratio';
import { benchRuntimes } from '../runtimes/bench-runtimes';
import { runInWorld } from '../world';
import { goalRows, goals, type GoalGroup, type GoalRow, type GroupResult } from './goals';

export interface AllOptions extends BenchRun {
  readonly quick: boolean;
  readonly only: readonly GoalGroup[];
  /** Of the installed hosts. */
  readonly rounds?: number | undefined;
  /** The programs of etcd, or why there are none. */
  readonly etcd: { readonly programs: EtcdPrograms | null; readonly reason?: string };
}

export interface AllReport {
  readonly what: 'all';
  readonly build: BuildInfo;
  readonly machine: Machine;
  /** Docker's version; null if its connects were not measured. */
  readonly engine: string | null;
  readonly quick: boolean;
  readonly seconds: number;
  readonly rows: readonly GoalRow[];
  /** The idle cluster by process. */
  readonly processes: readonly ProcessFootprint[];
}

type Result = GroupResult & Partial<Pick<AllReport, 'engine' | 'processes'>>;

export function benchAll(options: AllOptions): Promise<AllReport> {
  const { quick, only, etcd, progress } = options;
  return interruptible<AllReport>(async (signal) => {
    const startedAt = performance.now();
    const elapsed = (): number => Math.round((performance.now() - startedAt) / 1_000);
    const machine = machineOf(options, etcd.programs?.server);
    const rows: GoalRow[] = [];
    const processes: ProcessFootprint[] = [];
    let engine: string | null = null;
    for (const group of only) {
      // A group that cannot run here must not cost the results of the others.
      const result = await measure(group, options, signal).catch((thrown: unknown): Result => ({
        rows: [],
        reason: (thrown as Error).message,
      }));
      signal.throwIfAborted();
      rows.push(...goalRows(group, result));
      processes.push(...(result.processes ?? []));
      engine = result.engine ?? engine;
      progress(`${group}: done at ${elapsed()} s`);
    }
    const seconds = elapsed();
    return { what: 'all', build: buildInfo, machine, engine, quick, seconds, rows, processes };
  });
}

async function measure(
  group: GoalGroup,
  options: AllOptions,
  signal: AbortSignal,
): Promise<Result> {
  const { home, path, quick, etcd, progress } = options;
  const common = { home, path, progress };
  const kills = quick ? 1 : 7;
  const store = async (...only: Group[]): Promise<readonly FigureRow[]> => {
    const plan = {
      ...planOf({ quick, only, kills, ...(quick ? {} : { rounds: 3, durationMs: 2_500 }) }),
      figures: goals.store.map(([figure]) => figure),
      withEtcdApi: false,
    };
    return (await runInWorld({ ...common, plan, etcd: etcd.programs })).rows;
  };
  switch (group) {
    case 'installed': {
      const plan = { only: installedGroups, rounds: options.rounds ?? (quick ? 1 : 8), seconds: 1 };
      return benchInstalled({ ...common, ...plan, signal });
    }
    case 'store':
      return { rows: await store('puts', 'gets', 'transactions'), reason: etcd.reason };
    case 'failover': {
      const writes = await store('failover');
      const attaches = await measureLeaderLoss({ ...common, kills }, signal);
      return { rows: [...writes, ...attaches], reason: etcd.reason };
    }
    case 'docker': {
      const plan = {
        rounds: quick ? 2 : 20,
        containers: 0,
        only: ['warm' as const],
        withSwarm: false,
      };
      const { rows, ofBridge, engine } = await benchDocker({ ...common, ...plan });
      return { rows: rows.map((row) => comparedWith("docker's bridge", row, ofBridge)), engine };
    }
    case 'runtimes': {
      const { rows, lacking } = await benchRuntimes({ ...common, rounds: quick ? 1 : 20 });
      return { rows, reason: lacking['Podman'] };
    }
    case 'tcp': {
      const plan = { rounds: quick ? 1 : 10, seconds: 1, only: ['tcp-1'], withSwarm: false };
      const { rows } = await benchDataplane({ ...common, ...plan });
      return { rows: rows.map((row) => comparedWith('bare veth', row, null)) };
    }
    case 'swarm': {
      const only = goals.swarm.map(([figure]) => figure);
      const plan = { rounds: quick ? 1 : 3, seconds: 1, only, withSwarm: true };
      const { rows, withoutBigTcp } = await benchDataplane({ ...common, ...plan });
      return { rows, reason: withoutBigTcp ?? undefined };
    }
    case 'footprint':
      return benchFootprint({ ...common, quick });
  }
}

/** Makes one of the row's limits its peer. Without a ratio of pairs, the medians are compared. */
function comparedWith(limit: string, row: LimitRow, ofPairs: Ratio | null): FigureRow {
  const peer = row.others[limit] ?? null;
  const compared = ofPairs ?? ofMedians([row.skein?.median], [peer?.median]);
  return { ...row, peer, ratio: compared?.ratio ?? null, ratioError: compared?.error ?? null };
}
