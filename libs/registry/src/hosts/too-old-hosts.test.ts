// A host of 0.7.0 that has registered at an earlier registry, and so is in the store (P9, P10,
// P13).

import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { keys } from '@skein/contracts';
import { settled } from '../../test/records';
import { context, features, World } from '../../test/world';

const refusal = {
  code: 'version_unsupported',
  message: expect.stringMatching(/^Host h2 .* upgrade it to 0\.8\.0 first/),
};
const old = { features, version: '0.7.0', protocolVersion: 6 };

let world: World;

/** Changes the record of h2, as a registry of the previous release would. */
async function store(fields: object): Promise<void> {
  const stored = await world.store.get(keys.host('h2'));
  const value = JSON.stringify({ ...JSON.parse(stored?.value ?? ''), ...fields });
  await world.store.put({ key: keys.host('h2'), value });
  await settled();
}

beforeEach(async () => {
  world = await World.open();
  await world.network('n1', 'web');
  for (const host of ['h1', 'h2']) {
    await world.host(host, { features });
    await world.attach('web', host);
  }
  await store(old);
});
afterEach(() => world.close());

it('is refused with the step to take, whether it registers or sends a heartbeat', async () => {
  await expect(world.host('h2', old)).rejects.toMatchObject(refusal);
  const state = { programmed: 1, digest: '', repairs: {}, opinions: [] };
  const heartbeat = { host: 'h2', bootId: 'boot-1', ...state, ...old };
  expect(() => world.domain.registry.heartbeat(heartbeat)).toThrow(/upgrade it to 0\.8\.0/);
});

it('is not added if it is new, while a host of the previous release is', async () => {
  await expect(world.host('h3', old)).rejects.toMatchObject({ code: refusal.code });
  await world.host('h4', { protocolVersion: 7 });
  expect(world.view.state.hosts().map(({ id }) => id)).toEqual(['h1', 'h2', 'h4']);
});

it('gets no share, and a change names it with the reason', async () => {
  const { pushes } = world.agent('h2');
  world.domain.feeds.feed('h2')?.resync();
  expect(await world.attach('web', 'h1')).toMatchObject({ behind: ['h2'], hostFaults: [refusal] });
  expect(world.agent('h2').pushes).toBe(pushes);
});

it('gets no new endpoints', async () => {
  await expect(world.attach('web', 'h2')).rejects.toMatchObject(refusal);
  const own = { network: 'web', host: 'h2', endpointId: 'own', waitMs: 0 };
  await expect(world.domain.ownEndpoints.attach(own, context())).rejects.toMatchObject(refusal);
});

it('gets no spares', async () => {
  await world.network('n2', 'jobs', { vni: 101, spares: 1 });
  await store({ protocolVersion: 7 });
  for (const host of ['h1', 'h2']) {
    const own = { network: 'jobs', host, endpointId: `job-${host}`, waitMs: 0 };
    await world.domain.ownEndpoints.attach({ ...own, engine: 'docker' }, context());
  }
  await store({ protocolVersion: old.protocolVersion });
  do await settled();
  while (await world.domain.spares.settle());
  expect([...world.view.state.allKept()].map(({ host }) => host)).toEqual(['h1']);
});

it('stays up while it keeps asking, and the other hosts keep its endpoints', async () => {
  for (let round = 0; round < 60; round += 1) {
    world.now += 500;
    world.heartbeat('h1');
    if (round % 6 === 0) await expect(world.host('h2', old)).rejects.toMatchObject(refusal);
    expect(await world.domain.liveness.check()).toEqual([]);
  }
  const { endpoints } = world.agent('h1').kept.toShare();
  expect(endpoints.map(({ host }) => host).sort()).toEqual(['h1', 'h2']);
});

it.each(['up', 'down'])(
  'is in the list of problems with the step while it is %s',
  async (state) => {
    await store({ state });
    expect(await world.problems('host_too_old')).toMatchObject([
      { severity: 'broken', detail: expect.stringContaining('upgrade it to 0.8.0 first') },
    ]);
  },
);

it('is not advised to skip a release', async () => {
  await world.host('h1', { features, version: '0.9.0' });
  expect(await world.problems('versions_differ')).toEqual([]);
});

it('gets its share after its upgrade', async () => {
  await world.attach('web', 'h1');
  await world.host('h2', { features, protocolVersion: 7 });
  expect(world.agent('h2').kept.digest).toBe(world.view.state.digestOf('h2'));
});
