import { expect, it } from '@jest/globals';
import type { Server } from '@nats-io/transport-node';
import { OwnServer } from './own-server';

it('chooses the own server first, and then not the one that it has just lost', async () => {
  const [own, other] = ['127.0.0.1', '127.0.0.2'].map(
    (hostname) => ({ hostname, listen: `${hostname}:4222` }) as Server,
  ) as [Server, Server];
  const ownServer = new OwnServer(async () => false);
  await ownServer.learn(['nats://127.0.0.1:4222', '127.0.0.2', 'tls://nats.example:4222']);
  expect(ownServer.choose([other, own])).toBe(own);
  expect(ownServer.choose([own, other])).toBe(other);
  expect(ownServer.choose([other, own])).toBe(own);
});
