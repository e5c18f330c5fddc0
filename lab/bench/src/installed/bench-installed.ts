// `bench installed`: what users run, beside Docker's user-defined bridge and Swarm's overlay.

import { Hosts, system, versionsOf, withPackage } from '@skein/application';
import { seededRandom } from '@skein/swim';
import type { BenchRun } from '../bench-run';
import { inAnyOrder } from '../dataplane/run-order';
import { rowsOf, type FigureRow, type Sample } from '../figure';
import { ofPairs } from '../ratio';
import { prepareEgress } from './egress';
import { figures } from './figures';
import type { Figure } from './installed-figure';
import { preparePaths } from './paths';
import { prepareRootless } from './rootless';
import { bootSides, sides } from './sides';

export interface InstalledOptions extends BenchRun {
  readonly only: readonly Figure['group'][];
  /** Of lookups and transfers. The other figures get half as many. */
  readonly rounds: number;
  readonly seconds: number;
  readonly signal: AbortSignal;
}

export interface InstalledReport {
  readonly what: 'installed';
  /** No goal is missed. */
  readonly passed: boolean;
  readonly versions: string;
  readonly rows: readonly FigureRow[];
}

const preparations: Partial<Record<Figure['group'], typeof preparePaths>> = {
  tcp: preparePaths,
  http: preparePaths,
  egress: prepareEgress,
  rootless: prepareRootless,
};

export async function benchInstalled(options: InstalledOptions): Promise<InstalledReport> {
  const { home, signal, only, progress } = options;
  const run = { home, signal, step: progress, detail: progress };
  const hostSystem = await system('bench', 'debian-13', run);
  const hosts = new Hosts({ home, system: hostSystem, hasSites: false, signal });
  return withPackage(run, async (debianPackage): Promise<InstalledReport> => {
    progress('boot the hosts, and install Skein');
    await bootSides(hosts, debianPackage);
    const versions = await versionsOf(hosts, 'h2');
    const rows: FigureRow[] = [];
    const wanted = figures.filter(({ group }) => only.includes(group));
    // Groups with the same preparation share it, since it can run only once.
    const parts = Map.groupBy(wanted, ({ group }) => preparations[group] ?? group);
    for (const [part, ofPart] of parts) {
      const removePaths = typeof part === 'string' ? undefined : await part(hosts, home);
      for (const figure of ofPart) rows.push(...(await interleaved(hosts, figure, options)));
      await removePaths?.();
    }
    return { what: 'installed', passed: rows.every(({ met }) => met !== false), versions, rows };
  }).finally(() => hosts.stop());
}

async function interleaved(
  hosts: Hosts,
  { figure, title, peerName = 'bridge', group, measures, prepare, measure }: Figure,
  { rounds, seconds, progress }: InstalledOptions,
): Promise<FigureRow[]> {
  const samples = { skein: [] as Sample[], peer: [] as Sample[] };
  const random = seededRandom(1);
  const isLong = ['compose', 'withdrawal', 'shutdown', 'boot'].includes(group);
  const measured = sides.filter(({ name }) => name === 'skein' || peerName !== null);
  const undo = await prepare?.(hosts);
  // A resolver is slower in its first seconds.
  if (group === 'lookups') for (const side of sides) await measure(hosts, side, seconds);
  for (let round = 1; round <= (isLong ? Math.ceil(rounds / 2) : rounds); round += 1) {
    for (const side of inAnyOrder(random, measured))
      samples[side.name].push(await measure(hosts, side, seconds));
    progress(`${title}, round ${round}`);
  }
  await undo?.();
  const rowTitle = peerName === null ? title : `${title} (${peerName})`;
  return rowsOf({ figure, title: rowTitle }, measures, samples, ofPairs);
}
