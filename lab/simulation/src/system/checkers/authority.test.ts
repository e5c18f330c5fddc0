import { expect, it } from '@jest/globals';
import { SmallWorld } from '../testing/small-world';
import { Authority } from './authority';

it.each([
  ['accepts', 'a container that has ended', true],
  ['reports', 'a container that runs', false],
])('%s a missing row of %s', async (verdict, _, hasEnded) => {
  const world = new SmallWorld();
  world.attach('a', 'h1', '10.1.0.2');
  await world.program('h1');
  const programmed = world.attach('b', 'h2', '10.1.0.3');
  if (hasEnded) world.host('h2').kernel.reboot();
  const reply = { programmed, digest: world.committed.state.digestOf('h1') };
  new Authority(world.violations, world.committed, world.hosts).acknowledged(
    world.host('h1'),
    reply,
    false,
  );
  expect(world.rules).toEqual(verdict === 'reports' ? ['P2'] : []);
});
