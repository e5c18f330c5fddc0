// Addresses of detached endpoints whose container may still send.

import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { keys, type AddressRecord } from '@skein/contracts';
import { defaultHostLeaseMs, fenceMarginMs } from '../hosts/host-lease';
import { settled } from '../../test/records';
import { context, World } from '../../test/world';

let world: World;
beforeEach(async () => {
  world = await World.open();
  await world.network('n1', 'web');
  await world.network('n2', 'jobs', { onHostLoss: 'fence' });
  for (const id of ['h1', 'h2']) await world.host(id);
});
afterEach(() => world.close());

const held = async (networkId = 'n1'): Promise<AddressRecord[]> => {
  const { kvs } = await world.store.range({ key: keys.addresses(networkId), prefix: true });
  const records = kvs.map(({ value }) => JSON.parse(value) as AddressRecord);
  return records.filter(({ kind, state }) => kind === 'endpoint' && state === 'held');
};
const detach = (network: string, endpoint: string) =>
  world.domain.detachments.delete({ network, endpoint, waitMs: 50 }, context());
const goDown = async (host: string): Promise<void> => {
  world.agent(host).isSilent = true;
  await world.domain.registry.takeDown([{ host, reason: 'test' }]);
  await settled();
};
const release = () => world.domain.addressRelease.releaseDue();

describe('a detached endpoint’s address', () => {
  it('is released as soon as its host has unplugged it', async () => {
    await world.attach('web', 'h1', { name: 'a' });
    expect(await detach('web', 'a')).toMatchObject({ behind: [] });
    expect(await held()).toEqual([]);
  });

  it('stays held while its agent does not answer, and is released soon afterwards', async () => {
    await world.attach('web', 'h1', { name: 'a' });
    world.agent('h1').isSilent = true;
    expect(await detach('web', 'a')).toMatchObject({ behind: ['h1'] });
    expect(await held()).toMatchObject([{ state: 'held', host: 'h1' }]);
    expect(await release()).toBe(0);
    world.agent('h1').isSilent = false;
    world.domain.feeds.feed('h1')?.resync();
    await settled();
    expect(await held()).toEqual([]);
  });

  it('stays held while its host fails to remove the interface, but not because of other faults', async () => {
    await world.attach('web', 'h1', { name: 'a' });
    await world.attach('web', 'h1', { name: 'b' });
    const { vni } = world.view.state.network('n1')!;
    const refused = { vni, message: 'Device or resource busy' };
    world.agent('h1').faults = [{ ...refused, code: 'removal_failed' }];
    await detach('web', 'a');
    expect(await release()).toBe(0);
    expect(await held()).toHaveLength(2);
    world.agent('h1').faults = [{ ...refused, code: 'program_failed' }];
    await detach('web', 'b');
    expect(await release()).toBe(1);
    expect(await held()).toEqual([]);
  });

  it('stays held while its host is down, on a network with `keep`', async () => {
    await world.attach('web', 'h1', { name: 'a' });
    await goDown('h1');
    await detach('web', 'a');
    expect(await release()).toBe(0);
    expect(await held()).toHaveLength(1);
    world.agent('h1').isSilent = false;
    await world.host('h1');
    expect(await release()).toBe(1);
    expect(await held()).toEqual([]);
  });

  it('is released when its host was removed, or has rebooted in a fenced network', async () => {
    await world.attach('jobs', 'h1', { name: 'a' });
    await world.attach('web', 'h2', { name: 'b' });
    world.agent('h1').isSilent = true;
    await detach('jobs', 'a');
    await goDown('h2');
    await detach('web', 'b');
    expect(await release()).toBe(0);
    await world.domain.removal.remove('h2', context());
    expect(await release()).toBe(1);
    await world.host('h1', { bootId: 'boot-2' });
    expect(await release()).toBe(1);
  });

  it('is released when its host has lost its lease, on a network with `fence`', async () => {
    await world.attach('jobs', 'h1', { name: 'a' });
    await goDown('h1');
    world.domain.fencing.silentInMs(world.view.state.host('h1')!);
    world.now += defaultHostLeaseMs + fenceMarginMs;
    await detach('jobs', 'a');
    expect(await held('n2')).toEqual([]);
  });
});
