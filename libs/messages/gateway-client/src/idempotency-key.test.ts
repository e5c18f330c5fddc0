import { afterEach, expect, it } from '@jest/globals';
import { GatewayClient } from './client';

const { crypto, fetch } = globalThis;
const replace = (name: 'crypto' | 'fetch', value: unknown) =>
  Object.defineProperty(globalThis, name, { value, configurable: true, writable: true });

afterEach(() => {
  replace('crypto', crypto);
  replace('fetch', fetch);
});

it('sends an idempotency key, given or generated, also from a page served over plain HTTP', async () => {
  // The only part of `crypto` that browsers provide there.
  replace('crypto', {
    getRandomValues: (bytes: Uint8Array<ArrayBuffer>) => crypto.getRandomValues(bytes),
  });
  const sent: string[] = [];
  replace('fetch', (_path: string, { headers }: { headers: Record<string, string> }) => {
    sent.push(headers['idempotency-key'] ?? '');
    return Promise.resolve(Response.json({}));
  });
  const client = new GatewayClient({ url: 'http://gateway', token: 't', name: 'test' });
  await client.post('/v1/networks', { name: 'web' });
  await client.post('/v1/networks', { name: 'web' });
  await client.post('/v1/networks', { name: 'web' }, {}, 'given');
  expect(sent).toEqual([
    expect.stringMatching(/^[\x21-\x7e]{32,255}$/),
    expect.any(String),
    'given',
  ]);
  expect(new Set(sent).size).toBe(3);
});
