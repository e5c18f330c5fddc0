import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { bindSocket, type ListeningSocket } from './listening-socket';

let other: ListeningSocket;
beforeEach(async () => {
  other = await bindSocket(0, 0);
});
afterEach(() => other.close());

it('takes a free port if another program uses the usual one', async () => {
  const socket = await bindSocket(undefined, other.port);
  socket.close();
  expect(socket.port).toBeGreaterThan(0);
  expect(socket.port).not.toBe(other.port);
});

it('refuses a requested port that another program uses', async () => {
  await expect(bindSocket(other.port, 0)).rejects.toMatchObject({
    code: 'unavailable',
    message: `Port ${other.port} on 127.0.0.1 is already in use by another program`,
  });
});
