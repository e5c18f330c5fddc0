// A network with more kernel entries than fit into one answer of an agent.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { Stack } from '@skein/harness';

const batches = 24;
const batchSize = 250;
let stack: Stack;

beforeAll(async () => {
  stack = await Stack.start({});
  const subnets = [{ cidr: '10.176.0.0/16' }];
  expect((await stack.call('POST', '/v1/networks', { name: 'web', subnets })).status).toBe(201);
  for (let batch = 0; batch < batches; batch += 1) {
    const host = batch === 0 ? 'h1' : 'h2';
    const endpoints = Array.from({ length: batchSize }, (_, n) => ({
      host,
      name: `x-${batch}-${n}`,
    }));
    const path = '/v1/networks/web/endpoints:batch?wait=10000';
    expect((await stack.call('POST', path, { endpoints })).status).toBe(201);
  }
});

afterAll(() => stack?.stop());

it('explains the path between two endpoints by their own entries', async () => {
  const { body } = await stack.call('GET', '/v1/explain?network=web&from=x-0-0&to=x-23-249');
  expect(body.steps.filter(({ step }: { step: string }) => step === 'rows')).toMatchObject([
    { ok: true, detail: 'Host h1 has the forwarding and neighbor entries for x-23-249' },
    { ok: true, detail: 'Host h2 has the forwarding and neighbor entries for x-0-0' },
  ]);
});
