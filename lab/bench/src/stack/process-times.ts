// Processor time of each process of a local cluster, read from outside its namespaces, and of this process.

import { readdirSync, readFileSync } from 'node:fs';
import { outerPids, type LocalCluster } from '@skein/local-cluster';

/**
 * Milliseconds of user and system time by name: `gateway`, `registry`, `ipam`, `consensus-m1`, `nats`, `agent-h1`, `client` for this
 * process, and `programs` for the programs that the services have run.
 */
export type ProcessTimes = Readonly<Record<string, number>>;

/** The kernel's ticks are 10 ms on every Linux that Node supports. */
const msPerTick = 10;

export class ProcessClock {
  private constructor(private readonly pids: ReadonlyMap<string, number>) {}

  static async of(cluster: LocalCluster): Promise<ProcessClock> {
    const { processes } = await cluster.control.call('status', {});
    const outside = outerPids(cluster.record.supervisor.pid);
    const pids = new Map([['supervisor', cluster.record.supervisor.pid]]);
    for (const { name, pid } of processes) {
      const found = pid === null ? undefined : outside.get(pid);
      if (found !== undefined) pids.set(name, found);
    }
    return new ProcessClock(pids);
  }

  read(): ProcessTimes {
    const { user, system } = process.cpuUsage();
    const times: Record<string, number> = { client: (user + system) / 1_000 };
    let programs = 0;
    const children = childrenByParent();
    for (const [name, pid] of this.pids) {
      times[name] = cpuMs(pid).own;
      if (name !== 'supervisor') programs += descendantsMs(pid, children);
    }
    return { ...times, programs };
  }
}

export async function timesOf<Result>(
  cluster: LocalCluster,
  action: () => Promise<Result>,
): Promise<{ result: Result; times: ProcessTimes }> {
  const clock = await ProcessClock.of(cluster);
  const before = clock.read();
  const result = await action();
  return { result, times: timesBetween(before, clock.read()) };
}

export function timesBetween(before: ProcessTimes, after: ProcessTimes): ProcessTimes {
  return Object.fromEntries(
    Object.entries(after).map(([name, ms]) => [name, ms - (before[name] ?? 0)]),
  );
}

function childrenByParent(): Map<number, number[]> {
  const children = new Map<number, number[]>();
  for (const pid of readdirSync('/proc').map(Number).filter(Number.isInteger)) {
    const parent = Number(statFields(pid)[1]);
    children.set(parent, [...(children.get(parent) ?? []), pid]);
  }
  return children;
}

/** Of all descendants, running or ended. Agents start their commands from shells that keep running. */
export function descendantsMs(pid: number, children = childrenByParent()): number {
  return (children.get(pid) ?? []).reduce(
    (sum, child) => sum + cpuMs(child).own + descendantsMs(child, children),
    cpuMs(pid).ended,
  );
}

/** Of the process itself, and of its children that have ended. */
export function cpuMs(pid: number): { own: number; ended: number } {
  const ticks = statFields(pid).slice(11, 15).map(Number);
  const [user = 0, system = 0, endedUser = 0, endedSystem = 0] = ticks;
  return { own: (user + system) * msPerTick, ended: (endedUser + endedSystem) * msPerTick };
}

/** The fields of `stat` after the program's name. None if the process has ended. */
function statFields(pid: number): string[] {
  try {
    const stat = readFileSync(`/proc/${pid}/stat`, 'utf8');
    return stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  } catch {
    return [];
  }
}

export function addTimes(sums: ProcessTimes, more: ProcessTimes): ProcessTimes {
  const all = { ...sums };
  for (const [name, ms] of Object.entries(more)) all[name] = (all[name] ?? 0) + ms;
  return all;
}
