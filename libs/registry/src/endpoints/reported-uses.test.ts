// What the store makes of a host's reports, with the real address service on a store in memory.

import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { keys, reportUseContract } from '@skein/contracts';
import { context, World } from '../../test/world';
import type { EndpointEntry } from '../state/entries';

let world: World;
let db: EndpointEntry;
let web: EndpointEntry;

const features = { features: ['routing'] };

async function attach(host: string, id: string, more: object = {}): Promise<EndpointEntry> {
  const request = { host, network: 'web', endpointId: id, name: id, engine: 'docker' } as const;
  return (await world.domain.ownEndpoints.attach({ ...request, waitMs: 300, ...more }, context()))
    .endpoint;
}

/** Reports that the container `id` runs with the addresses of `granted`. */
function report(
  granted: EndpointEntry,
  id: string,
  version: number,
  more: object = {},
): Promise<unknown> {
  const { host, addresses, mac, name } = granted;
  const place = { host, bootId: world.view.state.host(host)?.bootId, network: 'web', addresses };
  const use = { grant: granted.id, version, writer: 'a' };
  const facts = { endpointId: id, state: 'running', mac, engine: 'docker', description: { name } };
  return world.domain.uses.take(
    reportUseContract.request.parse({ ...place, use, ...facts, ...more }),
    context(),
  );
}

const attached = (): string[] => [...world.view.state.endpoints()].map(({ id }) => id).sort();
const kept = (): string[] => [...world.view.state.allKept()].map(({ id }) => id);
const bare = ({ addresses }: EndpointEntry): string[] =>
  addresses.map((text) => text.replace(/\/.*/, ''));

beforeEach(async () => {
  world = await World.open();
  await world.network('n1', 'web', { allowsAddressLabels: true });
  await world.host('h1', features);
  await world.host('h2', features);
  db = await attach('h1', 'db', { mac: '02:00:00:00:00:01' });
  web = await attach('h1', 'web', { mac: '02:00:00:00:00:02' });
});
afterEach(() => world.close());

it.each(['123', '132', '213', '231', '312', '3213'])(
  'ends with the highest version of %s',
  async (order) => {
    const uses = [
      () => report(db, 'db', 1, { state: 'stopped' }),
      () => report(db, 'db2', 2),
      () => report(db, 'db3', 3, { state: 'stopped' }),
    ];
    for (const version of order) await uses[Number(version) - 1]?.();
    expect([attached(), kept()]).toEqual([['web'], ['db3']]);
  },
);

it('lets two containers exchange their addresses, with their MACs and names (P14)', async () => {
  await Promise.all([
    report(db, 'web2', 2, { mac: web.mac, description: { name: 'web' }, ended: ['web'] }),
    report(web, 'db2', 2, { mac: db.mac, description: { name: 'db' }, ended: ['db'] }),
  ]);
  expect(world.view.state.endpoint('db2')).toMatchObject({
    name: 'db',
    mac: db.mac,
    addresses: web.addresses,
  });
  expect([attached(), kept()]).toEqual([['db2', 'web2'], []]);
  for (const { mac } of [db, web])
    await expect(attach('h2', 'other', { mac })).rejects.toMatchObject({ code: 'mac_taken' });
});

it('refuses the MAC of a container on another host, and ends none of its endpoints', async () => {
  const { mac } = await attach('h2', 'other');
  await expect(report(db, 'db2', 2, { mac, ended: ['other'] })).rejects.toMatchObject({
    code: 'mac_taken',
  });
  expect(attached()).toEqual(['db', 'other', 'web']);
});

it('refuses a container on a drained host only while it starts (P14)', async () => {
  await world.domain.registry.drain({ host: 'h1', isDraining: true }, context());
  await expect(report(db, 'db2', 2, { state: 'starting' })).rejects.toMatchObject({
    code: 'host_draining',
  });
  await report(db, 'db2', 2);
  expect(attached()).toEqual(['db2', 'web']);
});

it.each([
  ['another boot', { bootId: 'other' }, 'host_not_up'],
  ['another host', { host: 'h2' }, 'endpoint_not_found'],
  ['the id of another endpoint', { endpointId: 'web' }, 'host_mismatch'],
  ['a multicast MAC', { mac: 'ff:ff:ff:ff:ff:ff' }, 'invalid_request'],
  ['no address', { addresses: ['nonsense'], isClaim: true }, 'address_outside_subnet'],
])('refuses a report with %s', async (_, more, code) => {
  const sender = 'host' in more ? { ...db, host: more.host } : db;
  await expect(report(sender, 'db2', 2, more)).rejects.toMatchObject({ code });
  expect(attached()).toEqual(['db', 'web']);
});

it('holds the floating address of a label through a stop, until the release (P12)', async () => {
  const floating = bare(db).join().replace(/\d+$/, '100');
  const description = { labels: { 'skein.allow-address': floating } };
  await report(db, 'db', 1, { description });
  await report(db, 'db2', 3, { description, state: 'stopped' });
  expect(world.view.state.kept('db2')?.allowedAddresses).toEqual([floating]);
  await expect(attach('h2', 'other', { addresses: [floating] })).rejects.toThrow(
    'has not released it (h1)',
  );
  await report(db, 'db2', 4, { state: 'released' });
  expect(bare(await attach('h2', 'other', { addresses: [floating] }))).toEqual([floating]);
});

it('lets a container share its name in a network that has no address for the service', async () => {
  const subnets = [{ cidr: '10.9.0.0/29', gateway: '10.9.0.1', reserved: {} }];
  await world.network('n2', 'full', { services: 'vip', vni: 999, subnets });
  await world.host('h3', { features: ['services'] });
  for (const id of ['a', 'b', 'c', 'd']) await attach('h3', id, { network: 'full' });
  const last = await attach('h3', 'e', { network: 'full' });
  await report(last, 'e', 1, { network: 'full', description: { name: 'a' } });
  expect(world.view.state.endpoint('e')?.shared?.name).toBe('a');
});

describe('an address that the host has lost', () => {
  beforeEach(() => report(db, 'db', 1, { state: 'released' }));

  it('is granted again on a claim, and not on a late report', async () => {
    await expect(report(db, 'db2', 2)).rejects.toMatchObject({ code: 'endpoint_not_found' });
    await report(db, 'db2', 2, { isClaim: true });
    expect(world.view.state.endpoint('db2')?.addresses).toEqual(db.addresses);
  });

  it('stays with another host that has it (P1)', async () => {
    await attach('h2', 'other', { addresses: bare(db) });
    await expect(report(db, 'db2', 2, { isClaim: true })).rejects.toMatchObject({
      code: 'address_taken',
    });
  });

  it('does not return to the container that was detached from it', async () => {
    await expect(report(db, 'db', 2, { isClaim: true })).rejects.toMatchObject({
      code: 'endpoint_gone',
    });
  });
});

it('believes late runs only on addresses that the host has, or has just released', async () => {
  const foreign = await attach('h2', 'foreign');
  await report(web, 'web', 1, { state: 'released' });
  const run = (addresses: string[]) => ({
    endpointId: 'job',
    networkId: 'n1',
    addresses,
    until: 1,
  });
  const own = [db.addresses, web.addresses].map(run);
  const others = [foreign.addresses, [...db.addresses, '10.9.9.9/24']].map(run);
  const take = (runs: typeof own) => world.domain.runs.take({ host: 'h1', runs }, context());
  expect(await take([...own, ...others])).toEqual(others);
  const stored = await world.store.get(keys.lastRuns);
  expect(JSON.parse(stored?.value ?? '')).toMatchObject({ host: 'h1', runs: own });
  await expect(take([run(['nonsense'])])).rejects.toMatchObject({ code: 'invalid_request' });
});
