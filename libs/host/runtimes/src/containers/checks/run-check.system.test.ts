// Health checks against servers on loopback. test/docker runs them in the namespaces of networks.

import { once } from 'node:events';
import { createServer, Socket, type AddressInfo } from 'node:net';
import { expect, it } from '@jest/globals';
import type { ServiceCheck } from '@skein/share';
import { checkThrough } from './run-check';

/** The result, and the requests that the server got. */
async function checked(answer: (socket: Socket) => void, more: Partial<ServiceCheck> = {}) {
  const requests: string[] = [];
  const server = createServer((socket) => {
    socket
      .on('error', () => undefined)
      .on('data', (request) => {
        requests.push(String(request));
        answer(socket);
      });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const check = { type: 'http', port, ...more, timeoutMs: more.timeoutMs ?? 20_000 } as const;
  const fault = await checkThrough(new Socket(), { address: '127.0.0.1', check });
  await once(server.close(), 'close');
  return { fault, requests, check };
}

it.each([
  ['HTTP/1.1 204 No Content\r\n\r\n', null],
  ['HTTP/1.0 302 Found\r\nLocation: /other\r\n\r\n', null],
  ['HTTP/1.1 503 Busy\r\n\r\n', 'HTTP status 503'],
  ['SSH-2.0-OpenSSH\r\n', 'the answer is not HTTP'],
  ['', 'closed without an answer'],
])('judges the answer %j after one request', async (text, fault) => {
  expect(await checked((socket) => socket.end(text))).toMatchObject({
    fault,
    requests: [expect.any(String)],
  });
});

it('stops reading an endless answer', async () => {
  const { fault } = await checked((socket) => {
    const write = (): unknown =>
      socket.write('HTTP/1.1 200 OK\r\n'.repeat(1_000), (error) => error ?? write());
    write();
  });
  expect(fault).toBeNull();
});

it('fails if the server is silent', async () => {
  const { fault } = await checked(() => undefined, { timeoutMs: 50 });
  expect(fault).toBe('no answer within 50 ms');
});

it('keeps a path on its line', async () => {
  const { requests } = await checked((socket) => socket.end(), { path: 'ä b\r\nX: 1?q=%20' });
  expect(requests[0]).toMatch(/^GET \/%C3%A4%20b%0D%0AX:%201\?q=%20 HTTP\/1.1\r\nHost: 127/);
});

it('passes a TCP check while the port is open', async () => {
  const { fault, check } = await checked(() => undefined, { type: 'tcp' });
  expect(fault).toBeNull();
  expect(await checkThrough(new Socket(), { address: '127.0.0.1', check })).toBe(
    'connection refused',
  );
});
