// One container's traffic delays no other container. The limits are in memory and processor time,
// which a busy machine does not change.
//
// Runs alone: all namespaces of the machine share the kernel's table of connections.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { BusyContainer, type FigureRow } from '@skein/bench';
import { Stack } from '@skein/harness';
import { skipFileIf } from '../support/where-possible';

skipFileIf(process.getuid?.() === 0 ? null : 'needs root, to keep flows for longer');

let stack: Stack;
let rows: FigureRow[];

beforeAll(async () => {
  stack = await Stack.start({ hosts: 1, gossipPreset: 'lan' });
  const options = { flows: 200_000, rounds: 1, progress: () => undefined };
  rows = await new BusyContainer(stack, options).run();
});

afterAll(() => stack?.stop());

function increase(event: string, measure: string): number {
  const row = rows.find((one) => one.figure === `busy-${event}` && one.measure.includes(measure));
  return (row?.skein?.median ?? NaN) - (row?.peer?.median ?? NaN);
}

it.each(['rule', 'backend', 'restart'])('200,000 flows cost at most 30 MiB after: %s', (event) => {
  expect(increase(event, 'peak memory')).toBeLessThanOrEqual(30);
});

it.each(['rule', 'backend', 'restart'])('a start does not wait for them after: %s', (event) => {
  expect(increase(event, 'processor time')).toBeLessThanOrEqual(500);
});
