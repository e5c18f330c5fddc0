// A registry on a restored store, with the real ledgers of agents that have seen a later state.

import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals';
import { EndpointLedger, ServiceLedger } from '@skein/agent';
import {
  agentStatusContract,
  keys,
  reportEndpointsContract,
  reportServicesContract,
  restoredMark,
  SkeinError,
  stateRoot,
  tunnelStatusContract,
  type KeyValue,
  type Share,
} from '@skein/contracts';
import { readAll } from '@skein/store-client';
import { elapsed } from '@skein/basics';
import { systemTime } from '@skein/machine';
import { settled } from '../../test/records';
import { context, World } from '../../test/world';

const hosts = ['h1', 'h2'];
const container = { runtime: 'cni', id: 'c' } as const;

let world: World;
let backup: KeyValue[];
/** Hosts whose agent does not run, or has no share since the boot. */
let absent: Set<string>;
let withoutShare: Set<string>;

beforeEach(async () => {
  absent = new Set();
  withoutShare = new Set();
  world = await World.open();
  await world.network('n1', 'web');
  for (const id of hosts) await world.host(id, { features: ['services', 'routing'] });
});
afterEach(() => world.close());

async function takeBackup(): Promise<void> {
  ({ kvs: backup } = await readAll(world.store, { prefix: stateRoot }));
}

/** Replaces the world with one whose store has the backup, and whose agents have the shares of now. */
async function restore(): Promise<void> {
  await settled();
  const before = world;
  const vouched = [...before.view.state.endpoints()].flatMap(
    ({ id, host, networkId, allowedAddresses }) =>
      allowedAddresses
        ? { key: keys.vouched(id), value: JSON.stringify({ host, networkId, allowedAddresses }) }
        : [],
  );
  await before.close();
  world = await World.open();
  const ledgers = new Map<string, EndpointLedger>();
  const services = new Map<string, ServiceLedger>();
  for (const [hostId, agent] of before.agents) {
    const ledger = new EndpointLedger({
      hostId,
      storage: undefined,
      share: () => agent.kept.toShare() as Share,
      hasSandbox: () => true,
    });
    ledger.follow(null);
    ledgers.set(hostId, ledger);
    services.set(hostId, new ServiceLedger(undefined, () => agent.kept.toShare() as Share));
    services.get(hostId)?.follow(null);
    world.agents.set(hostId, agent);
    agent.pushes = 0;
  }
  world.askAgent = (async (contract: unknown, body: never, { instance }: { instance: string }) => {
    if (absent.has(instance)) throw new SkeinError('unavailable', 'no receiver');
    if (contract === tunnelStatusContract) return { keys: [], encrypted: [] };
    if (contract === reportEndpointsContract && withoutShare.has(instance)) return {};
    if (contract === agentStatusContract) return { bootId: world.agent(instance).bootId };
    return (contract === reportServicesContract ? services : ledgers).get(instance)?.report(body);
  }) as World['askAgent'];
  const puts = [...backup, ...vouched]
    .filter(({ key }) => !key.startsWith(keys.actors))
    .map(({ key, value }) => ({ type: 'put' as const, key, value }));
  await world.store.txn({ success: [...puts, ...restoredMark.failure] });
  await settled();
}

async function merged(): Promise<string[]> {
  while (world.view.isRestored) await elapsed(systemTime, 10);
  await settled();
  const endpoints = [...world.view.state.endpoints()];
  return endpoints.map(({ name, host, addresses }) => `${name} ${host} ${addresses}`).toSorted();
}

function run(host: string, name: string, last: number): Promise<unknown> {
  const request = { host, network: 'web', endpointId: `cni-${name}-${host}`, name, container };
  const more = { addresses: [`10.1.0.${last}`], waitMs: 300 };
  return world.domain.ownEndpoints.attach({ ...request, ...more }, context());
}

async function end(host: string, name: string): Promise<void> {
  const request = { host, network: 'web', endpointId: `cni-${name}-${host}`, waitMs: 300 };
  await world.domain.ownEndpoints.detach(request, context());
}

const detach = (endpoint: string): Promise<unknown> =>
  world.domain.detachments.delete({ network: 'web', endpoint, waitMs: 300 }, context());

it('shares only the name of a container that another has too, and not its generated one', async () => {
  await run('h1', 'db', 10);
  await takeBackup();
  await run('h2', 'twin', 11);
  const twin = { host: 'h2', network: 'web', endpointId: 'cni-twin-h2', name: 'db' };
  await world.domain.ownEndpoints.describe(twin, context());
  await restore();
  await merged();
  expect(world.view.state.endpoint(twin.endpointId)?.shared).toEqual({ aliases: ['db'] });
});

it('keeps running containers, also with the address or name that the backup gives to an ended one', async () => {
  await run('h1', 'stays', 10);
  await run('h1', 'ends', 11);
  await run('h1', 'my_db', 12);
  await takeBackup();
  await end('h1', 'ends');
  await end('h1', 'my_db');
  await run('h2', 'heir', 11);
  await run('h2', 'my_db', 13);
  await restore();
  expect(await merged()).toEqual([
    'heir h2 10.1.0.11/16',
    'my_db h2 10.1.0.13/16',
    'stays h1 10.1.0.10/16',
  ]);
  expect(world.agent('h1').kept.toShare().endpoints).toHaveLength(3);
  await expect(run('h1', 'rival', 11)).rejects.toMatchObject({ code: 'address_taken' });
  await run('h1', 'next', 12);
});

it('asks a host again that reboots while its report is being merged', async () => {
  await takeBackup();
  await run('h2', 'late', 11);
  absent.add('h1');
  await restore();
  const refresh = world.view.refresh.bind(world.view);
  jest.spyOn(world.view, 'refresh').mockImplementation(async (prefix, deadline) => {
    if (prefix === keys.allServices && world.agent('h2').bootId !== 'boot-2')
      await world.host('h2', { bootId: 'boot-2' });
    await refresh(prefix, deadline);
  });
  absent.clear();
  expect(await merged()).toEqual(['late h2 10.1.0.11/16']);
});

it('brings back endpoints that a client has deleted, unless a running one has their address', async () => {
  await world.attach('web', 'h1', { name: 'deleted', addresses: ['10.1.0.10'] });
  await world.attach('web', 'h1', { name: 'replaced', addresses: ['10.1.0.11'] });
  await takeBackup();
  await detach('deleted');
  await detach('replaced');
  await run('h2', 'heir', 11);
  await restore();
  expect(await merged()).toEqual(['deleted h1 10.1.0.10/16', 'heir h2 10.1.0.11/16']);
});

it('attaches nothing and sends no share until every host has reported, and names the missing one', async () => {
  await takeBackup();
  await run('h2', 'late', 2);
  absent.add('h2');
  await restore();
  const endpoints = [{ host: 'h1' }];
  const attach = world.domain.attachments.create(
    { network: 'web', endpoints, waitMs: 0 },
    context(250),
  );
  await expect(attach).rejects.toMatchObject({ code: 'unavailable', facts: { hosts: 'h2' } });
  const shown = world.domain.queries.hosts({ limit: 10 }).hosts;
  expect(shown.map(({ faults }) => faults?.[0]?.code)).toEqual([undefined, 'report_missing']);
  for (const id of hosts) world.heartbeat(id);
  expect(hosts.map((id) => world.agent(id).pushes)).toEqual([0, 0]);
  absent.clear();
  expect(await merged()).toEqual(['late h2 10.1.0.2/16']);
});

it('keeps the stored endpoints of a host whose agent cannot report', async () => {
  await run('h1', 'unknown', 10);
  await takeBackup();
  await end('h1', 'unknown');
  await run('h2', 'loses', 10);
  await run('h2', 'unknown', 11);
  withoutShare.add('h1');
  await restore();
  expect(await merged()).toEqual([
    expect.stringMatching(/^ep-\w+ h2 10.1.0.11/),
    'unknown h1 10.1.0.10/16',
  ]);
});

it('leaves out endpoints of a network that is newer than the backup', async () => {
  await takeBackup();
  await world.network('n2', 'newer', { vni: 101 });
  await world.attach('newer', 'h1');
  await run('h1', 'kept', 10);
  await restore();
  expect(await merged()).toEqual(['kept h1 10.1.0.10/16']);
});

it('keeps more endpoints than fit into one answer', async () => {
  await takeBackup();
  const endpoints = Array.from({ length: 250 }, () => ({ host: 'h1' }));
  for (let batch = 0; batch < 10; batch += 1) {
    await world.domain.attachments.create({ network: 'web', endpoints, waitMs: 3_000 }, context());
  }
  const before = await merged();
  await restore();
  expect(before).toHaveLength(2_500);
  expect(await merged()).toEqual(before);
});

describe('a floating address', () => {
  const allowedAddresses = ['10.1.0.100'];

  it('is held again for endpoints that the backup lacks', async () => {
    await takeBackup();
    for (const host of hosts) await world.attach('web', host, { name: host, allowedAddresses });
    await restore();
    expect(await merged()).toHaveLength(2);
    await expect(run('h1', 'heir', 100)).rejects.toMatchObject({ code: 'address_reserved' });
  });

  const allow = (endpoint: string, ...allowedAddresses: string[]) =>
    world.domain.allowances.set(
      { network: 'web', endpoint, allowedAddresses, waitMs: 300 },
      context(),
    );
  const allowedOf = (name: string) => world.view.endpoint('n1', name)?.allowedAddresses;

  it('is held again if it was allowed after the backup, and stays withdrawn if it was withdrawn', async () => {
    await world.attach('web', 'h1', { name: 'a', allowedAddresses: ['10.1.0.99'] });
    await world.attach('web', 'h2', { name: 'b' });
    await takeBackup();
    await allow('a', '10.1.0.100', '192.168.7.0/24');
    await allow('b', '10.1.0.100');
    await restore();
    await merged();
    expect(['a', 'b'].map(allowedOf)).toEqual([['10.1.0.100', '192.168.7.0/24'], ['10.1.0.100']]);
    await expect(run('h1', 'heir', 100)).rejects.toMatchObject({ code: 'address_reserved' });
    await run('h1', 'next', 99);
  });

  it('is not given to a deleted endpoint that had it as its own in the backup', async () => {
    await world.attach('web', 'h1', { name: 'deleted', addresses: allowedAddresses });
    await world.attach('web', 'h2', { name: 'heir', addresses: ['10.1.0.7'] });
    await takeBackup();
    await detach('deleted');
    await allow('heir', ...allowedAddresses);
    await restore();
    expect(await merged()).toEqual(['heir h2 10.1.0.7/16']);
    expect(allowedOf('heir')).toEqual(allowedAddresses);
  });

  it('is given up alone if a host that cannot report may use it', async () => {
    await run('h1', 'unknown', 100);
    await takeBackup();
    await end('h1', 'unknown');
    await world.attach('web', 'h2', {
      name: 'new',
      allowedAddresses: ['10.1.0.100', '10.1.0.101'],
    });
    withoutShare.add('h1');
    await restore();
    expect(await merged()).toHaveLength(2);
    expect(allowedOf('new')).toEqual(['10.1.0.101']);
  });

  it('stays with the endpoint that has got it as its own since the backup', async () => {
    await world.attach('web', 'h1', { name: 'former', allowedAddresses });
    await takeBackup();
    await allow('former');
    await run('h2', 'heir', 100);
    const before = await merged();
    await restore();
    expect(await merged()).toEqual(before);
    expect(world.view.endpoint('n1', 'former')).not.toHaveProperty('allowedAddresses');
  });
});

describe('in a network with service addresses', () => {
  const network = 'shop';
  const subnets = [{ cidr: '10.2.0.0/24', gateway: '10.2.0.1', reserved: {} }];
  const declare = (name: string) =>
    world.domain.services.declare({ network, name, labels: {} }, context());
  const withdraw = (service: string) =>
    world.domain.services.withdraw({ network, service }, context());
  const addresses = async (): Promise<string[]> => {
    await merged();
    await world.domain.serviceUpkeep.settleDue();
    const { services } = await world.domain.services.list({ network, limit: 100 }, context());
    return services.map(({ name, addresses }) => `${name} ${addresses}`);
  };

  beforeEach(async () => {
    await world.network('n2', network, { vni: 101, subnets, services: 'vip' });
    for (const host of hosts) await world.attach(network, host);
  });

  it('keeps the addresses that the hosts balance, whoever has them in the backup', async () => {
    await declare('stays');
    await declare('deleted');
    await declare('renewed');
    await world.attach(network, 'h1', { name: 'ends', addresses: ['10.2.0.251'] });
    await takeBackup();
    await withdraw('deleted');
    await withdraw('renewed');
    await world.attach(network, 'h2', { name: 'heir', addresses: ['10.2.0.190'] });
    await world.domain.detachments.delete({ network, endpoint: 'ends', waitMs: 300 }, context());
    await world.domain.addressRelease.releaseDue();
    await declare('sweeps').then(() => withdraw('sweeps'));
    await world.ipam.send('n2', {
      kind: 'restoreServices',
      services: [
        { name: 'later', addresses: ['10.2.0.189'] },
        { name: 'renewed', addresses: ['10.2.0.251'] },
      ],
      cause: { request: 'test', at: 0 },
    });
    await world.attach(network, 'h2', { name: 'api-1', service: 'api' });
    const before = await addresses();
    await restore();
    const after = await addresses();
    expect(after.filter((line) => !line.startsWith('deleted'))).toEqual(before);
    expect(after).toContainEqual(expect.stringMatching(/^deleted 10\.2\.0\.(?!253)/));
    expect(await merged()).toContain('heir h2 10.2.0.190/24');
  });

  it('keeps a floating address that a service has in the backup', async () => {
    const { addresses: allowedAddresses } = await declare('deleted');
    await takeBackup();
    await withdraw('deleted');
    await world.attach(network, 'h1', { name: 'heir', allowedAddresses });
    await restore();
    expect(await addresses()).toEqual(['deleted 10.2.0.190']);
    expect(world.view.endpoint('n2', 'heir')).toMatchObject({ allowedAddresses });
  });

  it('gives a service no address until every host has reported', async () => {
    await takeBackup();
    await declare('running');
    for (const host of hosts) absent.add(host);
    await restore();
    expect((await declare('early')).addresses).toEqual([]);
    await world.domain.serviceUpkeep.settleDue();
    absent.clear();
    expect(await addresses()).toEqual(['early 10.2.0.190', 'running 10.2.0.191']);
  });
});
