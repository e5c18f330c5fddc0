// A standby replica beside an active one.

import { afterEach, beforeEach, expect, it, jest } from '@jest/globals';
import { keys } from '@skein/contracts';
import { systemTime } from '@skein/machine';
import { silentLogger } from '@skein/messaging';
import { World } from '../test/world';
import { ActiveReplica } from './active-replica';

const key = keys.actor('registry', 'main');

let world: World;
let standby: ActiveReplica;
let isServing: boolean;

beforeEach(async () => {
  jest.useFakeTimers({ doNotFake: ['setImmediate', 'nextTick', 'queueMicrotask'] });
  world = await World.open();
  await world.takeOver();
  isServing = false;
  standby = new ActiveReplica({
    store: world.store,
    view: world.view,
    time: systemTime,
    replicaId: 'standby',
    ttlMs: 2_500,
    logger: silentLogger,
    startService: async () => {
      isServing = true;
      return { close: async () => undefined };
    },
  });
  standby.start();
  await jest.advanceTimersByTimeAsync(1_000);
});
afterEach(async () => {
  await standby.stop();
  await world.close();
  jest.useRealTimers();
});

async function countChecks(ms: number): Promise<number> {
  const get = jest.spyOn(world.store, 'get');
  await jest.advanceTimersByTimeAsync(ms);
  return get.mock.calls.filter(([read]) => read === key).length;
}

it('does not read while the store does not change, and takes over when the activation ends', async () => {
  expect(await countChecks(60_000)).toBe(0);
  await world.store.delete({ key });
  await jest.advanceTimersByTimeAsync(10);
  expect(isServing).toBe(true);
});

it('keeps the store awake while a network is fenced', async () => {
  await world.network('n1', 'web', { onHostLoss: 'fence' });
  expect(await countChecks(3_000)).toBeGreaterThanOrEqual(10);
});
