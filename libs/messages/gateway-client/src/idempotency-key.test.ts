import { afterEach, describe, expect, it, jest } from '@jest/globals';
import { GatewayClient } from './client';

const { crypto, fetch } = globalThis;
const replace = (name: 'crypto' | 'fetch', value: unknown) =>
  Object.defineProperty(globalThis, name, { value, configurable: true, writable: true });

afterEach(() => {
  jest.useRealTimers();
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

describe('after an unknown outcome', () => {
  /** The gateway gives these answers, and then the last one again. */
  async function post(route: '/v1/networks' | '/v1/tokens', answers: readonly string[]) {
    jest.useFakeTimers();
    const keys: string[] = [];
    replace('fetch', (_path: string, { headers }: { headers: Record<string, string> }) => {
      const code = answers[keys.length] ?? answers.at(-1);
      keys.push(headers['idempotency-key'] ?? '');
      const text = () => Promise.resolve(JSON.stringify({ code }));
      return Promise.resolve({
        status: code === 'created' ? 201 : 504,
        text,
        headers: new Headers(),
      });
    });
    const client = new GatewayClient({ url: 'http://gateway', token: 't', name: 'test' });
    const ended = client.post(route, { name: 'web' }).catch((thrown: unknown) => thrown);
    await jest.advanceTimersByTimeAsync(10_000);
    const { code } = (await ended) as { code: string };
    return { code, requests: keys.length, keys: new Set(keys).size };
  }

  it.each([
    ['gets the result', '/v1/networks', 'created', 'created', 2],
    ['gets a refusal', '/v1/networks', 'network_name_taken', 'network_name_taken', 2],
    ['still calls it unknown without a leader', '/v1/networks', 'no_leader', 'unknown_outcome', 4],
    ['creates no second token', '/v1/tokens', 'created', 'unknown_outcome', 1],
  ] as const)('the client %s', async (_title, route, next, code, requests) => {
    expect(await post(route, ['unknown_outcome', next])).toEqual({ code, requests, keys: 1 });
  });
});
