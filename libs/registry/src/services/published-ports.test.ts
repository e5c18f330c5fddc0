// Published ports, by request and by label, with a store in memory and simulated agents.

import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals';
import { keys, networkSpecSchema, noNetwork } from '@skein/contracts';
import { formatPort } from '@skein/share';
import { settled } from '../../test/records';
import { context, World } from '../../test/world';
import { keepIdlePortsMs } from './port-labels';
import { removalReportMs } from './port-refusals';

let world: World;
const features = ['ports', 'ipv6'];

beforeEach(async () => {
  world = await World.open();
  await world.network('n1', 'web');
  await world.network('n2', 'shop');
  await world.network('n3', 'closed', { internal: true });
  for (const id of ['h1', 'h2']) await world.host(id, { features });
  await world.host('h3', { features, labels: { role: 'edge' } });
  await world.attach('web', 'h1', { name: 'a', service: 'api' });
  await world.attach('shop', 'h1', { name: 'b', service: 'api' });
});
afterEach(() => world.close());

const publish = (network: string, ports: string, more: object = {}, { domain } = world) =>
  domain.ports.publish(
    { network, service: 'api', ports: [ports], waitMs: 300, ...more },
    context(),
  );
const unpublish = (network: string, ports: string, service = 'api') =>
  world.domain.ports.unpublish({ network, service, ports: [ports], waitMs: 300 }, context());
const show = async (network: string, service = 'api') =>
  (await world.domain.services.get({ network, service }, context())).publishing;
const detach = (network: string, endpoint: string) =>
  world.domain.detachments.delete({ network, endpoint, waitMs: 300 }, context());
/** The ports that the host's agent has been sent. */
const acceptedOn = (host: string): string[] =>
  (world.agent(host).kept.toShare().services ?? [])
    .flatMap(({ id, ports = [] }) => ports.map((port) => `${id} ${formatPort(port)}`))
    .sort();

describe('publish', () => {
  it('answers when all hosts have the port, and unpublish when none has', async () => {
    expect(await publish('web', '8080:80')).toMatchObject({
      hostCount: 3,
      behind: [],
      masqueraded: ['a'],
    });
    expect(['h1', 'h2', 'h3'].map(acceptedOn)).toEqual(Array(3).fill(['n1/api 8080:80/tcp']));
    expect(await unpublish('web', '8080')).toMatchObject({ ports: [], behind: [] });
    expect(['h1', 'h2', 'h3'].flatMap(acceptedOn)).toEqual([]);
    expect(world.agent('h2').kept.toShare().networks).toEqual([]);
  });

  it('follows new hosts and changed labels', async () => {
    await publish('web', '8080:80', { hosts: { role: 'edge' } });
    await world.host('h4', { features, labels: { role: 'edge' } });
    await world.host('h3', { features, labels: {} });
    expect(['h1', 'h3', 'h4'].map((host) => acceptedOn(host).length)).toEqual([0, 0, 1]);
  });

  it('follows a trusted label, and not one that a host declares', async () => {
    await world.host('h4', { features, labels: { edge: '', 'trusted:edge': '' } });
    const label = (edge: string | null) =>
      world.domain.registry.update({ host: 'h2', change: { trustedLabels: { edge } } }, context());
    await label('');
    await publish('web', '8080:80', { hosts: { 'trusted:edge': '' } });
    expect(['h2', 'h4'].map((host) => acceptedOn(host).length)).toEqual([1, 0]);
    await label(null);
    expect(acceptedOn('h2')).toEqual([]);
  });

  it('changes nothing when repeated, and replaces the target of the same port', async () => {
    const { revision } = await publish('web', '8080:80 8080:80');
    expect(await publish('web', '8080:80')).toMatchObject({ revision });
    await publish('web', '8080:81');
    expect(acceptedOn('h2')).toEqual(['n1/api 8080:81/tcp']);
  });

  it('lists hosts that are behind, have the port in use, or lack the feature', async () => {
    await world.host('h4');
    world.agent('h2').isSilent = true;
    const fault = { code: 'port_in_use', message: 'nginx has it' };
    world.agent('h3').faults = [{ ...fault, vni: noNetwork, serviceId: 'n1/api' }];
    const hostFaults = expect.arrayContaining([{ host: 'h3', ...fault }]);
    expect(await publish('web', '80')).toMatchObject({
      behind: ['h2', 'h3'],
      unsupportedHosts: ['h4'],
      hostFaults,
    });
    expect(await show('web')).toMatchObject({ hostFaults });
  });

  it.each([
    ['shop', '8005', {}, 'port_taken', 'service api of network web has 8000-8009:8000-8009/tcp'],
    ['shop', '127.0.0.1:7990-8000', {}, 'port_taken', 'is taken'],
    ['shop', '1 8009', {}, 'port_taken', 'is taken'],
    ['web', '8001', {}, 'port_taken', 'is taken'],
    ['shop', '1:1 1:2', {}, 'port_taken', 'is taken'],
    ['shop', '[2001:db8::1]:1', {}, 'invalid_request', 'no IPv6 subnet'],
    ['shop', '1-1001', {}, 'limit_reached', '1,000'],
    ['shop', '1', { service: 'apo' }, 'service_not_found', 'service create'],
    ['shop', '1', { hosts: { old: '' } }, 'feature_missing', 'Host h4 lacks the feature ports'],
    ['closed', '1', {}, 'invalid_request', 'internal'],
  ])('refuses %s %s %j with %s, and writes nothing', async (network, ports, more, code, text) => {
    await world.host('h4', { labels: { old: 'yes' } });
    await world.attach('closed', 'h1', { service: 'api' });
    await publish('web', '8000-8009');
    await expect(publish(network, ports, more)).rejects.toMatchObject({
      code,
      message: expect.stringContaining(text),
    });
    expect(acceptedOn('h2')).toEqual(['n1/api 8000-8009:8000-8009/tcp']);
  });

  it('gives a port to one of two requests at the same time', async () => {
    const both = await Promise.allSettled([publish('web', '80'), publish('shop', '80')]);
    expect(both.map(({ status }) => status)).toEqual(['fulfilled', 'rejected']);
  });

  it('is refused by the store if the view lacks the other service’s port', async () => {
    const txn = world.store.txn.bind(world.store);
    const ports = [{ protocol: 'tcp', port: 80, targetPort: 80 }];
    const value = JSON.stringify({
      networkId: 'n2',
      name: 'api',
      ports,
      cause: { request: 'r', at: 1 },
    });
    world.store.txn = async (...given) => {
      world.store.txn = txn;
      await world.store.put({ key: keys.ports('n2', 'api'), value });
      return txn(...given);
    };
    await expect(publish('web', '80')).rejects.toMatchObject({ code: 'port_taken' });
  });

  it('commits nothing in a registry that was replaced', async () => {
    const domain = await world.takeOver();
    await expect(publish('web', '80', {}, { domain } as World)).rejects.toMatchObject({
      code: 'unavailable',
    });
    domain.feeds.stop();
  });

  it('names the ports of the service if it does not have the one to remove', async () => {
    await publish('web', '53/udp');
    await expect(unpublish('web', '53')).rejects.toMatchObject({
      code: 'port_not_found',
      message: expect.stringContaining('it has 53:53/udp'),
    });
  });
});

describe('a port', () => {
  it('stays without backends, and goes with its service', async () => {
    await publish('web', '80');
    await detach('web', 'a');
    await world.domain.portLabels.settle();
    await expect(publish('shop', '80')).rejects.toMatchObject({ code: 'port_taken' });
    await world.domain.services.withdraw({ network: 'web', service: 'api' }, context());
    await publish('shop', '80');
    expect(acceptedOn('h2')).toEqual(['n2/api 80:80/tcp']);
  });

  it('goes with its network', async () => {
    await publish('web', '80 81');
    await detach('web', 'a');
    await world.store.delete({ key: keys.network('n1') });
    await publish('shop', '80');
    expect(acceptedOn('h2')).toEqual(['n2/api 80:80/tcp']);
    await world.domain.portLabels.settle();
    expect(await world.store.get(keys.ports('n1', 'api'))).toBeUndefined();
  });
});

describe('the label skein.publish', () => {
  async function settle(): Promise<string[]> {
    await world.domain.portLabels.settle();
    await settled();
    return acceptedOn('h2');
  }
  async function run(
    name: string,
    label: string | undefined,
    network = 'web',
    more: object = { service: 'app' },
  ) {
    world.now += 1;
    const labels = label === undefined ? {} : { 'skein.publish': label };
    await world.attach(network, 'h1', { name, labels, ...more });
    return settle();
  }
  const stop = async (name: string) => (await detach('web', name), settle());

  it('follows a redeploy: the newest container decides, and a mistake closes nothing', async () => {
    expect(await run('v1', '80:1, 81')).toEqual(['n1/app 80:1/tcp', 'n1/app 81:81/tcp']);
    expect(await run('v2', '80:2')).toEqual(['n1/app 80:2/tcp', 'n1/app 81:81/tcp']);
    expect(await stop('v1')).toEqual(['n1/app 80:2/tcp']);
    await run('v3', '80;;x');
    expect(await stop('v2')).toEqual(['n1/app 80:2/tcp']);
    await run('v4', undefined);
    expect(await stop('v3')).toEqual([]);
  });

  describe('where two projects have a service of the same name', () => {
    const start = (project: string, label?: string, name = project) => {
      const labels = {
        'com.docker.compose.project': project,
        ...(label && { 'skein.publish': label }),
      };
      return world.attach('web', 'h1', { name, service: 'app', labels });
    };
    /** Each accepted port with the endpoints that get its connections. */
    const routes = (): string[] =>
      (world.agent('h2').kept.toShare().services ?? [])
        .flatMap(({ ports = [], backends }) => {
          const names = backends
            .map((each) => world.view.state.endpoint(each.endpointId)?.name)
            .sort();
          return ports.map(({ port }) => `${port} ${names}`);
        })
        .sort();

    it('never leads into the other project, not even before the next round', async () => {
      await start('shop', '80');
      await settle();
      await start('blog');
      await settled();
      expect(routes()).toEqual(['80 shop']);
      expect(await settle()).toEqual(['n1/app.shop 80:80/tcp']);
      await start('shop', '80', 'shop-2');
      await settled();
      expect(routes()).toEqual(['80 shop,shop-2']);
      const app = { network: 'web', service: 'app' };
      expect((await world.domain.services.get(app, context())).backends).toHaveLength(3);
      await detach('web', 'shop');
      await stop('shop-2');
      expect(routes()).toEqual(['80 ']);
    });

    it('gives each project its own ports, and refuses the port of the other', async () => {
      await start('shop', '80');
      await settle();
      await start('blog', '81');
      await settle();
      expect(routes()).toEqual(['80 shop', '81 blog']);
      await start('wiki', '80');
      await settle();
      expect(routes()).toEqual(['80 shop', '81 blog']);
    });

    it('does not hand the reserved port of a stopped project to the other', async () => {
      await start('shop', '80');
      await settle();
      await stop('shop');
      await start('blog');
      await settled();
      expect(routes()).toEqual(['80 ']);
      expect(await settle()).toEqual([]);
    });
  });

  it('has no effect on a one-off container of Compose', async () => {
    const labels = { 'skein.publish': '80', 'com.docker.compose.oneoff': 'True' };
    expect(await run('job', undefined, 'web', { service: 'app', labels })).toEqual([]);
  });

  it('keeps the port of a container that returns while another port is written', async () => {
    await run('site', '81', 'web', { service: 'site' });
    await run('v1', '80');
    for (const name of ['site', 'v1']) await detach('web', name);
    jest.spyOn(world.store, 'txn').mockImplementationOnce(async (...request) => {
      const labels = { 'skein.publish': '80' };
      await world.attach('web', 'h1', { name: 'v2', service: 'app', labels });
      return world.store.txn(...request);
    });
    expect(await settle()).toEqual(['n1/app 80:80/tcp', 'n1/site 81:81/tcp']);
  });

  it('keeps its ports for a day after the last backend', async () => {
    await run('v1', '80');
    await stop('v1');
    world.now += keepIdlePortsMs - 10;
    expect(await settle()).toEqual(['n1/app 80:80/tcp']);
    await run('v2', '80');
    await stop('v2');
    world.now += keepIdlePortsMs - 10;
    expect(await settle()).toEqual(['n1/app 80:80/tcp']);
    world.now += 10;
    expect(await settle()).toEqual([]);
  });

  it('is refused visibly while another service has the port, and does not wait in line', async () => {
    const faults = async () => (await show('shop', 'plain'))?.labelFaults;
    await run('v1', '80');
    const before = ['n1/app 80:80/tcp', 'n2/plain 81:81/tcp'];
    expect(await run('plain', '80 81', 'shop', {})).toEqual(before);
    expect(await faults()).toEqual([
      'Port 80:80/tcp is taken: service app of network web has 80:80/tcp',
    ]);
    expect(await stop('v1')).toEqual(before);
    await world.store.delete({ key: keys.network('n1') });
    (await world.takeOver()).feeds.stop();
    expect(await settle()).toEqual(['n2/plain 81:81/tcp']);
    expect(await faults()).toEqual([
      'Port 80:80/tcp was taken when plain first asked for it. If it is meant for this service, create the container again',
    ]);
    await detach('shop', 'plain');
    expect(await run('plain', '80 81', 'shop', {})).toEqual([
      'n2/plain 80:80/tcp',
      'n2/plain 81:81/tcp',
    ]);
    expect(await faults()).toEqual([]);
  });

  it('lets two services swap their ports at once', async () => {
    await run('a1', '80');
    await run('b1', '81', 'web', { service: 'site' });
    for (const name of ['a1', 'b1']) await detach('web', name);
    await world.attach('web', 'h1', { service: 'app', labels: { 'skein.publish': '81' } });
    expect(await run('b2', '80', 'web', { service: 'site' })).toEqual([
      'n1/app 81:81/tcp',
      'n1/site 80:80/tcp',
    ]);
  });

  describe.each(['shop', 'web'])('of production, with a copy in the network %s', (ofCopy) => {
    const own = () => world.domain.ownEndpoints;
    const networkOf = (project: string): string => (project === 'prod' ? 'web' : ofCopy);
    /** Each start of a container has a new endpoint. */
    async function start(project: string, run: number, id = project): Promise<void> {
      const labels = { 'com.docker.compose.project': project, 'skein.publish': '80' };
      const container = { runtime: 'docker', id } as const;
      const description = { name: `${project}-app-1`, service: 'app', labels, container };
      const place = { host: 'h1', network: networkOf(project), endpointId: `${project}-${run}` };
      const former = `${project}-${run - 1}`;
      if (world.view.state.kept(former)) await world.resume(former, place.endpointId, description);
      else await own().attach({ ...place, ...description, waitMs: 300 }, context());
      await settle();
    }
    async function stop(project: string, run: number): Promise<void> {
      await world.stop(`${project}-${run}`);
      await settle();
    }
    async function end(project: string, run: number): Promise<void> {
      const place = { host: 'h1', network: networkOf(project), endpointId: `${project}-${run}` };
      await own().detach({ ...place, waitMs: 300 }, context());
      await settle();
    }
    const served = (): string[] =>
      (world.agent('h2').kept.toShare().services ?? [])
        .filter(({ ports }) => ports !== undefined)
        .flatMap(({ backends }) => backends.map(({ endpointId }) => endpointId));

    beforeEach(async () => {
      await world.host('h1', { features });
      await start('prod', 1);
    });

    it('stays through a restart', async () => {
      await start('copy', 1);
      expect(served()).toEqual(['prod-1']);
      await stop('prod', 1);
      expect(served()).toEqual([]);
      await start('prod', 2);
      expect(served()).toEqual(['prod-2']);
    });

    it('stays through a stop of a week, in which the copy starts', async () => {
      await stop('prod', 1);
      world.now += 7 * keepIdlePortsMs;
      await settle();
      await start('copy', 1);
      expect(served()).toEqual([]);
      await expect(publish('shop', '80')).rejects.toThrow(
        'until its stopped containers are removed',
      );
      await start('prod', 2);
      expect(served()).toEqual(['prod-2']);
    });

    it('stays through down and up', async () => {
      await start('copy', 1);
      await end('prod', 1);
      expect(served()).toEqual([]);
      await start('prod', 2);
      expect(served()).toEqual(['prod-2']);
    });

    it('stays through a down in which the refused copy restarts, but not one that creates it', async () => {
      await start('copy', 1);
      await stop('copy', 1);
      world.now += 3_600_000;
      await end('prod', 1);
      await start('copy', 2);
      expect(served()).toEqual([]);
      await end('copy', 2);
      await start('copy', 3, 'new');
      expect(served()).toEqual(['copy-3']);
    });

    it('goes to a copy that starts after down', async () => {
      await end('prod', 1);
      await start('copy', 1);
      expect(served()).toEqual(['copy-1']);
    });

    it.each([
      [0, ['copy-1']],
      [removalReportMs, []],
    ])(
      'after a removal that is reported %i ms after the start of the copy, serves %j',
      async (lateMs, expected) => {
        await stop('prod', 1);
        await start('copy', 1);
        world.now += lateMs;
        await end('prod', 1);
        expect(served()).toEqual(expected);
      },
    );
  });

  it('keeps its ports for a backend that a restore has taken from its host, without labels', async () => {
    await run('v1', '80');
    const endpoints = [{ host: 'h1', service: 'app' }];
    const restoring = { ...context(), requestId: 'restore' };
    await world.domain.attachments.create({ network: 'web', endpoints, waitMs: 300 }, restoring);
    expect(await stop('v1')).toEqual(['n1/app 80:80/tcp']);
  });

  it('uses the first network of a container that has two, and skips an internal one', async () => {
    expect(await run('v1', '80', 'closed')).toEqual([]);
    expect(await run('v1', '80', 'shop')).toEqual(['n2/app 80:80/tcp']);
    expect(await run('v1', '80', 'web')).toEqual(['n2/app 80:80/tcp']);
  });

  it.each([
    ['front', 'web'],
    ['web', 'front'],
  ])('opens in the network with deny, if a container joins %s and then %s', async (one, other) => {
    for (const id of ['h1', 'h2']) await world.host(id, { features: [...features, 'policy'] });
    await world.network('n4', 'front', { policy: 'deny' });
    await run('v1', '80', one);
    expect(await run('v1', '80', other)).toEqual(['n4/app 80:80/tcp']);
    expect(world.domain.portLabels.faults.size).toBe(0);
  });

  it('opens only on the hosts that its network admits', async () => {
    await world.host('h1', { features, labels: { role: 'edge' } });
    await world.network('n4', 'edge', { labels: { hosts: 'role=edge' } });
    expect(await run('v1', '80', 'edge')).toEqual([]);
    expect(acceptedOn('h3')).toEqual(['n4/app 80:80/tcp']);
  });

  it('publishes nothing in an internal network', async () => {
    expect(await run('v1', '80', 'closed')).toEqual([]);
    expect((await show('closed', 'app'))?.labelFaults).toEqual([
      expect.stringContaining('internal'),
    ]);
  });

  it('leaves requested ports alone, and its own cannot be unpublished under a running container', async () => {
    await publish('web', '80:1');
    expect(await run('v1', '80:2 81', 'web', { service: 'api' })).toEqual([
      'n1/api 80:1/tcp',
      'n1/api 81:81/tcp',
    ]);
    await expect(unpublish('web', '81')).rejects.toThrow('label skein.publish of v1');
    expect(await stop('v1')).toEqual(['n1/api 80:1/tcp']);
  });
});

it('refuses a subnet in the reserved range only together with the features that use it', async () => {
  const cidr = 'fd53:6b65:6970:e::/64';
  const { catalog } = world.ipam;
  const refusal = {
    code: 'invalid_request',
    message: expect.stringContaining('is reserved for'),
  };
  const create = (options: object) =>
    catalog.create(
      networkSpecSchema.parse({ name: 'odd', subnets: [{ cidr }], vni: 900, ...options }),
      context(),
    );
  await publish('web', '8080');
  await expect(
    catalog.addSubnet({ network: 'web', subnet: { cidr } }, context()),
  ).rejects.toMatchObject(refusal);
  await expect(create({ outbound: true })).rejects.toMatchObject(refusal);
  await create({});
  for (const change of [{ services: 'vip' }, { hostAccess: true }] as const) {
    await expect(catalog.update({ network: 'odd', change }, context())).rejects.toMatchObject(
      refusal,
    );
  }
  await world.attach('odd', 'h1', { service: 'api' });
  await expect(publish('odd', '8081')).rejects.toMatchObject(refusal);
});
