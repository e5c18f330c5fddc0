// Runs clustered databases and queues through faults on booted hosts, one system at a time.
// The same files run on Docker's bridge meanwhile, as the control.

import { join } from 'node:path';
import { secondsSince } from '../checks';
import { warningsOf } from '../host-setup';
import { Hosts } from '../hosts';
import { demandMachine, system as rootFileSystem, withPackage, type RunOptions } from '../systems';
import { firstStart } from './events';
import { fileWithPorts } from './mapped-ports';
import { outcomeText, problemOf, tally, type EventOutcome, type History } from './outcomes';
import { Project, type Driver } from './project';
import { rows, type Row } from './rows';
import { restoreCluster, startHosts } from './world';

export const programsForClusters = ['openssl'];

interface EventReport {
  readonly row: string;
  readonly event: string;
  readonly skein: EventOutcome;
  readonly bridge: EventOutcome;
  readonly problem: string | undefined;
}

export interface ClustersReport {
  readonly passed: boolean;
  readonly events: readonly EventReport[];
}

const notRun: EventOutcome = { problem: 'an earlier event has failed' };

export async function runClusters(options: RunOptions): Promise<ClustersReport> {
  const { home, signal, only, step: say } = options;
  const isChosen = (row: Row): boolean =>
    only?.some((name) => name === row.name || name === row.system.name) ?? true;
  await demandMachine('clusters', programsForClusters, signal);
  const image = await rootFileSystem('clusters', 'debian-13', options);
  const system = await rootFileSystem('host', 'debian-13', options);
  const hosts = new Hosts({ home, system, hasSites: false, signal });
  return withPackage(options, async (debianPackage) => {
    say('boot a manager, three workers, and a host for the control');
    await startHosts(hosts, { home, image, debianPackage });
    const trial = new Trial(hosts, options);
    const events: EventReport[] = [];
    for (const row of rows.filter(isChosen)) {
      say(row.name);
      events.push(...(await trial.compare(row)));
    }
    return { passed: events.every(({ problem }) => problem === undefined), events };
  }).finally(() => hosts.stop());
}

class Trial {
  /** Rows with the same files share a control. */
  readonly #controls = new Map<string, EventOutcome[]>();

  constructor(
    private readonly hosts: Hosts,
    private readonly options: RunOptions,
  ) {}

  async compare(row: Row): Promise<EventReport[]> {
    const files = `${row.system.name} ${row.variant.hasHostnames} ${row.variant.hasPorts}`;
    await this.#writeFiles(row);
    const [onSkein, onBridge] = await Promise.all([
      this.#run(row, 'skein'),
      this.#controls.get(files) ?? this.#run(row, 'bridge'),
    ]);
    this.#controls.set(files, onBridge);
    return row.system.events.map(({ name, sparesLeader = false }, at) => {
      const skein = onSkein[at] ?? notRun;
      const bridge = onBridge[at] ?? notRun;
      const problem = problemOf(skein, bridge, sparesLeader);
      return { row: row.name, event: name, skein, bridge, problem };
    });
  }

  async #writeFiles(row: Row): Promise<void> {
    const { home } = this.options;
    await this.hosts.outside(
      `mkdir -p "$world/projects/$1"; cd "$world/projects/$1"; cp -r "$2/." "$3" .; chmod -R a+rX .
       ${row.system.setup ?? ''}
       ${row.variant.hasHostnames ? '' : "sed -i '/^ *hostname:/d' compose.yml"}
       ${row.variant.hasPorts ? 'echo "$4" >compose.override.yml' : ''}`,
      projectNameOf(row),
      join(home, row.system.folder),
      join(home, 'lab/application/clusters/client'),
      fileWithPorts(row.system),
    );
  }

  /** Returns the outcomes of the events, up to the first that fails. */
  async #run(row: Row, driver: Driver): Promise<EventOutcome[]> {
    const { signal, detail } = this.options;
    const project = new Project(this.hosts, driver, { ...row.system, name: projectNameOf(row) });
    const outcomes: EventOutcome[] = [];
    await project.copyFiles();
    try {
      if (driver === 'skein') await row.variant.createNetwork?.(project);
      for await (const outcome of this.#events(row, project)) outcomes.push(outcome);
    } catch (thrown) {
      signal.throwIfAborted();
      outcomes.push({ problem: String(thrown) });
      const warnings = await Promise.all(
        project.ownHosts.map((host) => warningsOf(this.hosts, host)),
      );
      for (const line of [String(thrown), ...(await project.logs()), ...warnings.flat()])
        detail(`${driver}: ${line}`);
    }
    if (driver === 'skein') await restoreCluster(this.hosts);
    await project.remove();
    return outcomes;
  }

  async *#events({ system, variant }: Row, project: Project): AsyncGenerator<EventOutcome> {
    let counted = 0;
    for (const event of system.events) {
      const startedAt = performance.now();
      const before = await project.addresses();
      await event.run(project, system.failOver);
      await project.untilWhole();
      if (event === firstStart && project.driver === 'skein') await variant.checkNetwork?.(project);
      const history = await project.ask<History>('history');
      const after = await project.addresses();
      const changedAddresses = before.filter((line) => !after.includes(line)).length;
      const outcome = { ...tally(history, counted), changedAddresses };
      counted = history.writes.length;
      this.options.detail(
        `${project.driver}: ${event.name} took ${secondsSince(startedAt)} s: ${outcomeText(outcome)}`,
      );
      yield outcome;
    }
  }
}

const projectNameOf = ({ system, variant }: Row): string => `${system.name}-${variant.name}`;
