// A host that has joined, but has never registered.

import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { endJoining } from '../../apps/cli/src/cluster/replace-secrets';
import { settled } from '../../libs/registry/test/records';
import { context } from '../../libs/registry/test/world';
import { Cluster } from './cluster';

let cluster: Cluster;
beforeEach(async () => {
  cluster = await Cluster.open();
  await cluster.join('lurker');
});
afterEach(() => cluster.close());

const listed = (): string[] => cluster.world.domain.unregistered.list().map(({ id }) => id);
const renew = (host: string) =>
  cluster.joins.renew({ host, publicKey: `key of ${host}` }, context());

it('is listed until it registers', async () => {
  expect(listed()).toEqual(['lurker']);
  await cluster.world.host('lurker', { vtep: '192.0.2.9' });
  expect(listed()).toEqual([]);
});

it('is still listed after a restart of the registry', async () => {
  await cluster.continueOn(await cluster.backUp());
  expect(listed()).toEqual(['lurker']);
});

it('loses its key after a day, and registered hosts keep theirs', async () => {
  const { world } = cluster;
  for (const [afterMs, left] of [
    [86_000_000, ['lurker']],
    [400_000, []],
  ] as const) {
    world.now += afterMs;
    await world.domain.unregistered.removeExpired();
    await settled();
    expect(listed()).toEqual(left);
  }
  await expect(renew('lurker')).rejects.toMatchObject({ code: 'host_not_joined' });
  await expect(renew('h2')).resolves.toBeDefined();
});

it('does not survive a rotation', async () => {
  const { joins, world } = cluster;
  const api = {
    list: async () => (await joins.list(context())).tokens,
    get: async () => ({ unregistered: world.domain.unregistered.list() }),
    delete: (_route: string, { token: id, host }: { token: string; host?: string }) =>
      host === undefined
        ? joins.revoke({ id }, context())
        : world.domain.removal.remove(host, context()),
  };
  expect(await endJoining({ done: () => undefined }, api as never)).toBe(3);
  await expect(renew('lurker')).rejects.toMatchObject({ code: 'host_not_joined' });
});
