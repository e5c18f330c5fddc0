// Leases of hosts, and the endpoints of hosts without one, with a store in memory and a simulated clock.

import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { hostProtocolVersion as protocolVersion, keys } from '@skein/contracts';
import { settled } from '../../test/records';
import { context, type World } from '../../test/world';
import { addressOf, openWorldOfThree, silence, threeHosts } from '../../test/world-of-three';
import { defaultHostLeaseMs as leaseMs, fenceMarginMs } from './host-lease';

let world: World;

beforeEach(async () => {
  world = await openWorldOfThree();
});
afterEach(() => world.close());

async function check(): Promise<string[]> {
  const taken = await world.domain.fencing.check();
  await settled();
  return taken;
}

describe('a lease', () => {
  it('is granted with the answer to a heartbeat', () => {
    expect(world.heartbeat('h1')).toMatchObject({ registerAgain: false, leaseMs });
  });

  it('is not granted by a replica that may no longer be active', () => {
    world.isActive = false;
    expect(world.heartbeat('h1').leaseMs).toBeUndefined();
  });

  it('is not granted to another boot, nor to a host that is down', async () => {
    expect(world.heartbeat('h1', [], 'boot-0')).toEqual({
      registerAgain: true,
      revision: world.view.revision,
    });
    await silence(world, 'h1');
    expect(world.heartbeat('h1').leaseMs).toBeUndefined();
  });

  it('is not granted for a share from before the host came back', async () => {
    await world.attach('web', 'h1', { name: 'a' });
    const { kept, programmed } = world.agent('h1');
    const before = { revision: programmed, digest: kept.digest };
    await silence(world, 'h1');
    world.agent('h1').isSilent = true;
    await world.host('h1');
    const beat = (programmed: number, digest: string) =>
      world.domain.registry.heartbeat({
        host: 'h1',
        bootId: 'boot-1',
        programmed,
        digest,
        repairs: {},
        features: world.view.state.host('h1')?.features,
        protocolVersion,
        opinions: [],
      });
    const old = beat(before.revision, 'ffffffffffffffff');
    expect(old.registerAgain).toBe(false);
    expect(old.leaseMs).toBeUndefined();
    world.agent('h1').isSilent = false;
    world.domain.feeds.feed('h1')?.resync();
    await settled();
    expect(world.heartbeat('h1').leaseMs).toBe(leaseMs);
    expect(beat(before.revision - 1, before.digest).leaseMs).toBeUndefined();
  });
});

describe('the description of a host', () => {
  const shown = (id: string) => world.domain.queries.host(world.view.state.host(id)!);

  it('contains the maximum remaining lease, and the networks that are fenced without it', async () => {
    await world.attach('web', 'h1', { name: 'a' });
    await world.attach('store', 'h1', { name: 'b' });
    expect(shown('h1').lease).toBeUndefined();
    world.heartbeat('h1');
    world.now += 1_000;
    const lease = { epoch: 1, bootId: 'boot-1', lastsMs: leaseMs, leftMs: leaseMs - 1_000 };
    expect(shown('h1').lease).toEqual({ ...lease, fences: ['web'] });
    world.now += leaseMs;
    expect(shown('h1').lease).toMatchObject({ leftMs: 0 });
  });

  it('contains the opinions of peers with a recent heartbeat', async () => {
    world.heartbeat('h2', ['h1'], 'boot-1', ['h2', 'h3']);
    world.heartbeat('h3', [], 'boot-1', ['h1', 'h2']);
    expect(shown('h1').opinions).toEqual({ alive: 1, suspect: [], dead: ['h2'] });
    expect(shown('h2').opinions).toEqual({ alive: 1, suspect: [], dead: [] });
    // They may be quiet for the first five seconds.
    world.now += 10_000;
    expect(shown('h1').opinions).toBeUndefined();
  });
});

describe('fence', () => {
  beforeEach(async () => {
    await world.attach('web', 'h1', { name: 'a', aliases: ['first'] });
    await world.attach('store', 'h1', { name: 'b' });
    await world.attach('web', 'h2', { name: 'c' });
    await silence(world, 'h1');
  });

  it('releases nothing before all leases have expired', async () => {
    await check();
    world.now += leaseMs + fenceMarginMs - 1;
    expect(await check()).toEqual([]);
    expect(addressOf(world, 'a')).toBe('10.1.0.2/16');
    world.now += 1;
    expect(await check()).toEqual(['h1']);
    expect(addressOf(world, 'a')).toBe('gone');
    expect(world.ipam.released).toHaveLength(1);
    expect(await world.store.get(keys.endpointName('n1', 'first'))).toBeUndefined();
  });

  it('refuses to release an address before its host is silent', async () => {
    await check();
    const detach = (network: string, endpoint: string) =>
      world.domain.detachments.delete({ network, endpoint, waitMs: 10 }, context());
    await expect(detach('web', 'a')).rejects.toMatchObject({
      code: 'unavailable',
      facts: { retryInMs: leaseMs + fenceMarginMs },
    });
    await detach('store', 'b');
    world.now += leaseMs + fenceMarginMs;
    await detach('web', 'a');
    expect(addressOf(world, 'a')).toBe('gone');
  });

  it('does not affect other networks and hosts', async () => {
    await check();
    world.now += leaseMs + fenceMarginMs;
    await check();
    expect(addressOf(world, 'b')).toBe('10.1.0.2/16');
    expect(addressOf(world, 'c')).toBe('10.1.0.3/16');
  });

  it('starts again at another registry, which uses its own clock', async () => {
    await check();
    world.now += leaseMs + fenceMarginMs;
    await world.takeOver();
    expect(await check()).toEqual([]);
    world.now += leaseMs + fenceMarginMs;
    expect(await check()).toEqual(['h1']);
  });

  it('is done only by the active registry', async () => {
    world.isActive = false;
    await check();
    world.now += leaseMs + fenceMarginMs;
    expect(await check()).toEqual([]);
  });

  it('starts again if the host came back in between, and releases nothing while it is up', async () => {
    await check();
    world.now += leaseMs;
    await world.host('h1');
    world.now += fenceMarginMs + leaseMs;
    for (const id of threeHosts) world.heartbeat(id);
    expect(await check()).toEqual([]);
    await silence(world, 'h1');
    expect(await check()).toEqual([]);
    expect(addressOf(world, 'a')).toBe('10.1.0.2/16');
  });

  it('starts again if the host came up and went down between two checks', async () => {
    await check();
    await world.host('h1');
    world.now += leaseMs + fenceMarginMs + 10_000;
    for (const id of threeHosts) world.heartbeat(id);
    await silence(world, 'h1');
    expect(await check()).toEqual([]);
    expect(addressOf(world, 'a')).toBe('10.1.0.2/16');
  });

  it('stops if the host comes back at the same time', async () => {
    await check();
    world.now += leaseMs + fenceMarginMs;
    const { txn } = world.store;
    let isFirst = true;
    world.store.txn = async (...asked) => {
      if (isFirst) {
        isFirst = false;
        const kv = await world.store.get(keys.host('h1'));
        const record = { ...JSON.parse(kv!.value), state: 'up' };
        await txn.call(world.store, {
          success: [{ type: 'put', key: keys.host('h1'), value: JSON.stringify(record) }],
        });
      }
      return txn.apply(world.store, asked);
    };
    expect(await check()).toEqual([]);
    expect(addressOf(world, 'a')).toBe('10.1.0.2/16');
  });

  it('does not delete a name that another endpoint has taken meanwhile', async () => {
    await check();
    world.now += leaseMs + fenceMarginMs;
    const { txn } = world.store;
    let isFirst = true;
    world.store.txn = async (...asked) => {
      if (isFirst) {
        isFirst = false;
        const old = world.view.endpoint('n1', 'a')!;
        await txn.call(world.store, {
          success: [
            { type: 'delete', key: keys.endpoint('n1', old.id) },
            { type: 'put', key: keys.endpointName('n1', 'a'), value: '{"endpointId":"other"}' },
          ],
        });
      }
      return txn.apply(world.store, asked);
    };
    await check();
    expect((await world.store.get(keys.endpointName('n1', 'a')))?.value).toContain('other');
  });

  it('does not depend on the wall clock', async () => {
    await check();
    world.wallNow = world.now + 86_400_000;
    expect(await check()).toEqual([]);
    world.wallNow = 0;
    world.now += leaseMs + fenceMarginMs;
    expect(await check()).toEqual(['h1']);
  });
});
