import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, expect, it, jest } from '@jest/globals';
import { hostsUp } from './hosts-up';

afterEach(() => void jest.restoreAllMocks());

const hosts = [
  { name: 'h1', state: 'up' },
  { name: 'h2', state: 'down', reason: 'rebooted', heldBackMs: 11_500 },
  { name: 'h3', state: 'down', reason: 'no heartbeat' },
];

it.each([
  [
    200,
    { hosts },
    'h2 is flapping and stays down for 12 s more; h3 is down (no heartbeat); 1 did not register',
  ],
  [503, { detail: 'No leader' }, 'the gateway answered 503: No leader'],
])('says why hosts did not come up, after status %i', async (status, body, why) => {
  const gateway = createServer((_, response) =>
    response.writeHead(status).end(JSON.stringify(body)),
  );
  await once(gateway.listen(0, '127.0.0.1'), 'listening');
  const url = `http://127.0.0.1:${(gateway.address() as AddressInfo).port}`;
  jest.spyOn(performance, 'now').mockReturnValueOnce(-Infinity);
  await expect(hostsUp(url, 'token', 4).finally(() => gateway.close())).rejects.toThrow(why);
});
