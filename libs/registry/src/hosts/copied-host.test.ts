// Tells a reboot or a move of a host from a copy of its disk.

import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { keys } from '@skein/contracts';
import { context, type World } from '../../test/world';
import { addressOf, openWorldOfThree, silence } from '../../test/world-of-three';

const original = { machine: 'first' };
const copy = { machine: 'second', bootId: 'boot-2', vtep: '192.0.2.11' };
const refusal = { code: 'host_conflict', message: expect.stringContaining('skein leave --force') };
let world: World;

beforeEach(async () => {
  world = await openWorldOfThree();
  await world.host('h1', original);
});
afterEach(() => world.close());

it.each<[string, () => unknown]>([
  ['is slow', () => (world.now += 60_000)],
  ['has stopped, so that the host is down', () => silence(world, 'h1')],
  ['has not reached a new registry yet', () => world.takeOver()],
])("refuses a copy while the original's agent %s", async (_, cause) => {
  await world.attach('store', 'h1', { name: 'db' });
  await cause();
  await expect(world.host('h1', copy)).rejects.toMatchObject(refusal);
  expect(world.view.state.host('h1')).toMatchObject({ bootId: 'boot-1', vtep: '192.0.2.1' });
  expect(addressOf(world, 'db')).not.toBe('gone');
});

it.each([
  ['of a host that is up without containers', {}],
  ['with the same address behind another NAT', { vtep: '192.0.2.1', publicAddress: '203.0.113.1' }],
  ['whose agent is too old to tell its machine', { machine: undefined }],
])('refuses a copy %s', async (_, fields) => {
  await expect(world.host('h1', { ...copy, ...fields })).rejects.toMatchObject(refusal);
});

it.each([
  ['the same machine that boots at a new address', original],
  ['a new network card at the same address', { vtep: '192.0.2.1' }],
  ['a new card and address during one boot', { bootId: 'boot-1' }],
])('accepts %s', async (_, fields) => {
  await world.attach('store', 'h1', { name: 'db' });
  const registration = { ...copy, ...fields };
  expect((await world.host('h1', registration)).host).toMatchObject(registration);
});

it('accepts another machine after the host has shut down with its containers', async () => {
  const { id, networkId } = (await world.attach('store', 'h1', { name: 'db' })).endpoints[0]!;
  const { key, value } = (await world.store.get(keys.endpoint(networkId, id)))!;
  const stopping = JSON.stringify({ ...JSON.parse(value), unready: 'stopping' });
  await world.store.txn({ success: [{ type: 'put', key, value: stopping }] });
  await silence(world, 'h1');
  expect((await world.host('h1', copy)).host).toMatchObject(copy);
});

it('accepts another machine after an operator has removed the host', async () => {
  await world.attach('store', 'h1', { name: 'db' });
  await silence(world, 'h1');
  await world.domain.removal.remove('h1', context(60_000));
  expect((await world.host('h1', copy)).host).toMatchObject(copy);
});
