import type { Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { expect, it } from '@jest/globals';
import { forwardLimits } from '@skein/contracts';
import { ForwardedConnection } from './forwarded-connection';

const { chunkBytes, requestBytes, writesAhead } = forwardLimits;
const time = { wallMs: () => 0, monotonicMs: () => 0, soon: queueMicrotask, after: () => () => {} };

/** The container echoes. */
function connectionOnHost({ isFull }: { isFull: boolean }): ForwardedConnection {
  const echo = new PassThrough({ highWaterMark: 2 * requestBytes });
  const socket = Object.assign(echo, { setNoDelay: () => echo }) as unknown as Socket;
  return new ForwardedConnection(socket, { take: (bytes) => bytes, isFull: () => isFull }, time);
}

it('writes chunks once and in order, also if a part of a write is repeated alone', async () => {
  const connection = connectionOnHost({ isFull: false });
  const write = (chunk: number, text: string) => connection.write(chunk, Buffer.from(text));
  const first = 'a'.repeat(chunkBytes);
  await Promise.all([write(2, 'c'), write(2, 'c'), write(0, `${first}b`), write(1, 'b')]);
  expect(connection.heldBytes).toBe(0);
  expect(String((await connection.read(0, requestBytes)).bytes)).toBe(`${first}bc`);
  await expect(write(3 + writesAhead, 'd')).rejects.toMatchObject({ field: 'chunk' });
});

it('keeps no early writes and only small chunks while its host holds much data', async () => {
  const connection = connectionOnHost({ isFull: true });
  const early = connection.write(4, Buffer.alloc(requestBytes));
  expect(connection.heldBytes).toBe(0);
  expect(await early).toBe(false);
  expect(await connection.write(0, Buffer.alloc(requestBytes))).toBe(true);
  expect((await connection.read(0, requestBytes)).bytes?.length).toBeLessThan(chunkBytes);
});
