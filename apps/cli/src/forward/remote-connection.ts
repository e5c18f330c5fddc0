// The requests for a forwarded connection on a host. Each is repeated until a gateway answers, so
// the connection outlives a restart of the gateway.

import { setTimeout as delay } from 'node:timers/promises';
import {
  asksForRetry,
  forwardChunksOf,
  forwardLimits,
  type ForwardChunk,
  type OpenedForward,
} from '@skein/contracts';
import { SkeinError, withRetry } from '@skein/errors';
import type { Api } from '../client/api';

const route = '/v1/hosts/{host}/forwards/{forward}';
const { idleMs } = forwardLimits;
/**
 * A client that reads nothing sends no request either, so empty chunks keep its connection open.
 */
export const keepAliveMs = idleMs / 6;
/** Retrying for longer would be useless, because the host closes an idle connection. */
const retryForMs = idleMs - keepAliveMs;
const pauses = { from: 100, to: 1_000 };

export function patiently<Reply>(send: () => Promise<Reply>, signal: AbortSignal): Promise<Reply> {
  const endMs = performance.now() + retryForMs;
  // A truncated answer causes an error that is not a `SkeinError`. It is converted so that the
  // request is repeated.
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

export class RemoteConnection {
  readonly #values: { readonly host: string; readonly forward: string };
  /** Otherwise the data is sent in base64, and one chunk is written at a time. */
  #takesBytes = true;
  #nextWrite = 0;
  /** Resolves when the container has taken all chunks before `#nextWrite`. */
  #written: Promise<unknown> = Promise.resolve();

  constructor(
    private readonly api: Api,
    opened: OpenedForward,
    private readonly signal: AbortSignal,
  ) {
    this.#values = { host: opened.host, forward: opened.id };
  }

  /** Returns the parts of a chunk, or undefined if the container's data has ended before it. */
  async read(chunk: number): Promise<readonly Uint8Array[] | undefined> {
    const { api, signal } = this;
    const send = () => api.send(`${route}:read-bytes`, { chunk }, this.#values, signal);
    for (;;) {
      const { parts, isEnd } = (await this.#tryBytes(send)) ?? (await this.#readBase64(chunk));
      if (parts !== undefined || isEnd === true) return parts;
    }
  }

  /** Resolves when the container has taken these bytes and all earlier ones. */
  write(bytes: Uint8Array): Promise<unknown> {
    const first = this.#nextWrite;
    this.#nextWrite += forwardChunksOf(bytes).length;
    return (this.#written = this.#write(first, bytes, this.#written));
  }

  /** Ends the data for the container. */
  end(): Promise<unknown> {
    const chunk = this.#nextWrite++;
    return (this.#written = this.#written.then(() => this.#writeBase64(chunk, { isEnd: true })));
  }

  async close(): Promise<void> {
    // The host also closes it by itself, after a while.
    await this.api.delete(route, this.#values).catch(() => undefined);
  }

  async #write(first: number, bytes: Uint8Array, earlier: Promise<unknown>): Promise<void> {
    const values = { ...this.#values, chunk: first };
    const send = () => this.api.send(`${route}:write-bytes`, bytes, values, this.signal);
    do {
      const answer = await this.#tryBytes(send);
      await earlier;
      if (answer?.isWritten === true) return;
    } while (this.#takesBytes);
    for (const [at, chunk] of forwardChunksOf(bytes).entries())
      await this.#writeBase64(first + at, { data: Buffer.from(chunk).toString('base64') });
  }

  /** Returns undefined if the connection must use base64. */
  async #tryBytes<Reply>(send: () => Promise<Reply>): Promise<Reply | undefined> {
    if (!this.#takesBytes) return undefined;
    return patiently(send, this.signal).catch((thrown: unknown) => {
      // The token may only send small bodies.
      if (SkeinError.from(thrown).code !== 'payload_too_large') throw thrown;
      this.#takesBytes = false;
      return undefined;
    });
  }

  async #readBase64(chunk: number): Promise<{ parts?: Buffer[]; isEnd?: true | undefined }> {
    const send = () => this.api.send(`${route}:read`, { chunk }, this.#values, this.signal);
    const { data, isEnd } = await patiently(send, this.signal);
    return data === undefined ? { isEnd } : { parts: [Buffer.from(data, 'base64')] };
  }

  async #writeBase64(chunk: number, content: ForwardChunk): Promise<void> {
    const body = { chunk, ...content };
    const send = () => this.api.send(`${route}:write`, body, this.#values, this.signal);
    while (!(await patiently(send, this.signal)).isWritten);
  }
}
