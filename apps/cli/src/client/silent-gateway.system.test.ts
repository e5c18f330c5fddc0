// Timeouts for a gateway that never answers, while garbage is collected.

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { GatewayClient } from '@skein/gateway-client';
import { probeGateway } from '../doctor/probes';
import { sendWithNode } from './send-http';

setFlagsFromString('--expose-gc');
const collectGarbage = runInNewContext('gc') as () => void;
const server = createServer(() => collectGarbage());
let url: string;

beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
});
afterAll(() => server.close().closeAllConnections());

it('ends a request that can also be canceled', async () => {
  const client = new GatewayClient({ url, token: undefined, name: 'test', send: sendWithNode });
  const answer = client.ask('/v1/tokens/self', {}, 500, new AbortController().signal);
  await expect(answer).rejects.toMatchObject({ code: 'unavailable' });
});

it("ends doctor's probe", async () => {
  expect(await probeGateway(url, undefined)).toBe('silent');
});
