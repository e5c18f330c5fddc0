// Hosts that register, stop sending heartbeats, return and are removed, with a store in memory.

import { afterEach, beforeEach, describe, expect, it, jest } from '@jest/globals';
import { keys } from '@skein/contracts';
import { silentLogger } from '@skein/messaging';
import { settled } from '../../test/records';
import { context, World } from '../../test/world';

let world: World;

beforeEach(async () => {
  world = await World.open();
  await world.network('n1', 'web');
});
afterEach(() => world.close());

/** All hosts except the silent ones send heartbeats, and report the silent ones as dead. */
async function pass(ms: number, silent: string[]): Promise<string[]> {
  world.now += ms;
  for (const id of world.agents.keys()) {
    if (!silent.includes(id)) world.heartbeat(id, silent);
  }
  const down = await world.domain.liveness.check();
  await settled();
  return down;
}

async function silence(...silent: string[]): Promise<string[]> {
  const down: string[] = [];
  for (let beat = 0; beat < 4; beat += 1) down.push(...(await pass(500, silent)));
  return down;
}

describe('registration', () => {
  it('tells a restarted agent a revision that contains all its endpoints', async () => {
    await world.host('h1');
    const { revision } = await world.attach('web', 'h1');
    expect((await world.host('h1')).minRevision).toBe(revision);
  });

  it('is refused by a replaced replica, even if it changes nothing', async () => {
    await world.host('h1');
    world.domain = await world.takeOver();
    await expect(world.host('h1')).rejects.toMatchObject({ code: 'unavailable' });
  });

  it('commits the host as up and returns its gossip peers', async () => {
    await world.host('h1');
    const { host, peers, revision } = await world.host('h2');
    expect(host).toMatchObject({ id: 'h2', state: 'up', epoch: 1 });
    expect(peers).toEqual([{ host: 'h1', gossip: '192.0.2.1:7946' }]);
    expect(world.view.state.host('h2')?.revision).toBe(revision);
  });

  it('writes nothing when repeated, and counts epochs by boot id', async () => {
    const first = await world.host('h1');
    expect((await world.host('h1')).revision).toBe(first.revision);
    expect((await world.host('h1', { bootId: 'boot-2' })).host.epoch).toBe(2);
  });

  it.each([
    ['name', { name: 'h1' }],
    ['vtep', { vtep: '192.0.2.1' }],
  ])('refuses the %s of another host', async (field, fields) => {
    await world.host('h1');
    await expect(world.host('h2', fields)).rejects.toMatchObject({ code: 'host_conflict', field });
  });

  it('sends the agent its whole share', async () => {
    await world.host('h1');
    await world.attach('web', 'h1');
    world.agent('h1').kept.replace({ hosts: [], networks: [], endpoints: [] });
    await world.host('h1');
    expect(world.agent('h1').kept.toShare().endpoints).toHaveLength(1);
  });
});

describe('many silent hosts', () => {
  it('are committed as down in transactions that an external etcd takes', async () => {
    const ids = Array.from({ length: 254 }, (_, index) => `h${index + 1}`);
    await Promise.all(ids.map((id) => world.host(id)));
    const silent = ids.slice(0, 127);
    const counts: number[] = [];
    for (let beat = 0; beat < 5; beat += 1) counts.push((await pass(500, silent)).length);
    expect(counts).toEqual([0, 0, 100, 27, 0]);
  });
});

describe('liveness', () => {
  beforeEach(async () => {
    for (const id of ['h1', 'h2', 'h3']) await world.host(id);
    for (const id of ['h1', 'h2']) await world.attach('web', id, { name: id });
  });

  it('commits a silent host as down, and informs the others', async () => {
    expect(await silence('h1')).toEqual(['h1']);
    expect(world.view.state.host('h1')).toMatchObject({ state: 'down' });
    expect(world.agent('h2').kept.get('hosts', 'h1')?.live).toBe(false);
    expect(world.agent('h2').kept.toShare().endpoints).toHaveLength(2);
    expect(world.heartbeat('h1')).toMatchObject({ registerAgain: true });
  });

  it('suspends its endpoints and restores them in one revision each', async () => {
    await silence('h1');
    const { queries } = world.domain;
    const stateOf = () => queries.endpoint(world.view.endpoint('n1', 'h1')!).state;
    expect(stateOf()).toBe('suspended');
    const before = world.store.revision;
    await world.host('h1');
    expect(world.store.revision).toBe(before + 1);
    expect(stateOf()).toBe('live');
    expect(world.agent('h2').kept.get('hosts', 'h1')?.live).toBe(true);
  });

  it('does not delay an attach because of a host that is down', async () => {
    await silence('h1');
    world.agent('h1').isSilent = true;
    expect((await world.attach('web', 'h2')).behind).toEqual([]);
  });

  it('warns once about a host that stays up because too many went down', async () => {
    const warn = jest.spyOn(silentLogger, 'warn');
    expect([...(await silence('h1', 'h2')), ...(await silence('h1', 'h2'))]).toEqual(['h1']);
    const warnings = warn.mock.calls.filter(([, text]) => text.startsWith('too many hosts'));
    warn.mockRestore();
    expect(warnings.map(([facts]) => facts)).toEqual([{ hosts: ['h2'] }]);
  });

  it('marks no host as down while heartbeats arrive', async () => {
    expect(await silence()).toEqual([]);
  });

  it('marks no host as down after the registry itself was paused', async () => {
    world.now += 5_000;
    for (const id of ['h2', 'h3']) world.heartbeat(id, ['h1']);
    const held = await world.domain.liveness.check();
    expect(held).toEqual(['h1']);
  });
});

describe('removal', () => {
  beforeEach(async () => {
    for (const id of ['h1', 'h2', 'h3']) await world.host(id);
    for (const id of ['h1', 'h2']) await world.attach('web', id, { name: id });
  });

  it('is refused while the host is up', async () => {
    await expect(world.domain.removal.remove('h1', context())).rejects.toMatchObject({
      code: 'host_in_use',
    });
  });

  it('detaches the endpoints of a host that is down, and deletes its record', async () => {
    await silence('h1');
    const { releasedEndpoints } = await world.domain.removal.remove('h1', context());
    await settled();
    expect(releasedEndpoints).toBe(1);
    expect(world.ipam.released).toHaveLength(1);
    expect(await world.store.get(keys.host('h1'))).toBeUndefined();
    expect(world.agent('h2').kept.toShare()).toMatchObject({
      hosts: [{ id: 'h2' }],
      endpoints: [{ name: 'h2' }],
    });
  });
});

describe('views', () => {
  it('count networks and endpoints, and are paged by name', async () => {
    for (const id of ['h1', 'h2', 'h3']) await world.host(id);
    for (const name of ['a', 'b', 'c']) await world.attach('web', 'h1', { name });
    const { queries } = world.domain;
    const first = queries.endpoints('n1', { limit: 2 });
    expect(first.endpoints.map(({ name }) => name)).toEqual(['a', 'b']);
    const second = queries.endpoints('n1', { limit: 2, cursor: first.cursor });
    expect(second.endpoints.map(({ name }) => name)).toEqual(['c']);
    expect(second.cursor).toBeUndefined();
    expect(queries.hosts({ limit: 1 }).hosts[0]).toMatchObject({ networks: 1, endpoints: 3 });
    expect(queries.networks({ limit: 9 }).networks[0]).toMatchObject({
      endpoints: 3,
      hosts: ['h1'],
    });
  });
});
