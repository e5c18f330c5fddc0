// Which pairs of hosts use the tunnel because of a public address.

import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { elapsed } from '@skein/basics';
import { systemTime } from '@skein/machine';
import { settled } from '../../test/records';
import { context, World } from '../../test/world';
import { putHost, recordOf } from '../hosts/host-record';

const features = ['encryption'];
let world: World;
let unreached: string[];

beforeEach(async () => {
  world = await World.open();
  unreached = [];
  world.askAgent = (async () => ({ unreached })) as World['askAgent'];
  await world.host('h1', { features });
  await world.host('h2', { features });
  await world.host('h3', { features, vtep: '192.88.99.3' });
});
afterEach(() => {
  world.domain.publicHosts.stop();
  return world.close();
});

const usesTunnel = (one: string, other: string): boolean =>
  world.view.state.peers.itemFor(one, other)?.isIndirect === true;

async function until(holds: () => boolean): Promise<void> {
  while (!holds()) await elapsed(systemTime, 50);
  await settled();
}

it('a host with a public address uses the tunnel from its first registration on', async () => {
  await world.host('h3', { features, vtep: '192.88.99.3', bootId: 'boot-2' });
  const pairs = [usesTunnel('h1', 'h3'), usesTunnel('h3', 'h2'), usesTunnel('h1', 'h2')];
  expect(pairs).toEqual([true, true, false]);
});

it('a host that has talked in clear changes only when all have answered in the tunnel', async () => {
  const { publicPaths: _, ...upgraded } = recordOf(world.view.state.host('h3')!);
  await world.store.txn({ success: [putHost(upgraded)] });
  await settled();
  unreached = ['h2'];
  world.domain.publicHosts.start();
  await until(() => world.domain.publicHosts.awaited.size > 0 || usesTunnel('h1', 'h3'));
  expect([...world.view.state.peers.peersOf('h3')].sort()).toEqual(['h1', 'h2', 'h3']);
  expect(usesTunnel('h1', 'h3')).toBe(false);
  const [problem] = await world.problems('public_in_clear');
  expect(problem?.detail).toMatch(/talks in clear to h2/);
  unreached = [];
  await until(() => usesTunnel('h1', 'h3'));
  expect(await world.problems('public_in_clear')).toEqual([]);
});

it('an operator can refuse encryption, also for later hosts', async () => {
  world.domain.publicHosts.start();
  await world.ipam.catalog.defaults({ change: { encrypted: false } }, context());
  await world.ipam.catalog.defaults({ change: { outbound: true } }, context());
  await until(() => !usesTunnel('h1', 'h3'));
  await world.host('h4', { features, vtep: '192.88.99.4' });
  expect(usesTunnel('h1', 'h4')).toBe(false);
});
