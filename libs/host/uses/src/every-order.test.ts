// An exhaustive search over the core: every order of starts, stops, releases, lost, late and
// repeated messages, refusals, crashes, power cuts, rollbacks and restores. It checks P1, P4, P12,
// P14, convergence and the choice of addresses in each world. SKEIN_DEPTH searches deeper.

import { expect, it } from '@jest/globals';
import { settle } from '../test/checks';
import { both, World } from '../test/model';
import { search } from '../test/search';

const depth = Number(process.env['SKEIN_DEPTH'] ?? 5);

function calm(world: World): World {
  settle(world);
  settle(world);
  for (const host of both) world.sync(host);
  return world;
}

/** Each host runs one container. */
function backup(): World {
  const world = new World();
  for (const host of both) world.attach(host, host);
  return calm(world);
}

function restart(world: World): void {
  world.stop(0, 0);
  world.start(0, 0);
}

function remove(world: World): void {
  world.stop(0, 0);
  world.input(0, 0, { kind: 'release' });
  calm(world);
}

/** Only host 0 and the store learn of it. */
function removeUnheard(world: World): void {
  world.stop(0, 0);
  world.input(0, 0, { kind: 'release' });
  for (const message of world.messages) world.report(message);
  world.push(0);
  world.messages = [];
}

it.each<[string, ((world: World) => unknown)[]]>([
  ['a restart that nobody has heard of', [restart]],
  ['a restart since the backup', [restart, calm]],
  ['a removal since the backup', [remove]],
  ['a new grant to the same host', [remove, (world) => world.attach(0, 0), calm]],
  [
    'a new grant that the other host has missed',
    [removeUnheard, (world) => world.attach(0, 0), restart],
  ],
  ['a new grant to the other host', [remove, (world) => world.attach(1, 0), calm]],
])(`keeps the promises in every order of ${depth} events after %s`, (_, steps) => {
  const world = backup();
  for (const step of steps) step(world);
  const { violation, worldCount } = search(world, backup(), depth);
  if (process.env['SKEIN_DEPTH']) console.info(`${worldCount} worlds`);
  expect(violation).toEqual([]);
  expect(worldCount).toBeGreaterThan(5 ** depth);
});

function withSpare(): World {
  const world = new World();
  world.attach(1, 1);
  world.grantSpare(0, 0);
  return calm(world);
}

it.each<[string, ((world: World) => unknown)[]]>([
  ['a spare', []],
  ['a spare that has moved since the backup', [remove, (world) => world.grantSpare(1, 0)]],
])(`keeps them with grants, removals and copies after %s`, (_, steps) => {
  const world = withSpare();
  for (const step of steps) step(world);
  // Each step has more events here, so the search takes one step less.
  const { violation, worldCount } = search(world, withSpare(), depth - 1, true);
  expect(violation).toEqual([]);
  expect(worldCount).toBeGreaterThan(5 ** depth);
});
