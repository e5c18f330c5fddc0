// Boots a new cluster on each underlay, and runs the checks.

import { runCheck, type CheckReport } from '../check-report';
import { runAtBoot, warningsOf } from '../host-setup';
import { hostIds, Hosts, internetAddress } from '../hosts';
import { demandMachine, system, withPackage, type RunOptions } from '../systems';
import { checksOf } from './checks';
import { Cluster } from './cluster';
import { underlays } from './underlays';

export const underlayNames = underlays.map(({ name }) => name);
export const programsForUnderlays = ['wg-quick'];

export interface UnderlayReport {
  readonly name: string;
  readonly title: string;
  readonly passed: boolean;
  readonly checks: readonly CheckReport[];
}

export interface UnderlaysReport {
  readonly passed: boolean;
  readonly underlays: readonly UnderlayReport[];
}

/** A veth would pass packets of any size as long as they are not segmented. */
const segmentEarly = 'ip link set eth0 gso_max_segs 1';

export async function runUnderlays(options: RunOptions): Promise<UnderlaysReport> {
  const { home, only = underlayNames, signal } = options;
  await demandMachine('underlays', programsForUnderlays, signal);
  const hostSystem = await system('host', 'debian-13', options);
  return withPackage(options, async (debianPackage) => {
    const reports: UnderlayReport[] = [];
    for (const underlay of underlays.filter(({ name }) => only.includes(name))) {
      const { name, title } = underlay;
      const hosts = new Hosts({ home, system: hostSystem, hasSites: false, signal });
      const cluster = new Cluster(hosts, underlay, debianPackage);
      try {
        await prepare(cluster, home);
        const checks = await runChecks(cluster, options);
        reports.push({ name, title, passed: checks.every(({ passed }) => passed), checks });
      } finally {
        await hosts.stop();
      }
    }
    return { passed: reports.every(({ passed }) => passed), underlays: reports };
  });
}

async function prepare({ hosts, underlay }: Cluster, home: string): Promise<void> {
  await hosts.start();
  hosts.serveNames(internetAddress);
  for (const host of hostIds) {
    const script = `n=${host.slice(1)}; ${segmentEarly}\n${underlay.atBoot ?? ''}`;
    await hosts.prepareDisk(host, runAtBoot(script));
  }
  await underlay.prepare?.(hosts, home);
}

async function runChecks(
  cluster: Cluster,
  { signal, step, detail }: RunOptions,
): Promise<CheckReport[]> {
  const reports: CheckReport[] = [];
  for (const { name, run, isNeeded } of checksOf(cluster.underlay)) {
    step(`${cluster.underlay.name}: ${name}`);
    const report = await runCheck(name, () => run(cluster));
    signal.throwIfAborted();
    reports.push(report);
    detail(report.text);
    if (report.passed) continue;
    for (const host of hostIds)
      for (const line of await warningsOf(cluster.hosts, host)) detail(line);
    if (isNeeded) break;
  }
  return reports;
}
