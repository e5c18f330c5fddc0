// Commands that reach ipam after the registry has stopped waiting for them.

import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals';
import { SkeinError, type NetworkCommand } from '@skein/contracts';
import { settled } from '../test/records';
import { context, World } from '../test/world';

let world: World;
let late: NetworkCommand;

beforeEach(async () => {
  jest.useFakeTimers({ doNotFake: ['setImmediate', 'nextTick', 'queueMicrotask'] });
  world = await World.open();
  (await world.takeOver()).feeds.stop();
  await world.network('n1', 'web');
  await world.host('h1');
  world.ipam.refusal = new SkeinError('unknown_outcome', 'ipam is paused');
  await expect(world.attach('web', 'h1', { name: 'a' })).rejects.toBe(world.ipam.refusal);
  world.ipam.refusal = undefined;
  late = world.ipam.commands[0]!;
});
afterEach(async () => {
  await world.close();
  jest.useRealTimers();
});

const detach = () =>
  world.domain.detachments.delete({ network: 'web', endpoint: 'a', waitMs: 100 }, context());
const refused = { code: 'precondition_failed' };

describe('an attach with an unknown outcome', () => {
  it('takes no effect after a detach has not found its endpoint', async () => {
    await expect(detach()).rejects.toMatchObject({ code: 'endpoint_not_found' });
    await expect(world.ipam.send('n1', late)).rejects.toMatchObject(refused);
  });

  it('expires by itself, also if the store fails at first', async () => {
    jest.spyOn(world.store, 'txn').mockRejectedValueOnce(new SkeinError('no_leader', 'None'));
    await jest.advanceTimersByTimeAsync(10_000);
    await settled();
    await expect(world.ipam.send('n1', late)).rejects.toMatchObject(refused);
  });

  it('expires without failing an attach that is in progress', async () => {
    world.ipam.before = () => world.domain.commands.expireUnanswered();
    const { endpoints } = await world.attach('web', 'h1', { name: 'b' });
    expect(endpoints).toMatchObject([{ name: 'b' }]);
  });

  it('is not expired by a replaced replica, which would write the key of its successor', async () => {
    const replaced = await world.takeOver();
    const { revision } = world.store;
    await replaced.commands.expireUnanswered();
    expect(world.store.revision).toBe(revision);
  });
});
