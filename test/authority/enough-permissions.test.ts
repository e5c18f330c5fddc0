// A cluster at work, whose NATS server must refuse nothing. Its credentials have their usual life:
// NATS ends a connection when they expire, and refuses the replies that were still due on it.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { Stack } from '@skein/harness';
import { lackingNamespaces } from '../kernel/support/run-scenario';
import { skipFileIf } from '../support/where-possible';

skipFileIf(await lackingNamespaces());

let stack: Stack;

beforeAll(async () => {
  stack = await Stack.shared();
});
afterAll(() => stack?.stop());

it('services and agents need no more than their permissions', async () => {
  expect((await stack.call('POST', '/v1/networks', { name: 'plain' })).status).toBe(201);
  const { status, body } = await stack.call('POST', '/v1/networks/plain/endpoints', { host: 'h1' });
  expect(status).toBe(201);
  await stack.call('GET', '/v1/explain?network=plain&from=10.0.0.2&to=10.0.0.2');
  expect((await stack.call('GET', '/v1/cluster')).body.natsVersion).toMatch(/^2\.\d+\.\d+/);
  await stack.call('DELETE', `/v1/networks/plain/endpoints/${body.id}`);
  const log = readFileSync(join(stack.dataDir, 'logs', 'nats.log'), 'utf8').split('\n');
  expect(log.filter((line) => /violation/i.test(line))).toEqual([]);
});
