// What a restore tells, what it brings back, and what it believes of the hosts.

import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { keys, type ShareEndpoint } from '@skein/contracts';
import { settled } from '../../libs/registry/test/records';
import { context } from '../../libs/registry/test/world';
import { Cluster } from './cluster';
import { restore, restoreRunning } from './events';
import { protections } from './protections';

let cluster: Cluster;
beforeEach(async () => {
  cluster = await Cluster.open();
});
afterEach(() => cluster.close());

const [token, port, deny] = ['a revoked token', 'an unpublished port', 'the policy deny'].map(
  (name) => protections[name]!,
);
const rows = [token!, port!, deny!];
const open = () => Promise.all(rows.map(async (row) => row.isOpen(cluster)));

async function backUpAndClose() {
  for (const row of rows) await row.open?.(cluster);
  const backup = await cluster.backUp();
  for (const row of rows) await row.close(cluster);
  return backup;
}

it('lists what it keeps closed', async () => {
  const { kept, reopened } = await restoreRunning(cluster, await backUpAndClose());
  expect(kept).toEqual([
    expect.stringMatching(/^token stolen \(\w+\)$/),
    'network shop without the policy deny',
    'network shop without --confined',
    'port 5432:5432/tcp of service db in shop',
  ]);
  expect(reopened).toEqual([]);
});

it('opens networks again with --reopen, but no token', async () => {
  const { reopened } = await restoreRunning(cluster, await backUpAndClose(), true);
  expect(reopened).toHaveLength(3);
  expect(await open()).toEqual([false, true, true]);
});

it('brings back what nobody has closed, and drops a token that is newer than the backup', async () => {
  for (const row of rows) await row.open?.(cluster);
  const backup = await cluster.backUp();
  const by = { name: 'thief', requestId: 'r' };
  const newer = await cluster.tokens.create({ name: 'newer', role: 'admin' }, by);
  expect((await restoreRunning(cluster, backup)).kept).toEqual([]);
  expect(await open()).toEqual([true, true, true]);
  expect(() => cluster.tokens.find(newer.token)).toThrow('Invalid token');
});

it('keeps the warnings of an earlier restore until they are confirmed', async () => {
  const [first, second] = [await cluster.backUp(), await cluster.backUp()];
  await restore(cluster, first, undefined);
  const warnings = await cluster.warnings();
  await restoreRunning(cluster, second);
  expect([warnings === '', await cluster.warnings()]).toEqual([false, warnings]);
});

it('keeps what a manager without a leader knows, and warns of the rest', async () => {
  const backup = await backUpAndClose();
  await restore(cluster, backup, { records: await cluster.today(), mayBeBehind: true });
  expect(await open()).toEqual([false, false, false]);
  expect(await cluster.warnings()).toContain('no leader');
});

describe('a report of a host', () => {
  const names = () => [...cluster.world.view.state.endpoints()].map(({ name }) => name);
  const allowedOf = (name: string) =>
    cluster.world.view.endpoint(cluster.shop.id, name)?.allowedAddresses;
  const at = (last: number): string => cluster.shop.subnets[0]!.gateway.replace(/\d+$/, `${last}`);
  const forgedEndpoint = (name: string, fields: Partial<ShareEndpoint> = {}): ShareEndpoint => ({
    id: name,
    networkId: cluster.shop.id,
    host: 'h2',
    name,
    aliases: [],
    addresses: [`${at(9)}/24`],
    mac: '02:42:0a:00:00:09',
    ...fields,
  });

  it('gets no endpoint into a network that demands a label which the host lacks', async () => {
    await cluster.change({ labels: { hosts: 'trusted:zone=a' } });
    cluster.forged.set('h2', [forgedEndpoint('intruder')]);
    await restore(cluster, await cluster.backUp(), undefined);
    expect(names()).toEqual([]);
  });

  it('keeps what an operator has attached and allowed there since the backup', async () => {
    await cluster.change({ labels: { hosts: 'trusted:zone=a' } });
    const backup = await cluster.backUp();
    await cluster.world.attach('shop', 'h2', { name: 'guest', allowedAddresses: [at(100)] });
    cluster.forged.set('h2', [forgedEndpoint('intruder')]);
    await restoreRunning(cluster, backup);
    expect([names(), allowedOf('guest')]).toEqual([['guest'], [at(100)]]);
    expect((await cluster.world.store.range({ key: keys.allVouched, prefix: true })).count).toBe(0);
  });

  it('gets no allowed address, neither for its own endpoint nor for that of another host', async () => {
    const attach = (host: string, endpointId: string) =>
      cluster.world.domain.ownEndpoints.attach(
        { host, network: 'shop', endpointId, name: endpointId, waitMs: 300 },
        context(),
      );
    await attach('h1', 'other');
    await settled();
    const allowedAddresses = ['192.168.0.0/16'];
    cluster.forged.set('h2', [
      forgedEndpoint('own', { allowedAddresses }),
      forgedEndpoint('other', { allowedAddresses }),
    ]);
    await restoreRunning(cluster, await cluster.backUp());
    expect(names().toSorted()).toEqual(['other', 'own']);
    expect(['own', 'other'].map(allowedOf)).toEqual([undefined, undefined]);
  });
});

it('keeps the records of a network, also on its hosts', async () => {
  const { domain } = cluster.world;
  const add = [{ name: 'db', targets: ['192.0.2.7'] }];
  await domain.dnsRecords.change({ network: 'shop', add, remove: [], waitMs: 0 }, context());
  await cluster.world.attach('shop', 'h2');
  await restoreRunning(cluster, await cluster.backUp());
  expect([...cluster.world.view.state.recordsOf(cluster.shop.id).keys()]).toEqual(['db']);
  expect(cluster.world.agent('h2').kept.toShare().records).toMatchObject([
    { targets: ['192.0.2.7'] },
  ]);
});
