// Services of a network, with a store in memory.

import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { keys } from '@skein/contracts';
import { systemTime } from '@skein/machine';
import { matches } from '@skein/share';
import type { SendCommand } from '../network-commands';
import { context, World } from '../../test/world';
import { ServiceCatalog } from './service-catalog';
import { ServiceDurations } from './service-durations';

let world: World;
let catalog: ServiceCatalog;

beforeEach(async () => {
  world = await World.open();
  await world.network('n1', 'web');
  for (const id of ['h1', 'h2']) await world.host(id);
  catalog = world.domain.services;
});
afterEach(() => world.close());

const page = { network: 'web', limit: 100 };
const names = async (): Promise<string[]> =>
  (await catalog.list(page, context())).services.map(({ name }) => name);
const show = (service: string) => catalog.get({ network: 'web', service }, context());
const declare = (name: string) => catalog.declare({ network: 'web', name, labels: {} }, context());
const withdraw = (service: string, ifRevisions?: number[]) =>
  catalog.withdraw({ network: 'web', service, ifRevisions }, context());

describe('services', () => {
  it('are listed by name with their backends, with a separate count of live ones', async () => {
    await world.attach('web', 'h1', { name: 'b', service: 'api' });
    await world.attach('web', 'h2', { name: 'a', service: 'api' });
    await world.attach('web', 'h2', { name: 'c' });
    expect(await names()).toEqual(['api']);
    const host = world.view.state.host('h2');
    const { revision: _, ...record } = host ?? { revision: 0 };
    const value = JSON.stringify({ ...record, state: 'down' });
    const down = await world.store.put({ key: keys.host('h2'), value });
    await world.view.reached(down.revision, 1_000);
    const { backends, live, suspended, declared } = await show('api');
    expect(backends.map(({ name, state, reason }) => [name, state, reason])).toEqual([
      ['a', 'suspended', 'host_down'],
      ['b', 'live', undefined],
    ]);
    expect({ live, suspended, declared }).toEqual({ live: 1, suspended: 1, declared: undefined });
  });

  it('include shared aliases, and tell why a container is left out', async () => {
    const { ownEndpoints } = world.domain;
    for (const [name, readiness] of [
      ['a', 'stopping'],
      ['b', 'ready'],
    ] as const) {
      const endpoint = { host: 'h1', network: 'web', endpointId: name };
      await ownEndpoints.attach({ ...endpoint, engine: 'docker', waitMs: 300 }, context());
      const aliases = ['pool', `only-${name}`];
      await ownEndpoints.describe({ ...endpoint, name, aliases, readiness }, context());
    }
    expect(await names()).toEqual(['pool']);
    expect(await show('pool')).toMatchObject({
      live: 1,
      suspended: 1,
      backends: [
        { name: 'a', state: 'suspended', reason: 'stopping' },
        { name: 'b', state: 'live' },
      ],
    });
  });

  describe('of Compose', () => {
    const labelsOf = (more: Record<string, string>) =>
      Object.fromEntries(
        Object.entries({ project: 'shop', ...more }).map(([key, value]) => [
          `com.docker.compose.${key}`,
          value,
        ]),
      );
    const backends = async () => (await show('api')).backends.map(({ name }) => name);
    async function start(name: string, description: object) {
      const { ownEndpoints } = world.domain;
      const endpoint = { host: 'h1', network: 'web', endpointId: name };
      await ownEndpoints.attach({ ...endpoint, engine: 'docker', waitMs: 300 }, context());
      await ownEndpoints.describe({ ...endpoint, name, waitMs: 300, ...description }, context());
    }

    it('have a one-off container as a backend only by its alias, and rules match it all the same', async () => {
      const oneOff = { service: 'api', labels: labelsOf({ oneoff: 'True' }) };
      await world.host('h1', { features: ['ports'] });
      await start('a', { service: 'api', labels: labelsOf({}) });
      await start('job', oneOff);
      await start('aliased', { ...oneOff, aliases: ['api'] });
      expect(await backends()).toEqual(['a', 'aliased']);
      const shared = world
        .agent('h1')
        .kept.toShare()
        .endpoints.find(({ id }) => id === 'job');
      expect([shared?.service, shared?.oneOffOf]).toEqual([undefined, 'api']);
      const job = world.view.state.endpoint('job');
      expect(job && matches({ service: 'api' }, job)).toBe(true);
    });

    it('lose a container whose complete description has no service', async () => {
      for (const name of ['a', 'b']) await start(name, { service: 'api' });
      await start('a', { aliases: [] });
      await start('b', { aliases: [], container: { runtime: 'docker', id: 'b' } });
      expect(await backends()).toEqual(['a']);
    });

    it('are apart by their projects, and each is found by its name with its project', async () => {
      const ofBlog = { ...labelsOf({ project: 'blog' }), 'skein.apart': 'true' };
      await start('a', { service: 'api', labels: labelsOf({}) });
      await start('b', { service: 'api', aliases: ['api'], labels: ofBlog });
      await start('web', { service: 'web', labels: labelsOf({ project: 'blog' }) });
      expect(await backends()).toEqual(['a']);
      expect((await show('api.shop')).name).toBe('api');
      expect((await show('api.blog')).backends).toMatchObject([{ name: 'b' }]);
      const question = { network: 'web', from: 'web', to: 'api' };
      const { steps } = await world.domain.explainer.explain(question, context());
      expect(steps[0]?.detail).toMatch(/^Service api\.blog /);
      // A stored rule keeps its meaning.
      expect(matches({ service: 'api' }, world.view.state.endpoint('b')!)).toBe(true);
    });

    it('leave a second copy out, and say so', async () => {
      for (const [host, turn] of Object.entries({ h1: 7, h2: 0 })) {
        const labels = { ...labelsOf({}), 'skein.copy': `api.shop:${turn}` };
        await world.attach('web', host, { name: `on-${host}`, service: 'api', labels });
      }
      expect((await show('api')).backends).toMatchObject([
        { host: 'h1', state: 'live' },
        { host: 'h2', state: 'suspended', reason: 'second_copy' },
      ]);
    });
  });

  it('are explained by the paths to a backend of each host, among 100', async () => {
    const explain = (to: string) =>
      world.domain.explainer.explain({ network: 'web', from: 'client', to }, context());
    await world.attach('web', 'h1', { name: 'client' });
    await declare('api');
    expect(await explain('api')).toMatchObject({
      ok: false,
      steps: [{ step: 'service', ok: false }],
    });
    const endpoints = Array.from({ length: 100 }, (_, at) => ({
      host: at === 50 ? 'h2' : 'h1',
      name: `api-${at}`,
      service: 'api',
    }));
    await world.domain.attachments.create({ network: 'web', endpoints, waitMs: 300 }, context());
    const { steps } = await explain('API');
    expect(steps[0]).toMatchObject({ step: 'service', ok: true, facts: { live: 100 } });
    const traced = steps
      .filter(({ step }) => step === 'endpoint')
      .map(({ facts }) => facts['host']);
    expect(traced.toSorted()).toEqual([...Array<string>(8).fill('h1'), 'h2']);
    await expect(explain('nothing')).rejects.toMatchObject({
      code: 'endpoint_not_found',
      field: 'to',
    });
  });

  it('are listed without a backend when declared, and can be declared only once', async () => {
    const made = await declare('api');
    expect(made).toMatchObject({ name: 'api', live: 0, backends: [], declared: {} });
    expect(await names()).toEqual(['api']);
    expect((await show('api')).revision).toBe(made.revision);
    await expect(declare('api')).rejects.toMatchObject({ code: 'service_exists' });
  });

  it('are withdrawn only if unchanged and without backends', async () => {
    const { revision } = await declare('api');
    await expect(withdraw('api', [revision - 1])).rejects.toMatchObject({
      code: 'precondition_failed',
      facts: { revision },
    });
    await expect(withdraw('api', [])).rejects.toMatchObject({ code: 'precondition_failed' });
    await world.attach('web', 'h1', { name: 'a', service: 'api' });
    await expect(withdraw('api', [revision])).rejects.toMatchObject({ code: 'service_in_use' });
    const detach = { network: 'web', endpoint: 'a', waitMs: 300 };
    const stale = world.domain.detachments.delete({ ...detach, ifRevisions: [1] }, context());
    await expect(stale).rejects.toMatchObject({ code: 'precondition_failed' });
    await world.domain.detachments.delete(detach, context());
    await withdraw('api', [revision]);
    await expect(show('api')).rejects.toMatchObject({ code: 'service_not_found' });
    await expect(withdraw('api')).rejects.toMatchObject({ code: 'service_not_found' });
  });

  it('are withdrawn without an error if the command is sent again after its commit', async () => {
    await declare('api');
    const send: SendCommand = async (network, command, given) => {
      await world.ipam.send(network, command, given);
      given?.onRepeat?.();
      return world.ipam.send(network, command, given);
    };
    const { store, view } = world;
    const repeating = new ServiceCatalog({
      ports: world.domain.ports,
      store,
      view,
      send,
      keepMs: 1,
      durations: new ServiceDurations({ monotonicMs: () => 1 }),
      time: { ...systemTime, wallMs: () => 1 },
    });
    const { revision } = await repeating.withdraw({ network: 'web', service: 'api' }, context());
    const key = keys.service('n1', 'api');
    expect(await store.range({ key, revision })).toMatchObject({ kvs: [] });
  });

  it('are all listed although their labels exceed an answer of the store', async () => {
    const labels = Object.fromEntries(
      Array.from({ length: 400 }, (_, at) => [`key-${at}`, 'x'.repeat(1_000)]),
    );
    for (const name of ['a', 'b', 'c'])
      await catalog.declare({ network: 'web', name, labels }, context());
    const { services } = await catalog.list({ ...page, cursor: 'b' }, context());
    expect(services.map(({ name }) => name)).toEqual(['c']);
  });

  it('are changed field by field, also by several requests at once', async () => {
    const check = { type: 'tcp', port: 5_432 } as const;
    const options = { affinity: 'client', check } as const;
    await catalog.declare({ network: 'web', name: 'db', labels: { a: '1' }, options }, context());
    const update = (change: object, ifRevisions?: number[]) =>
      catalog.update({ network: 'web', service: 'db', change, ifRevisions }, context());
    await Promise.all([
      update({ options: { affinity: null } }),
      update({ options: { prefersLocal: true } }),
      update({ labels: { a: null, b: '2' } }),
    ]);
    const shown = await show('db');
    expect([shown.options, shown.labels]).toEqual([{ check, prefersLocal: true }, { b: '2' }]);
    expect(shown.faults).toEqual([expect.stringContaining('options have no effect')]);
    expect((await update({ labels: { b: '2' } })).revision).toBe(shown.revision);
    const late = update({ labels: { b: '3' } }, [shown.revision - 1]);
    await expect(late).rejects.toMatchObject({ code: 'precondition_failed' });
    await withdraw('db');
    await expect(update({})).rejects.toMatchObject({ code: 'service_not_found' });
  });

  it('are read page by page', async () => {
    for (const name of ['a', 'b', 'c']) await declare(name);
    const first = await catalog.list({ network: 'web', limit: 2 }, context());
    expect(first.services.map(({ name }) => name)).toEqual(['a', 'b']);
    const { cursor } = first;
    const second = await catalog.list({ network: 'web', limit: 2, cursor }, context());
    expect(second.services.map(({ name }) => name)).toEqual(['c']);
    expect(second.cursor).toBeUndefined();
  });
});
