// Upgrades clusters of earlier releases one process at a time, and then goes back, as described in docs/runbooks/upgrade.md, while
// containers and clients are active. The first run builds those releases from their commits, which takes some minutes.
// Runs alone: it counts lost pings.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, describe, expect, it } from '@jest/globals';
import { lastRelease } from '@skein/application';
import { hostProtocolVersion } from '@skein/contracts';
import { lackingForEngines } from '@skein/docker-engines';
import { eventually } from '@skein/waiting';
import { describeWherePossible } from '../support/where-possible';
import { ConfinedContainers } from './confined-containers';
import { RestartedContainers } from './restarted-containers';
import { clusterOf, thisBuild } from './rolling-cluster';

describe.each([
  ['0.1.0', undefined],
  ['0.2.0', expect.stringMatching(/^0\.2\.0/)],
] as const)('a cluster of %s', (release, oldVersion) => {
  const rolling = clusterOf(release);
  const untilHostsAre = (version: unknown, protocolVersion: unknown): Promise<void> =>
    eventually(async () => {
      const found = (await rolling().hosts()).map((host) => [
        host.state,
        host.version,
        host.protocolVersion,
      ]);
      expect(found).toEqual(Array(3).fill(['up', version, protocolVersion]));
    }, 60_000);

  it('is upgraded without losing a ping or an endpoint', () => rolling().upgradeUnharmed());

  it('goes back, and keeps an endpoint that the later release has attached', async () => {
    const { cluster, traffic } = rolling();
    await traffic.attach('h2', 'my_db', 'late');
    await rolling().returnUnharmed();
    const { body } = await cluster.rest('GET', '/v1/networks/steady/endpoints/my_db');
    expect(body).toMatchObject({ host: 'h2', state: 'live' });
  });

  it('attaches endpoints with new agents under its old managers', async () => {
    const { runbook, traffic } = rolling();
    await rolling().unharmed('agents first', () => runbook.agents(thisBuild));
    await traffic.attach('h3', 'under-old', 'under-old');
  });

  it('corrects the releases of hosts that have registered at an older registry', async () => {
    const { runbook, old } = rolling();
    await runbook.services(thisBuild);
    await untilHostsAre(expect.stringMatching(/^0\.[3-9]|^[1-9]/), hostProtocolVersion);
    await runbook.service('registry', old);
    await runbook.agents(old);
    await runbook.service('registry', thisBuild);
    await untilHostsAre(oldVersion, undefined);
  });

  it('has old agents program the services, ports and rules that the new registry sends', async () => {
    const { cluster, control } = rolling();
    const change = async (path: string, request: object): Promise<void> => {
      const { body } = await cluster.rest('POST', `/v1/networks/shop/${path}?wait=9000`, request);
      expect(body).toMatchObject({ behind: [] });
    };
    await cluster.rest('POST', '/v1/networks', { name: 'shop', services: 'vip', policy: 'deny' });
    const { netns } = await control.call('addContainer', { name: 'shop-app' });
    await change('endpoints', { host: 'h1', service: 'app', sandbox: { netns } });
    await change('services/app/ports', { ports: ['8080:80'] });
    const rules = ['outside', 'via=forward'].map((from) => ({ from, to: 'service=app' }));
    await change('policy', { rules });
  });

  it('never gives an encrypted network a clear device, with any mix of registry and agents', async () => {
    const { cluster, control, runbook, old } = rolling();
    await runbook.agents(thisBuild);
    const spec = { name: 'secret', encrypted: true, subnets: [{ cidr: '10.73.0.0/24' }] };
    const { vni } = (await cluster.rest('POST', '/v1/networks', spec)).body;
    for (const host of ['h1', 'h2']) {
      const { netns } = await control.call('addContainer', { name: `secret-${host}` });
      const endpoint = { host, sandbox: { netns } };
      await cluster.rest('POST', '/v1/networks/secret/endpoints?wait=9000', endpoint);
    }
    const run = async (where: object, ...argv: string[]): Promise<string> =>
      (await control.call('run', { ...where, argv })).stdout;
    const state = async (): Promise<string> => {
      // Its answer shows that the hosts have got their shares.
      await cluster.rest('POST', '/v1/networks/steady/endpoints', { host: 'h1' });
      const pinged = await run({ container: 'secret-h1' }, 'ping', '-c1', '-W2', '10.73.0.3');
      const links = await run({ netns: `sk-h1-${vni}` }, 'ip', 'link');
      return `${pinged.includes(' 1 received')} ${links.match(/vxlan\d/g)}`;
    };
    expect(await state()).toBe('true vxlan1');
    await runbook.service('registry', old);
    expect(await state()).toBe('true vxlan1');
    await runbook.service('registry', thisBuild);
    expect(await state()).toBe('true vxlan1');
    await runbook.agents(old);
    expect(await state()).toBe('true vxlan1');
    await runbook.service('registry', old);
    expect(await state()).toBe('true vxlan1');
  });
});

describeWherePossible(lackingForEngines(), 'a cluster of 0.3.0 whose containers restart', () => {
  const rolling = clusterOf('0.3.0', { engines: true });
  let containers: RestartedContainers;
  const takeTurns = (): Promise<void> => containers.takeTurns();

  beforeAll(async () => {
    containers = new RestartedContainers(rolling().cluster);
    await containers.prepare();
  });

  it('is upgraded without losing a ping or an address', () => rolling().upgradeUnharmed(takeTurns));

  it('goes back without losing a ping or an address', () => rolling().returnUnharmed(takeTurns));

  it('restarts containers with a new agent under its old managers', () =>
    rolling().unharmed('an agent first', async () => {
      await rolling().runbook.agents(thisBuild, ['h2']);
      await takeTurns();
    }));

  it('has no address that is lost or held twice', () =>
    eventually(async () => {
      const { body } = await rolling().cluster.rest('POST', '/v1/addresses:audit', {});
      expect(body.findings).toEqual([]);
    }));

  it('lets a rule by domain name open nothing on an old host, and says so before', async () => {
    const { cluster, runbook, control } = rolling();
    await runbook.services(thisBuild);
    cluster.installation.use('cli', thisBuild);
    const allow = (to: string) =>
      cluster.skein('policy', 'allow', 'ci', '--from', 'any', '--to', to);
    await cluster.told('network', 'create', 'ci', '--outbound', '--policy', 'deny');
    const namingHost = expect.stringContaining('h1');
    expect(await allow('domain=*.test')).toMatchObject({ code: 0, stderr: namingHost });
    const { netns } = await control.call('addContainer', { name: 'job' });
    const endpoint = { host: 'h1', sandbox: { netns } };
    const { body } = await cluster.rest('POST', '/v1/networks/ci/endpoints?wait=9000', endpoint);
    expect(body).toMatchObject({ behind: [] });
    const { code, stderr } = await allow('domain=example.com');
    expect([code === 0, stderr]).toEqual([false, namingHost]);
    const ping = { container: 'job', argv: ['ping', '-c1', '-W2', '192.0.2.254'] };
    expect(await control.call('run', ping)).toMatchObject({ code: 1 });
    await allow('outside');
    expect(await control.call('run', ping)).toMatchObject({ code: 0 });
  });
});

for (const release of ['0.4.0', '0.5.0'] as const)
  describeWherePossible(
    lackingForEngines(),
    `a cluster of ${release} with confined containers`,
    () => {
      const rolling = clusterOf(release, { engines: true });
      let containers: ConfinedContainers;
      const check = (): Promise<void> => containers.check();

      beforeAll(async () => {
        containers = new ConfinedContainers(rolling().cluster, rolling().control);
        await containers.prepare();
      });

      it('is upgraded, and its containers are then like new ones', async () => {
        await rolling().upgradeUnharmed(check);
        await containers.start('late');
        await containers.expectLikeNew('late');
      });

      it('goes back, and they stay confined', async () => {
        await rolling().returnUnharmed(() => containers.check(true));
        await containers.start('last');
        await containers.check(true);
      });
    },
  );

// test/hosts/upgrade takes this release through the same with every feature.
describe(`a cluster of ${lastRelease}`, () => {
  const rolling = clusterOf(lastRelease);

  it('is upgraded without losing a ping or an endpoint', () => rolling().upgradeUnharmed());

  it('goes back without losing a ping or an endpoint', () => rolling().returnUnharmed());
});

describe('a cluster of 0.3.0 whose links shrink during its upgrade', () => {
  const rolling = clusterOf('0.3.0');

  const untilWorksWith = (mtu: number): Promise<void> =>
    eventually(async () => {
      const { cluster } = rolling();
      const hosts = await rolling().hosts();
      expect(hosts.map(({ underlayMtu }) => underlayMtu)).toContain(1_280);
      for (const { id: host } of hosts) {
        const { body } = await cluster.rest('POST', '/v1/networks/small/endpoints', { host });
        expect(body.behind).toEqual([]);
      }
      expect((await cluster.rest('GET', '/v1/networks/small')).body.effectiveMtu).toBe(mtu);
      const { pairs } = (await cluster.rest('GET', '/v1/reachability')).body;
      expect(pairs).toMatchObject(Array(6).fill({ state: 'ok' }));
    }, 60_000);

  it('gets a smaller MTU only when all agents can program it', async () => {
    const { cluster, runbook, control } = rolling();
    await cluster.rest('POST', '/v1/networks', { name: 'small' });
    await runbook.authority();
    await runbook.services(thisBuild);
    await runbook.agents(thisBuild, ['h1']);
    const argv = ['ip', 'link', 'set', 'eth0', 'mtu', '1280'];
    for (const host of ['h1', 'h2', 'h3'])
      await control.call('run', { netns: `host-${host}`, argv, timeoutMs: 10_000 });
    await untilWorksWith(1_280);
    await runbook.agents(thisBuild, ['h2', 'h3']);
    await untilWorksWith(1_230);
  });
});

describe('a cluster of an early build of 0.1.0', () => {
  const rolling = clusterOf('an early 0.1.0');

  it('is upgraded without losing a ping or an endpoint', () => rolling().upgradeUnharmed());

  it('has new agents wait and say why while its old registry is back, and loses no ping', async () => {
    const { cluster, runbook, old } = rolling();
    const { pings } = await rolling().during('old registry', async () => {
      await runbook.service('registry', old);
      const log = join(cluster.dataDir, 'logs', 'agent-h1.log');
      await eventually(async () =>
        expect(readFileSync(log, 'utf8')).toContain('too old for this agent: upgrade them first'),
      );
      await runbook.service('registry', thisBuild);
      await eventually(async () => {
        const attached = await cluster.rest('POST', '/v1/networks/steady/endpoints', {
          host: 'h1',
        });
        expect(attached.status).toBe(201);
      }, 60_000);
    });
    expect(pings.filter(({ sent, lost }) => sent === 0 || lost > 0)).toEqual([]);
  });
});
