// Detaching with a store in memory and simulated agents.

import { afterEach, beforeEach, describe, expect, it } from '@jest/globals';
import { keys } from '@skein/contracts';
import { refusalOf } from '../../test/refusal';
import { context, World } from '../../test/world';

let world: World;

beforeEach(async () => {
  world = await World.open();
  await world.network('n1', 'web');
  for (const id of ['h1', 'h2', 'h3']) await world.host(id);
});
afterEach(() => world.close());

describe('detach', () => {
  it('removes the endpoint from every host, and releases its name and address', async () => {
    await world.attach('web', 'h1', { name: 'a' });
    const { endpoints } = await world.attach('web', 'h2', { name: 'b', aliases: ['bee'] });
    const request = { network: 'web', endpoint: 'bee', waitMs: 500 };
    const { behind } = await world.domain.detachments.delete(request, context());
    expect(behind).toEqual([]);
    expect(world.ipam.released).toEqual([endpoints[0]!.id]);
    expect(
      world
        .agent('h1')
        .kept.toShare()
        .hosts.map(({ id }) => id),
    ).toEqual(['h1']);
    expect(world.agent('h2').kept.toShare().networks).toEqual([]);
    await world.attach('web', 'h1', { name: 'b', aliases: ['bee'] });
  });

  it('finds an endpoint whose attach is being committed', async () => {
    const attaching = world.attach('web', 'h1', { name: 'a' });
    await new Promise((resolve) => (world.ipam.before = () => resolve(undefined)));
    const request = { network: 'web', endpoint: 'a', waitMs: 0 };
    await world.domain.detachments.delete(request, context());
    const { endpoints } = await attaching;
    expect(await world.store.get(keys.endpoint('n1', endpoints[0]!.id))).toBeUndefined();
  });

  it('succeeds when the same command repeats it', async () => {
    await world.attach('web', 'h1', { name: 'a' });
    const request = { network: 'web', endpoint: 'a', waitMs: 100, command: 'c1' };
    await world.domain.detachments.delete(request, context());
    expect(await world.domain.detachments.delete(request, context())).toMatchObject({ behind: [] });
    const another = world.domain.detachments.delete({ ...request, command: 'c2' }, context());
    expect((await refusalOf(another)).code).toBe('endpoint_not_found');
  });

  it('detaches only the requested revision when the same command repeats it, not a new endpoint', async () => {
    const { endpoints } = await world.attach('web', 'h1', { name: 'a' });
    const ifRevisions = [endpoints[0]!.revision];
    const request = { network: 'web', endpoint: 'a', waitMs: 100, ifRevisions };
    const detach = (command: string) =>
      world.domain.detachments.delete({ ...request, command }, context());
    await detach('c1');
    expect(await detach('c1')).toMatchObject({ behind: [] });
    await world.attach('web', 'h1', { name: 'a' });
    expect(await refusalOf(detach('c2'))).toMatchObject({ code: 'precondition_failed' });
    const left = await world.store.range({ key: keys.endpoints('n1'), prefix: true });
    expect(left.kvs.map(({ key }) => key)).not.toContain(keys.endpoint('n1', endpoints[0]!.id));
    expect(left.count).toBe(1);
  });

  it('returns in time even if the addresses cannot be released', async () => {
    await world.attach('web', 'h1', { name: 'a' });
    world.ipam.before = ({ kind }) =>
      kind === 'release' ? new Promise(() => undefined) : undefined;
    const request = { network: 'web', endpoint: 'a', waitMs: 100 };
    const { behind } = await world.domain.detachments.delete(request, context());
    expect(behind).toEqual([]);
  });

  it.each(['none', 'no.such.one', 'Nöne', 'x'.repeat(200)])(
    'does not find %s',
    async (endpoint) => {
      const request = { network: 'web', endpoint, waitMs: 0 };
      const refusal = await refusalOf(world.domain.detachments.delete(request, context()));
      expect(refusal).toMatchObject({ code: 'endpoint_not_found', field: 'endpoint' });
    },
  );
});
