// Services whose containers are the members of a cluster, with the real actor and a store in
// memory.

import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import {
  enrolmentContract,
  keys,
  storedNetwork,
  type EndpointDescription,
  type NetworkRecord,
} from '@skein/contracts';
import { networkRecord, settled } from '../../test/records';
import { context, World } from '../../test/world';

const network = 'web';
const features = ['services', 'ports', 'ipv6'];
let world: World;

beforeEach(async () => {
  world = await World.open();
  await world.network('n1', network, { services: 'auto' });
  for (const id of ['h1', 'h2']) await world.host(id, { features });
});
afterEach(() => world.close());

async function upkeep(): Promise<void> {
  await settled();
  await world.domain.serviceUpkeep.settleDue();
  await world.domain.portLabels.settle();
  await settled();
}

/** The container `b` runs on h2, and all others on h1. */
const placeOf = (endpointId: string) => ({
  network,
  endpointId,
  host: endpointId === 'b' ? 'h2' : 'h1',
});
const tell = (id: string, description: EndpointDescription) =>
  world.domain.ownEndpoints.describe({ ...placeOf(id), ...description }, context());
const remove = (id: string) =>
  world.domain.ownEndpoints.detach({ ...placeOf(id), waitMs: 300 }, context());

async function start(id: string, description: EndpointDescription = {}): Promise<void> {
  world.now += 1;
  await world.domain.ownEndpoints.attach(
    { ...placeOf(id), engine: 'docker', waitMs: 300 },
    context(),
  );
  await tell(id, { name: id, service: 'db', container: { runtime: 'docker', id }, ...description });
}

const show = (service = 'db') => world.domain.services.get({ network, service }, context());
const hasAddress = async (): Promise<boolean> => (await show()).addresses?.length === 1;
const shared = (name: string) =>
  world
    .agent('h1')
    .kept.toShare()
    .services?.find((service) => service.name === name);
const update = (change: object) =>
  world.domain.services.update({ network, service: 'db', change }, context());
const takeDown = (host: string) => world.domain.registry.takeDown([{ host, reason: 'lost' }]);

async function switchTo(services: NetworkRecord['services']): Promise<void> {
  const value = JSON.stringify(storedNetwork(networkRecord('n1', network, { services })));
  await world.store.put({ key: keys.network('n1'), value });
  await upkeep();
}

describe('with --services auto', () => {
  const labeled = (value: string) => ({ labels: { 'skein.service.address': value } });
  const steps: Record<string, () => Promise<unknown>> = {
    'a starts': () => start('a'),
    'b starts': () => start('b'),
    'both start at once': () => Promise.all([start('a'), start('b')]),
    'a asks': () => start('a', labeled('Yes')),
    'b refuses': () => start('b', labeled('false')),
    'a has a check': () => start('a', { labels: { 'skein.service.check': 'tcp:1' } }),
    'a publishes': () => start('a', { labels: { 'skein.publish': '80' } }),
    'a job starts': () =>
      start('job', { aliases: ['db'], labels: { 'com.docker.compose.oneoff': 'True' } }),
    'a gets SIGTERM': () => tell('a', { readiness: 'stopping' }),
    'a is removed': () => remove('a'),
    'a is unhealthy': () => tell('a', { readiness: 'unhealthy' }),
    'a is paused': () => tell('a', { readiness: 'paused' }),
    'a has ended': () => tell('a', { readiness: 'stopped' }),
    'b is unhealthy': () => tell('b', { readiness: 'unhealthy' }),
    'b gets SIGTERM': () => tell('b', { readiness: 'stopping' }),
    'b has ended': () => tell('b', { readiness: 'stopped' }),
    'b comes and goes': () => start('b').then(() => remove('b')),
    'the host of a is lost': () => takeDown('h1'),
    'the host of b is lost': () => takeDown('h2'),
    'a asks for its alias': () =>
      start('a', { aliases: ['db'], labels: { 'skein.alias.db.affinity': 'client' } }),
    'service create': () =>
      world.domain.services.declare({ network, name: 'db', labels: {} }, context()),
    'update --label': () => update({ labels: { team: 'data' } }),
    'update --address': () => update({ options: { hasAddress: true } }),
    'update --no-address': () => update({ options: { hasAddress: false } }),
    vip: () => switchTo('vip'),
    auto: () => switchTo('auto'),
  };

  it.each([
    ['a starts', false],
    ['a starts, a is removed, b starts', false],
    ['a starts, a gets SIGTERM, b starts', false],
    ['a starts, the host of a is lost, b starts', false],
    ['a starts, a job starts', false],
    ['a has a check', false],
    ['a publishes', false],
    ['a starts, update --label', false],
    ['a starts, b refuses', false],
    ['both start at once, update --no-address', false],
    ['vip, a starts, auto', false],
    ['a starts, b starts', true],
    ['both start at once, a is removed', true],
    ['both start at once, a is removed, update --label', true],
    ['a asks', true],
    ['a asks, a is removed', true],
    ['service create, a starts', true],
    ['b refuses, update --address', true],
    ['a starts, vip', true],
    ['vip, both start at once, auto, a is removed', true],
  ])('%s: a service address is %s', async (sequence, expected) => {
    for (const step of sequence.split(', ')) await steps[step]!();
    expect(await hasAddress()).toBe(expected);
    await upkeep();
    await world.takeOver();
    await upkeep();
    expect(await hasAddress()).toBe(expected);
  });

  it.each([
    ['a starts, b comes and goes, a is unhealthy', 'a', 'a'],
    ['a starts, b comes and goes, a is paused', 'a', 'a'],
    ['a starts, b comes and goes, a gets SIGTERM', 'a', 'a'],
    ['a starts, b comes and goes, a is unhealthy, update --label', 'a', 'a'],
    ['a publishes, b comes and goes, a is unhealthy', 'a', 'a'],
    ['a starts, b comes and goes, a is unhealthy, the host of a is lost', 'a', ''],
    ['both start at once, a is unhealthy, b gets SIGTERM', 'a', 'a'],
    ['both start at once, a is unhealthy, b has ended', 'a', 'a'],
    ['both start at once, a is unhealthy, b is unhealthy, the host of b is lost', 'a', 'a'],
    // Only the agent of b may have ended, so b stays a last choice.
    ['both start at once, a is unhealthy, the host of b is lost', 'a b', 'a'],
    ['both start at once, a gets SIGTERM, the host of b is lost', 'b', ''],
    ['both start at once, a is unhealthy', 'b', 'b'],
    ['both start at once, a is unhealthy, b is unhealthy', 'a b', 'a b'],
    ['both start at once, a is paused, b is unhealthy', 'b', 'b'],
    ['both start at once, a is paused, b gets SIGTERM', 'a', 'a'],
    ['a asks, b comes and goes, a is paused', '', ''],
    ['a starts, b comes and goes, a has ended', '', ''],
    ['a asks, b comes and goes, a is unhealthy', 'a', 'a'],
    ['a asks for its alias, b comes and goes, a is unhealthy', 'a', 'a'],
    ['a has a check, b comes and goes, a is unhealthy', '', ''],
    ['service create, a starts, a is unhealthy', 'a', 'a'],
    ['a starts, b comes and goes, a is unhealthy, update --address', 'a', 'a'],
    ['a starts, b comes and goes, a is unhealthy, vip', 'a', 'a'],
  ])("%s: the address leads to '%s', and '%s' is live", async (sequence, serving, live) => {
    for (const step of sequence.split(', ')) await steps[step]!();
    await upkeep();
    const idsOf = (backends: readonly { endpointId: string; state: string }[], wanted: string) =>
      backends.flatMap(({ endpointId, state }) => (state === wanted ? endpointId : [])).join(' ');
    const { services = [] } = world.view.state.shareOf('h1');
    expect(services).toMatchObject([{ addresses: [expect.any(String)] }]);
    expect(idsOf(services[0]!.backends, 'serving')).toBe(serving);
    expect(idsOf((await show()).backends, 'live')).toBe(live);
  });

  it('explain traces the only container, and the service tells how long it is alone', async () => {
    await start('client', { service: 'app' });
    for (const step of ['a starts', 'b comes and goes', 'a is unhealthy']) await steps[step]!();
    await upkeep();
    world.now += 180_000;
    expect(await show()).toMatchObject({
      aloneForMs: 180_000,
      unreadyForMs: 180_000,
      backends: [{ state: 'live', reason: 'unhealthy' }],
    });
    const question = { network, from: 'client', to: 'db' };
    const explained = await world.domain.explainer.explain(question, context());
    expect(explained.steps.find(({ step }) => step === 'service')?.detail).toMatch(
      /1 of 1 backends. Traced: a.*--no-address/,
    );
  });

  it.each(['update --address', 'update --no-address', 'b starts'])(
    'a container is no longer alone behind an automatic address after: %s',
    async (step) => {
      await start('c');
      await start('a').then(() => remove('c'));
      await upkeep();
      world.now += 1_000;
      expect(await show()).toHaveProperty('aloneForMs');
      await steps[step]!();
      expect(await show()).not.toHaveProperty('aloneForMs');
    },
  );

  it("a container's own name resolves to it, although the name has an address", async () => {
    for (const id of ['a', 'b'])
      await start(id, { name: 'db', service: undefined, labels: { 'skein.spread': 'true' } });
    await remove('b');
    expect(await show()).toMatchObject({ addresses: [expect.any(String)], resolvesTo: 'a' });
  });

  it('hosts program it like vip, and their engines get the option as it is', async () => {
    await start('a');
    await settled();
    const { networks } = world.agent('h1').kept.toShare();
    expect(networks).toMatchObject([{ services: 'vip', hasAutoServices: true }]);
    const enrolled = await world.domain.enrolments.of('h1', context().deadline);
    expect(enrolmentContract.reply.parse(enrolled).networks).toMatchObject([{ services: 'auto' }]);
  });
});

it('an alias with its own check serves only who passes it, and resets the others', async () => {
  const labels = {
    'skein.alias.pg-primary.check': 'tcp:1',
    'skein.alias.pg-primary.reset-on-failure': '',
  };
  const state = async () => {
    await upkeep();
    const { backends = [], toReset } = shared('pg_primary') ?? {};
    return {
      serving: backends.flatMap((each) => (each.state === 'serving' ? each.endpointId : [])),
      toReset,
    };
  };
  await start('a', { service: 'db1', aliases: ['pg_primary'], labels });
  expect(await state()).toEqual({ serving: [], toReset: [] });
  await start('b', { service: 'db2', aliases: ['pg_primary'], labels });
  await tell('a', { checks: { pg_primary: 'failing' } });
  await tell('b', { checks: { pg_primary: 'passing' } });
  expect(await state()).toEqual({ serving: ['b'], toReset: ['a'] });
  expect(await show('db1')).toMatchObject({ live: 1, resolvesTo: 'a' });
  expect(shared('pg_primary')?.options).toEqual({ check: { type: 'tcp', port: 1 } });
  await takeDown('h2');
  expect(await state()).toEqual({ serving: ['b'], toReset: ['a'] });
  await tell('a', { checks: { pg_primary: 'passing' } });
  expect(await state()).toEqual({ serving: ['a'], toReset: ['b'] });
});

it('the label of an alias that the container lacks is a fault', async () => {
  await start('a', { aliases: ['primary'], labels: { 'skein.alias.primry.check': 'tcp:1' } });
  expect((await show()).faults).toEqual([expect.stringContaining('has no alias primry')]);
});

it.each(['dns', 'vip', 'auto'] as const)(
  'with %s, the port of a label stays with the alias of versioned names',
  async (mode) => {
    await switchTo(mode);
    const deploy = (id: string) => {
      const labels = { 'skein.publish': '80', 'skein.hostname': `h-${id}` };
      return start(id, { service: undefined, aliases: [id.repeat(12), `h-${id}`, 'site'], labels });
    };
    const steps = [
      () => deploy('a'),
      () => deploy('b'),
      () => remove('a'),
      () => world.domain.nameHandover.handOverFree(),
      () => remove('b'),
      () => deploy('c'),
    ];
    for (const step of steps) {
      await step();
      await upkeep();
      expect([...world.view.state.publishedServices()].map(({ name }) => name)).toEqual(['site']);
    }
    expect((await show('site')).backends).toMatchObject([{ name: 'c' }]);
  },
);

it('tells for how long all backends have been unready, and explain names the remedy', async () => {
  const explained = async () => {
    const { steps } = await world.domain.explainer.explain(
      { network, from: 'b', to: 'db' },
      context(),
    );
    return steps.find(({ step }) => step === 'service')?.detail;
  };
  await switchTo('vip');
  await start('a', { readiness: 'starting' });
  await start('b', { service: 'app' });
  await upkeep();
  world.now += 180_000;
  await tell('a', { readiness: 'unhealthy' });
  await upkeep();
  expect((await show()).unreadyForMs).toBe(180_000);
  expect(await explained()).toMatch(/1 of 1.*`hostname: db`.*--services auto/);
  await tell('a', { readiness: 'ready' });
  expect(await show()).not.toHaveProperty('unreadyForMs');
  expect(await explained()).toMatch(/connects from another address.*`hostname: db`/);
  await tell('a', { labels: { 'skein.hostname': 'db' } });
  expect(await explained()).toBeUndefined();
});

it('a hostname leads to its container until another one has it as an alias', async () => {
  await start('a', { aliases: ['db'], labels: { 'skein.hostname': 'db' } });
  await start('b', { readiness: 'starting' });
  expect((await show()).resolvesTo).toBe('a');
  await start('c', { service: 'other', aliases: ['db'] });
  expect(await show()).not.toHaveProperty('resolvesTo');
});

it('a taken address names its container, its host and the remedy', async () => {
  await start('b');
  const addresses = world.view.state.endpoint('b')!.addresses.map((text) => text.split('/')[0]);
  const take = () => world.attach(network, 'h1', { addresses });
  await expect(take()).rejects.toThrow('is held by container b on host h2: stop it');
  await takeDown('h2');
  await expect(take()).rejects.toThrow('`skein host remove h2`');
});
