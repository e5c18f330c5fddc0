// Upgrades a cluster of an earlier release one process at a time, and then goes back, as described in docs/runbooks/upgrade.md, while
// containers and clients are active. SKEIN_OLD_BUILD is the folder of the built release.
// Runs alone: an old build's SQLite addon fits only the Node that started the tests.

import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import type { HostView } from '@skein/contracts';
import { ControlClient, createLayout } from '@skein/local-cluster';
import { eventually } from '@skein/waiting';
import { RunningBuild } from '../compatibility/running-build';
import { describeWherePossible } from '../support/where-possible';
import { Runbook } from './runbook';
import { Traffic, type Report } from './traffic';

const root = join(import.meta.dirname, '..', '..');
const old = process.env['SKEIN_OLD_BUILD'] ?? '';
const isBuilt = old !== '' && existsSync(join(old, 'dist', 'cli.js'));
const lacking = isBuilt ? null : 'needs the folder of a built earlier release in SKEIN_OLD_BUILD';

/** Errors that any restart causes: a host without its agent accepts no endpoints, and clients send a DELETE only once. */
const expectedErrors = /^(POST 409 host_not_up|DELETE (0|50\d) .*)$/;

describeWherePossible(lacking, 'a rolling upgrade', () => {
  let folder: string;
  let cluster: RunningBuild;
  let control: ControlClient;
  let traffic: Traffic;
  let runbook: Runbook;
  /** What the hosts had in the earlier release. Undefined if its agents report no features. */
  let oldFeatures: readonly string[] | undefined;

  const listHosts = async (): Promise<HostView[]> =>
    ((await cluster.rest('GET', '/v1/hosts')).body as { hosts?: HostView[] }).hosts ?? [];
  const oldHasEncryption = (): boolean => oldFeatures?.includes('encryption') === true;

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'skein-rolling-'));
    const data = join(folder, 'data');
    mkdirSync(data);
    const layout = createLayout({ managers: 3, hosts: 3, replicas: 2 });
    writeFileSync(join(data, 'layout.json'), JSON.stringify(layout));
    cluster = await RunningBuild.start(old, { data });
    control = await ControlClient.connect(join(cluster.dataDir, 'control.sock'));
    traffic = new Traffic(cluster, control);
    runbook = new Runbook(cluster, control);
    await traffic.prepare();
    const [host] = await listHosts();
    oldFeatures = host?.areFeaturesAssumed ? undefined : host?.features;
  });
  afterAll(async () => {
    control?.close();
    await cluster?.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  /** Prints the figures, which are useful for operators. */
  async function during(what: string, steps: () => Promise<void>): Promise<Report> {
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
  const expectUnharmed = ({ pings, lost, failed }: Report): void => {
    expect(pings.filter((pair) => pair.sent === 0 || pair.lost > 0)).toEqual([]);
    expect(lost).toEqual([]);
    expect(Object.keys(failed).filter((what) => !expectedErrors.test(what))).toEqual([]);
  };
  const forward = async (build: string): Promise<void> => {
    await runbook.managers(build);
    for (const name of ['ipam', 'registry', 'gateway'] as const) await runbook.service(name, build);
    await runbook.agents(build);
  };
  const back = async (build: string): Promise<void> => {
    await runbook.agents(build);
    for (const name of ['gateway', 'registry', 'ipam'] as const) await runbook.service(name, build);
    await runbook.managers(build);
  };

  it('restarts within one release', async () => {
    const report = await during('restart', async () => {
      await runbook.restart('nats');
      await forward(old);
    });
    expectUnharmed(report);
  });

  it('upgrades', async () => {
    const report = await during('upgrade', async () => {
      await runbook.backup(join(folder, 'before-upgrade.skein-backup'));
      await runbook.authority();
      await forward(root);
      cluster.installation.use('cli', root);
      await runbook.doctor();
    });
    expectUnharmed(report);
  });

  it('goes back, and keeps data that only the later release accepts', async () => {
    await traffic.attach('h2', 'my_db', 'late');
    cluster.installation.use('cli', old);
    const report = await during('return', () => back(old));
    expectUnharmed(report);
    const { body } = await cluster.rest('GET', '/v1/networks/steady/endpoints/my-db');
    expect(body).toMatchObject({ host: 'h2', state: 'live' });
  });

  it('corrects the features of hosts, also if agents change under an older registry', async () => {
    const become = (state: 'assumed' | 'reported'): Promise<void> =>
      eventually(async () => {
        const hosts = await listHosts();
        const states = hosts.map((host) => (host.areFeaturesAssumed ? 'assumed' : 'reported'));
        expect(states).toEqual([state, state, state]);
      }, 60_000);
    await runbook.agents(root);
    await runbook.managers(root);
    for (const name of ['ipam', 'registry', 'gateway'] as const) await runbook.service(name, root);
    await become('reported');
    await runbook.service('registry', old);
    await runbook.agents(old);
    await runbook.service('registry', root);
    if (oldFeatures === undefined) return become('assumed');
    await become('reported');
    await eventually(async () =>
      expect((await listHosts()).map(({ features }) => features)).toEqual(
        Array(3).fill(oldFeatures),
      ),
    );
  });

  it('attaches nothing in clear by an older registry to a network that has become encrypted', async () => {
    await runbook.agents(root);
    await cluster.rest('POST', '/v1/networks', { name: 'later' });
    const attach = async (host: string): Promise<number> =>
      (await cluster.rest('POST', '/v1/networks/later/endpoints', { host })).status;
    await control.call('stop', { process: 'registry-2' });
    await eventually(async () => expect(await attach('h1')).toBe(201));
    cluster.installation.use('registry', old);
    await control.call('start', { process: 'registry-2' });
    const changed = await cluster.rest('PATCH', '/v1/networks/later?wait=9000', {
      encrypted: true,
    });
    expect([changed.status, changed.body.encryptionStage]).toEqual([200, undefined]);
    await control.call('stop', { process: 'registry' });
    await eventually(async () =>
      expect((await cluster.rest('GET', '/v1/networks/later/endpoints')).status).toBe(200),
    );
    if (oldHasEncryption()) {
      await eventually(async () => expect(await attach('h2')).toBe(201));
      const netns = `sk-h2-${changed.body.vni}`;
      const { stdout } = await control.call('run', { netns, argv: ['ip', 'link'] });
      expect(stdout.match(/vxlan\d/g)).toEqual(['vxlan1']);
    } else expect(await attach('h2')).toBe(503);
    cluster.installation.use('registry', root);
    await control.call('start', { process: 'registry' });
    await runbook.restart('registry-2');
    await eventually(async () => expect(await attach('h2')).toBe(201));
  });

  it('never gives an encrypted network a clear device, under an older registry or agent', async () => {
    const spec = { name: 'secret', encrypted: true, subnets: [{ cidr: '10.73.0.0/24' }] };
    const { vni } = (await cluster.rest('POST', '/v1/networks', spec)).body;
    for (const host of ['h1', 'h2']) {
      const { netns } = await control.call('addContainer', { name: `secret-${host}` });
      const endpoint = { host, sandbox: { netns } };
      await cluster.rest('POST', '/v1/networks/secret/endpoints?wait=9000', endpoint);
    }
    const run = async (where: object, ...argv: string[]) =>
      (await control.call('run', { ...where, argv })).stdout;
    const state = async () => {
      // Its answer shows that the hosts have got their shares, unless they get none.
      await cluster.rest('POST', '/v1/networks/steady/endpoints', { host: 'h1' });
      const pinged = await run({ container: 'secret-h1' }, 'ping', '-c1', '-W2', '10.73.0.3');
      const links = await run({ netns: `sk-h1-${vni}` }, 'ip', 'link');
      return `${pinged.includes(' 1 received')} ${links.match(/vxlan\d/g)}`;
    };
    expect(await state()).toBe('true vxlan1');
    await runbook.service('registry', old);
    expect(await state()).toBe('true vxlan1');
    await runbook.service('registry', root);
    expect(await state()).toBe('true vxlan1');
    await runbook.agents(old);
    expect(await state()).toBe('true vxlan1');
    await runbook.service('registry', old);
    expect(await state()).toBe(oldHasEncryption() ? 'true vxlan1' : 'false null');
  });
});
