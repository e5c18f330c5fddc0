// A local cluster of the last release, with traffic, for the trials of a rolling upgrade.

import { join } from 'node:path';
import { afterAll, beforeAll, expect } from '@jest/globals';
import { earlierRelease, type Release } from '@skein/application';
import { ControlClient, createLayout } from '@skein/local-cluster';
import { RunningBuild } from '../compatibility/running-build';
import { Runbook } from './runbook';
import { Traffic, type Report } from './traffic';

export const thisBuild = join(import.meta.dirname, '..', '..');
/** Enough for the download of an earlier release's packages, and its build. */
const startLimitMs = 900_000;
/** Errors that any restart causes: a host without its agent accepts no endpoints, and clients send a DELETE only once. */
const expectedErrors = /^(POST 409 host_not_up|DELETE (0|50\d) .*)$/;

class RollingCluster {
  readonly traffic: Traffic;
  readonly runbook: Runbook;

  constructor(
    readonly cluster: RunningBuild,
    readonly control: ControlClient,
  ) {
    this.traffic = new Traffic(cluster, control);
    this.runbook = new Runbook(cluster, control);
  }

  upgradeUnharmed(): Promise<void> {
    const { cluster, runbook } = this;
    return this.unharmed('upgrade', async () => {
      await runbook.backup(join(cluster.dataDir, 'before-upgrade.skein-backup'));
      await runbook.authority();
      await runbook.services(thisBuild);
      await runbook.agents(thisBuild);
      cluster.installation.use('cli', thisBuild);
      await runbook.doctor();
    });
  }

  async unharmed(what: string, steps: () => Promise<void>): Promise<void> {
    const { pings, lost, failed } = await this.#during(what, steps);
    expect(pings).not.toEqual([]);
    expect(pings.filter((pair) => pair.sent === 0 || pair.lost > 0)).toEqual([]);
    expect(lost).toEqual([]);
    expect(Object.keys(failed).filter((error) => !expectedErrors.test(error))).toEqual([]);
  }

  /** Prints the figures, which are useful for operators. */
  async #during(what: string, steps: () => Promise<void>): Promise<Report> {
    const { traffic } = this;
    const startedAt = performance.now();
    traffic.start();
    // Otherwise the traffic of a failed test would go on during the next.
    await steps().catch(async (thrown: unknown) => {
      await traffic.stop();
      throw thrown;
    });
    const report = await traffic.stop();
    const { pings, ...requests } = report;
    const sum = (counts: number[]) => counts.reduce((total, each) => total + each, 0);
    const figures = {
      seconds: Math.round((performance.now() - startedAt) / 1_000),
      pings: sum(pings.map(({ sent }) => sent)),
      lostPings: sum(pings.map(({ lost }) => lost)),
      ...requests,
    };
    process.stderr.write(`${what}: ${JSON.stringify(figures)}\n`);
    return report;
  }
}

/** Starts a cluster of this release for the tests of the current group. */
export function clusterOf(release: Release): () => RollingCluster {
  let rolling: RollingCluster;
  beforeAll(async () => {
    const { signal } = new AbortController();
    const old = await earlierRelease('build', release, { home: thisBuild, signal });
    const layout = createLayout({ managers: 3, hosts: 3, replicas: 2 });
    const cluster = await RunningBuild.start(old, { layout });
    const control = await ControlClient.connect(join(cluster.dataDir, 'control.sock'));
    rolling = new RollingCluster(cluster, control);
    await rolling.traffic.prepare();
  }, startLimitMs);
  afterAll(async () => {
    rolling?.control.close();
    await rolling?.cluster.stop();
  });
  return () => rolling;
}
