// The id of a request is in the log of every process that has handled it, even if several requests were sent in one message.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Stack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { lackingNamespaces } from '../kernel/support/run-scenario';
import { skipFileIf } from '../support/where-possible';

skipFileIf(await lackingNamespaces());

let stack: Stack;

beforeAll(async () => {
  stack = await Stack.shared();
  await stack.call('POST', '/v1/networks', { name: 'web' });
  // From the second endpoint on, each host gets changes instead of its whole share.
  for (const host of ['h1', 'h2']) await attach(host, `first-${host}`, 'before');
});

afterAll(() => stack?.stop());

async function attach(host: string, name: string, requestId: string): Promise<void> {
  const headers = { 'x-request-id': requestId };
  const body = { host, name };
  const { status } = await stack.call('POST', '/v1/networks/web/endpoints', body, headers);
  expect(status).toBe(201);
}

interface Line {
  readonly requestId?: string;
  readonly alsoFor?: readonly string[];
  readonly subject?: string;
}

/** The subjects on which each process has handled this request; the gateway uses HTTP. */
function found(requestId: string): Record<string, string[]> {
  const folder = join(stack.cluster.record.dataDir, 'logs');
  const logs = readdirSync(folder).map((file): [string, string[]] => {
    const text = readFileSync(join(folder, file), 'utf8');
    const lines = text
      .split('\n')
      .filter((line) => line.startsWith('{') && line.includes(requestId));
    const own = lines
      .map((line) => JSON.parse(line) as Line)
      .filter((line) => line.requestId === requestId || line.alsoFor?.includes(requestId) === true)
      .map(({ subject = 'HTTP' }) => subject.replace(/^skein\.v1\./, ''));
    return [file.replace('.log', ''), [...new Set(own)].sort()];
  });
  return Object.fromEntries(logs.filter(([, subjects]) => subjects.length > 0));
}

async function leader(): Promise<string> {
  return (await stack.call('GET', '/v1/cluster')).body.leaderId as string;
}

/** Waits until the logs of all processes contain the attach. */
async function expectEverywhere(requestId: string): Promise<void> {
  const expected = ['agent-h1', 'agent-h2', `consensus-${await leader()}`, 'gateway'];
  const all = [...expected, 'ipam', 'registry'].sort();
  await eventually(() => expect(Object.keys(found(requestId)).sort()).toEqual(all));
  const seen = found(requestId);
  expect(seen['gateway']).toEqual(['HTTP']);
  expect(seen['ipam']).toEqual([expect.stringMatching(/^ipam\.command/)]);
  expect(seen['agent-h2']).toEqual(['host-agent.h2.program']);
}

it('logs the id of a single attach in every process', async () => {
  await attach('h1', 'alone', 'people-ask-1');
  await expectEverywhere('people-ask-1');
});

it('logs the ids of all concurrent attaches in every process', async () => {
  const ids = Array.from({ length: 12 }, (_, at) => `together-${at + 100}`);
  await Promise.all(ids.map((id, at) => attach(at % 2 === 0 ? 'h1' : 'h2', id, id)));
  for (const id of ids) await expectEverywhere(id);
});
