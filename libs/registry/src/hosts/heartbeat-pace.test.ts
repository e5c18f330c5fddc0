// Hosts that rest between heartbeats, with a store in memory.

import { afterEach, beforeEach, expect, it, jest } from '@jest/globals';
import { hostProtocolVersion as protocolVersion } from '@skein/contracts';
import { settled } from '../../test/records';
import { World } from '../../test/world';

const hosts = ['h1', 'h2', 'h3'];
const features = ['fencing'];
let world: World;
let called: string[];

beforeEach(async () => {
  world = await World.open();
  called = [];
  world.askAgent = async (_contract, _body, options) =>
    called.push(options?.instance ?? '') as never;
  for (const id of hosts) await world.host(id, { features });
});
afterEach(() => world.close());

/** Returns the rest that the answer allows. */
function beat(host: string, dead: string[] = [], more: object = {}): number | undefined {
  const { programmed, kept } = world.agent(host);
  const opinions = hosts
    .filter((other) => other !== host)
    .map(
      (other) =>
        ({ host: other, state: dead.includes(other) ? 'dead' : 'alive', incarnation: 1 }) as const,
    );
  const report = { host, bootId: 'boot-1', programmed, digest: kept.digest, repairs: {} };
  return world.domain.registry.heartbeat({
    ...report,
    features,
    protocolVersion,
    opinions,
    ...more,
  }).restMs;
}

/** Returns the hosts that are marked as down meanwhile. `onTick` runs every half second. */
async function pass(ms: number, onTick = (): unknown => undefined): Promise<string[]> {
  const down: string[] = [];
  for (let passed = 0; passed < ms; passed += 500) {
    onTick();
    world.domain.pace.check();
    world.now += 500;
    down.push(...(await world.domain.liveness.check()));
    await settled();
  }
  return down;
}

it('lets calm hosts be quiet for five seconds, and does not call them', async () => {
  expect(hosts.map((host) => beat(host))).toEqual([5_000, 5_000, 5_000]);
  expect([await pass(5_000), called]).toEqual([[], []]);
});

it('does not count the old silence of a host that is just coming up', async () => {
  const accuse = (): unknown => ['h1', 'h2'].map((host) => beat(host, ['h3']));
  expect(await pass(3_000, accuse)).toEqual(['h3']);
  // The view shows the host as up before the answer to the commit arrives.
  const { view, liveness } = world.domain;
  const reached = view.reached.bind(view);
  let down: readonly string[] | undefined;
  jest.spyOn(view, 'reached').mockImplementationOnce(async (...args) => {
    await reached(...args);
    down = await liveness.check();
    return true;
  });
  await pass(30_000, accuse);
  await world.host('h3', { features });
  expect(down).toEqual([]);
});

it('gives no quiet time to a host with a fenced network', async () => {
  await world.network('n1', 'fenced', { onHostLoss: 'fence' });
  await world.attach('fenced', 'h3');
  await settled();
  expect([beat('h1'), beat('h3')]).toEqual([5_000, undefined]);
});

it('calls a quiet host that others doubt, and keeps it up if it answers', async () => {
  beat('h3');
  await pass(3_000);
  const onTick = (): void => {
    if (called.splice(0).includes('h3')) beat('h3');
    for (const host of ['h1', 'h2']) beat(host, ['h3']);
  };
  expect(await pass(20_000, onTick)).toEqual([]);
});

it('marks a quiet host as down soon after the first doubt if it does not answer', async () => {
  beat('h3');
  expect(await pass(1_500, () => ['h1', 'h2'].map((host) => beat(host, ['h3'])))).toEqual(['h3']);
});

it('marks a host on which nobody reports as down ten seconds after its last heartbeat', async () => {
  for (const host of hosts) beat(host, [], { opinions: [] });
  const others = (): unknown => ['h1', 'h2'].map((host) => beat(host, [], { opinions: [] }));
  expect([await pass(9_500, others), await pass(500, others)]).toEqual([[], ['h3']]);
});

it('calls the hosts for which a new network is news', async () => {
  const { mark } = await world.domain.enrolments.of('h1', { remainingMs: () => 1_000 } as never);
  beat('h1', [], { enrolment: mark });
  beat('h2');
  await world.network('n1', 'web');
  await settled();
  await pass(500);
  expect(called).toEqual(['h1']);
});

it('refuses another boot until the quiet one has had time to answer', async () => {
  beat('h1');
  // The world lets two seconds pass before a new boot.
  await expect(world.host('h1', { bootId: 'boot-2', features })).rejects.toMatchObject({
    code: 'unavailable',
  });
  await pass(1_500);
  expect(called).toContain('h1');
  await expect(world.host('h1', { bootId: 'boot-2', features })).resolves.toBeDefined();
});
