// Commits that are larger than a message: every reader of the store must get all of them.

import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { createParser } from 'eventsource-parser';
import { Stack } from '@skein/harness';
import { lackingNamespaces } from '../kernel/support/run-scenario';
import { skipFileIf } from '../support/where-possible';

skipFileIf(await lackingNamespaces());

const count = 256;
const endpoints = '/v1/networks/web/endpoints';
let stack: Stack;
let revision = 0;

beforeAll(async () => {
  stack = await Stack.shared();
  const subnets = [{ cidr: '10.176.0.0/16' }];
  expect((await stack.call('POST', '/v1/networks', { name: 'web', subnets })).status).toBe(201);
  const wanted = Array.from({ length: count }, (_, n) => ({
    host: 'h1',
    name: `x-${n}`,
    labels: { note: 'é'.repeat(200) },
  }));
  const attached = await stack.call('POST', `${endpoints}:batch`, { endpoints: wanted });
  expect(attached.status).toBe(201);
  revision = attached.body.revision;
});

afterAll(() => stack?.stop());

async function listed(): Promise<string[]> {
  const names: string[] = [];
  let cursor: string | undefined;
  do {
    const after: string = cursor === undefined ? '' : `&cursor=${encodeURIComponent(cursor)}`;
    const { body } = await stack.call('GET', `${endpoints}?limit=100${after}`);
    names.push(...body.endpoints.map(({ name }: { name: string }) => name));
    cursor = body.cursor;
  } while (cursor !== undefined);
  return names;
}

/** The events of one revision, for a watch that starts with it. */
async function watched(from: number): Promise<{ revision: number; events: unknown[] }> {
  const control = new AbortController();
  const response = await fetch(
    `${stack.cluster.url}/v1/kv/watch?prefix=/skein/&previous=true&from=${from}`,
    { headers: { authorization: `Bearer ${stack.cluster.token}` }, signal: control.signal },
  );
  let found: { revision: number; events: unknown[] } | undefined;
  const parser = createParser({
    onEvent: ({ event, data }) => {
      if (event === 'revision') found ??= JSON.parse(data);
    },
  });
  const decoder = new TextDecoder();
  for await (const part of response.body as unknown as AsyncIterable<Uint8Array>) {
    parser.feed(decoder.decode(part, { stream: true }));
    if (found !== undefined) break;
  }
  control.abort();
  return found ?? { revision: 0, events: [] };
}

describe('endpoints that are attached in one batch', () => {
  it('are all listed', async () => {
    expect((await stack.call('GET', `${endpoints}/x-${count - 1}`)).status).toBe(200);
    expect(new Set(await listed()).size).toBe(count);
  });

  it('are in the history, in a watch that starts with their revision, and in the events', async () => {
    const { body } = await stack.call('GET', `/v1/kv/history?prefix=/skein/&from=${revision}`);
    const written = body.revisions[0];
    const attached = written.events.filter(({ kv }: { kv: { key: string } }) =>
      kv.key.startsWith('/skein/endpoint/'),
    );
    expect(attached).toHaveLength(count);
    const seen = await watched(revision);
    expect(seen.revision).toBe(revision);
    expect(seen.events).toHaveLength(written.events.length);
    const address = (await stack.call('GET', `${endpoints}/x-${count - 1}`)).body.addresses[0];
    const held = await stack.call('GET', `/v1/addresses/${address.split('/')[0]}`);
    expect(JSON.stringify(held.body)).toContain(`x-${count - 1}`);
  });

  it('pass the address audit', async () => {
    const { body } = await stack.call('POST', '/v1/addresses:audit', {});
    expect(body.findings).toEqual([]);
  });

  it('can all be detached at the same time', async () => {
    const names = await listed();
    const ended = await Promise.all(
      names.map((name) => stack.call('DELETE', `${endpoints}/${name}`)),
    );
    expect(ended.filter(({ status }) => status !== 200).map(({ body }) => body)).toEqual([]);
    expect(await listed()).toEqual([]);
  });
});
