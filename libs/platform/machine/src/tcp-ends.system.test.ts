// Cuts off real connections.

import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { expect, it } from '@jest/globals';
import { cutOff, onOrderlyEnd } from './tcp-ends';

async function connection(): Promise<{ local: Socket; client: Socket }> {
  const server = createServer({ allowHalfOpen: true });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const client = connect((server.address() as AddressInfo).port, '127.0.0.1').resume();
  const [[local]] = await Promise.all([once(server, 'connection'), once(client, 'connect')]);
  server.close();
  return { local: local as Socket, client };
}

it('resets a connection whose data has not ended', async () => {
  const { local, client } = await connection();
  cutOff(local);
  expect((await once(client, 'error'))[0]).toMatchObject({ code: 'ECONNRESET' });
});

it('closes a connection that is just shutting down', async () => {
  const { local, client } = await connection();
  local.end();
  await new Promise((resolve) => process.nextTick(resolve));
  cutOff(local);
  expect(await Promise.all([once(local, 'close'), once(client, 'close')])).toEqual([
    [false],
    [false],
  ]);
});

it.each([
  ['end', true],
  ['resetAndDestroy', false],
] as const)('tells whether data and `%s` are an orderly end', async (method, isOrderly) => {
  const { local, client } = await connection();
  const outcome = new Promise((resolve) => {
    onOrderlyEnd(local, () => resolve(true));
    local.on('error', () => resolve(false)).resume();
  });
  client.write('a part');
  client[method]();
  expect(await outcome).toBe(isOrderly);
  local.destroy();
});
