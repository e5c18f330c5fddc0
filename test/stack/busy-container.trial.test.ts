// One container's traffic delays no other container. The limits are in memory and processor time,
// which a busy machine does not change.
//
// Runs alone: all namespaces of the machine share the kernel's table of connections.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { BusyContainer, type FigureRow } from '@skein/bench';
import { Stack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { skipFileIf } from '../support/where-possible';

skipFileIf(process.getuid?.() === 0 ? null : 'needs root, to keep flows for longer');

let stack: Stack;
let busy: BusyContainer;
let rows: FigureRow[];

beforeAll(async () => {
  stack = await Stack.start({ hosts: 1, gossipPreset: 'lan' });
  const options = { flows: 200_000, rounds: 1, progress: () => undefined };
  busy = new BusyContainer(stack, options);
  rows = await busy.run();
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
  expect(increase(event, 'processor time')).toBeLessThanOrEqual(1_000);
});

async function setRules(...rules: object[]): Promise<void> {
  const { body } = await stack.call('POST', '/v1/networks/crowded/policy?wait=30000', { rules });
  expect(body.behind).toEqual([]);
}

it('all of them have ended when the deletion of their rule is confirmed', async () => {
  expect(await busy.tracked()).toBeGreaterThan(190_000);
  await setRules();
  expect(await busy.tracked()).toBeLessThan(100);
});

it('many flows to a backend end after it is removed', async () => {
  await setRules({ from: 'name=busy', to: 'service=many' });
  const { netns } = await stack.cluster.control.call('addContainer', { name: 'many' });
  const backend = { host: 'h1', name: 'many-1', service: 'many', sandbox: { netns } };
  await stack.ask('POST', '/v1/networks/crowded/endpoints?wait=30000', backend);
  const { body } = await stack.call('GET', '/v1/networks/crowded/services/many');
  await busy.flood(body.addresses[0], 20_000);
  await stack.ask('DELETE', '/v1/networks/crowded/endpoints/many-1');
  await eventually(async () => expect(await busy.tracked()).toBeLessThan(100));
});
