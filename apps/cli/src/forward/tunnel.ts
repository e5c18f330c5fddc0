// Carries one TCP connection of this machine to its forwarded connection on a host. Each request is repeated until a gateway answers, so
// the connection outlives a restart of the gateway.

import type { Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import {
  asksForRetry,
  forwardLimits,
  type ForwardChunk,
  type OpenedForward,
} from '@skein/contracts';
import { SkeinError, withRetry } from '@skein/errors';
import type { Api } from '../client/api';

const { chunkBytes, readsAtOnce, idleMs } = forwardLimits;
/** A client that reads nothing sends no request either, so empty chunks keep its connection open. */
const keepAliveMs = idleMs / 6;
/** Retrying for longer would be useless, because the host closes an idle connection. */
const retryForMs = idleMs - keepAliveMs;
const pauses = { from: 100, to: 1_000 };

export function patiently<Reply>(send: () => Promise<Reply>, signal: AbortSignal): Promise<Reply> {
  const endMs = performance.now() + retryForMs;
  // A truncated answer causes an error that is not a `SkeinError`. It is converted so that the request is repeated.
  const attempt = (): Promise<Reply> =>
    send().catch((cause: unknown) => {
      if (cause instanceof SkeinError) throw cause;
      throw new SkeinError('unavailable', 'The gateway has not finished its answer', { cause });
    });
  return withRetry(attempt, {
    mayRepeat: (error) => !signal.aborted && asksForRetry(error),
    pause: (ms) => delay(ms),
    pauses,
    remainingMs: () => endMs - performance.now(),
  });
}

/** Resolves when both directions have ended, or the local client has gone. Rejects if the other end fails. */
export async function carry(api: Api, local: Socket, opened: OpenedForward): Promise<void> {
  const values = { host: opened.host, forward: opened.id };
  const over = new AbortController();
  const { signal } = over;

  const read = async (chunk: number): Promise<ForwardChunk> => {
    const send = () =>
      api.send('/v1/hosts/{host}/forwards/{forward}:read', { chunk }, values, signal);
    for (;;) {
      const answer = await patiently(send, signal);
      if (answer.data !== undefined || answer.isEnd === true) return answer;
    }
  };
  const receiveAll = async (): Promise<void> => {
    const reads: Promise<ForwardChunk>[] = [];
    for (let next = 0; ;) {
      while (reads.length < readsAtOnce) {
        reads.push(read(next++));
        // The error of this read is thrown later, when the read is awaited.
        reads.at(-1)?.catch(() => undefined);
      }
      const { data } = (await reads.shift()) ?? {};
      if (data === undefined) return void local.end();
      // The next chunk is asked for only when the local client has taken this one.
      await new Promise((resolve) => local.write(Buffer.from(data, 'base64'), resolve));
    }
  };

  let nextWrite = 0;
  const write = async (content: ForwardChunk): Promise<void> => {
    const body = { chunk: nextWrite++, ...content };
    const send = () => api.send('/v1/hosts/{host}/forwards/{forward}:write', body, values, signal);
    while (!(await patiently(send, signal)).isWritten);
  };
  const sendAll = async (): Promise<void> => {
    let isEndSent = false;
    while (!signal.aborted) {
      const data = local.read(Math.min(local.readableLength, chunkBytes)) as Buffer | null;
      if (data !== null) await write({ data: data.toString('base64') });
      else if (local.readableEnded && !isEndSent) {
        await write({ isEnd: true });
        isEndSent = true;
      } else if (local.destroyed) return;
      else if (!(await changesWithin(local, keepAliveMs))) await write({});
    }
  };

  // After an orderly end of both directions, the last chunks may still be on their way.
  local.once('close', () => (local.readableEnded && local.writableFinished) || over.abort());
  try {
    await Promise.all([receiveAll(), sendAll()]);
  } catch (thrown) {
    if (!signal.aborted) throw thrown;
  } finally {
    over.abort();
    // The host also closes it by itself, after a while.
    await api.delete('/v1/hosts/{host}/forwards/{forward}', values).catch(() => undefined);
  }
}

/** Resets the connection, because an orderly end would make a part of a dump look like the whole. */
export function cutOff(socket: Socket): void {
  // After `end`, the client has got all data. Node cannot reset a socket that is shutting down, and would then never exit.
  if (socket.writableEnded) socket.destroy();
  else if (!socket.destroyed) socket.resetAndDestroy();
}

/** False if the socket has neither got data nor ended within this time. */
function changesWithin(socket: Socket, limitMs: number): Promise<boolean> {
  const events = ['readable', 'end', 'close'];
  return new Promise((resolve) => {
    const settle = (hasChanged: boolean): void => {
      clearTimeout(timer);
      for (const event of events) socket.off(event, changed);
      resolve(hasChanged);
    };
    const changed = (): void => settle(true);
    const timer = setTimeout(settle, limitMs, false);
    for (const event of events) socket.on(event, changed);
  });
}
