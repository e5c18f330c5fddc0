import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { expect, it } from '@jest/globals';
import { limitConnections } from './connection-limit';

it('ends the oldest connections of the client that has the most', async () => {
  const server = createServer();
  limitConnections(server, 3);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address() as AddressInfo;
  const accepted: Socket[] = [];
  for (const client of [1, 2, 2, 2, 3]) {
    connect({ host: '127.0.0.1', port, localAddress: `127.0.0.${client}` }).resume();
    accepted.push(...((await once(server, 'connection')) as [Socket]));
  }
  const areOpen = accepted.map((socket) => !socket.destroyed);
  for (const socket of accepted) socket.destroy();
  await once(server.close(), 'close');
  expect(areOpen).toEqual([true, false, false, true, true]);
});
