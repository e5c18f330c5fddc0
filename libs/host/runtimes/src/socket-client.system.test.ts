import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Server, type ServerResponse } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { SocketClient, type SocketClientOptions, type SocketRequest } from './socket-client';

let folder: string;
let server: Server;
let client: SocketClient;
let connections: number;
let paths: string[];

const answers: Record<string, (response: ServerResponse) => void> = {
  '/text': (response) => response.end('é'.repeat(50_000)),
  '/silent': () => undefined,
  '/stalled': (response) => response.write('a'),
  '/closed': (response) => response.destroy(),
  '/cut': (response) => response.write('a', () => response.destroy()),
};

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'skein-client-'));
  connections = 0;
  paths = [];
  server = createServer(({ url = '' }, response) => {
    paths.push(url);
    answers[url]?.(response);
  });
  server.on('connection', () => (connections += 1));
  await once(server.listen(join(folder, 'socket')), 'listening');
});
afterEach(() => {
  client.close();
  server.close().closeAllConnections();
  rmSync(folder, { recursive: true });
});

function open(options: Partial<SocketClientOptions> = {}): void {
  client = new SocketClient(join(folder, 'socket'), { timeoutMs: 600_000, ...options });
}

const get = async (path: string, more: Partial<SocketRequest> = {}): Promise<string> =>
  client.text(await client.send({ path, ...more }));

it('sends many requests over its few connections', async () => {
  open({ connections: 4 });
  const texts = await Promise.all(Array.from({ length: 100 }, () => get('/text')));
  expect(new Set(texts)).toEqual(new Set(['é'.repeat(50_000)]));
  expect(connections).toBe(4);
});

it.each([
  ['/silent', { timeoutMs: 20 }, 'Headers Timeout'],
  ['/stalled', { timeoutMs: 20 }, 'Body Timeout'],
  ['/closed', {}, 'other side closed'],
  ['/cut', {}, 'other side closed'],
  ['/a b', {}, 'invalid request path'],
])('fails for %s with %j, and frees the connection', async (path, options, message) => {
  open(options);
  const more = path === '/stalled' ? { headersTimeoutMs: Infinity } : {};
  for (let time = 0; time < 2; time += 1) await expect(get(path, more)).rejects.toThrow(message);
});

it('makes no connection that is refused beforehand, and asks again for the next', async () => {
  let isStopped = true;
  open({
    beforeConnect: async () => {
      if (isStopped) throw new Error('the engine is stopped');
    },
  });
  await expect(get('/text')).rejects.toThrow('the engine is stopped');
  isStopped = false;
  await get('/text');
  expect(connections).toBe(1);
});

it('aborts a request that waits for a connection, and one that runs', async () => {
  open();
  const running = new AbortController();
  const waiting = new AbortController();
  await client.send({ path: '/stalled', signal: running.signal });
  const second = get('/text', { signal: waiting.signal });
  const third = get('/text');
  waiting.abort(new Error('too late'));
  await expect(second).rejects.toThrow('too late');
  running.abort();
  expect(await third).toHaveLength(50_000);
  expect(paths).toEqual(['/stalled', '/text']);
});

it('refuses a text beyond its limit, and frees the connection', async () => {
  open();
  for (let time = 0; time < 2; time += 1) {
    const answer = await client.send({ path: '/text' });
    await expect(client.text(answer, 99_999)).rejects.toThrow('more than 99999 bytes');
  }
});

it('reads a stream with no character split', async () => {
  open();
  const { body } = await client.send({ path: '/text', isStream: true });
  const parts = await body.setEncoding('utf8').toArray();
  expect(parts.join('')).toBe('é'.repeat(50_000));
});

it('ends a stream that nobody reads when it is closed', async () => {
  open();
  const { body } = await client.send({ path: '/stalled', isStream: true });
  client.close();
  await new Promise((resolve) => body.on('close', resolve));
  expect(body.errored).toMatchObject({ code: 'UND_ERR_DESTROYED' });
});

it('fails all requests when it is closed', async () => {
  open();
  const asked = Promise.allSettled([get('/silent'), get('/silent')]);
  client.close();
  const failed = { status: 'rejected', reason: { code: 'UND_ERR_DESTROYED' } };
  expect(await asked).toMatchObject([failed, failed]);
  await expect(get('/text')).rejects.toMatchObject(failed.reason);
});
