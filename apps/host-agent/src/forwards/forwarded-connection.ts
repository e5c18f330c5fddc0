// One TCP connection to a container, read and written in numbered chunks. It reads from the container only what the client has asked for,
// so a slow client holds the container back.

import type { Socket } from 'node:net';
import { Waiters, type Time } from '@skein/basics';
import { forwardLimits, SkeinError, type ForwardChunk } from '@skein/contracts';
import type { SendWindow } from './send-window';

const { chunkBytes, readsAtOnce, waitMs } = forwardLimits;

export class ForwardedConnection {
  readonly #waiters: Waiters;
  /** The chunks that the client has not confirmed, by their numbers. */
  readonly #chunks = new Map<number, Buffer>();
  #nextRead = 0;
  /** The highest number that the client has asked for. */
  #asked = -1;
  #nextWrite = 0;
  #isWriting = false;
  #fault: SkeinError | undefined;

  constructor(
    private readonly socket: Socket,
    private readonly window: Pick<SendWindow, 'roomFor' | 'take'>,
    time: Time,
  ) {
    this.#waiters = new Waiters(time);
    socket
      .setNoDelay()
      .on('readable', () => this.pump())
      .on('end', () => this.#waiters.check())
      .on('error', ({ message }) => this.close(`the container has reset it (${message})`));
  }

  async read(chunk: number): Promise<ForwardChunk> {
    if (chunk <= this.#asked - readsAtOnce || chunk >= this.#nextRead + readsAtOnce) {
      if (!this.socket.readableEnded) throw outOfOrder(chunk);
    }
    this.#asked = Math.max(this.#asked, chunk);
    for (const sent of this.#chunks.keys())
      if (sent <= chunk - readsAtOnce) this.#chunks.delete(sent);
    this.pump();
    await this.#until(() => this.#chunks.has(chunk) || this.socket.readableEnded, chunk);
    const data = this.#chunks.get(chunk)?.toString('base64');
    if (data !== undefined) return { data };
    return this.socket.readableEnded ? { isEnd: true } : {};
  }

  /** Returns false if the container has not taken the chunk in time. A chunk that is sent again is not written again. */
  async write(chunk: number, { data = '', isEnd }: ForwardChunk): Promise<boolean> {
    if (chunk === this.#nextWrite && !this.#isWriting) {
      this.#nextWrite += 1;
      if (data !== '') this.#send(Buffer.from(data, 'base64'));
      if (isEnd === true) this.socket.end();
    } else if (chunk !== this.#nextWrite - 1) throw outOfOrder(chunk);
    await this.#until(() => !this.#isWriting);
    return !this.#isWriting;
  }

  /** Makes the chunks that the client waits for, as far as there is data and the window has room. Returns whether it has made one. */
  pump(): boolean {
    const { socket, window } = this;
    const before = this.#nextRead;
    while (this.#nextRead <= this.#asked) {
      // With 0 bytes, this lets the socket notice its end.
      const data = socket.read(
        window.roomFor(Math.min(socket.readableLength, chunkBytes)),
      ) as Buffer | null;
      if (data === null) break;
      window.take(data.length);
      this.#chunks.set(this.#nextRead++, data);
    }
    this.#waiters.check();
    return this.#nextRead > before;
  }

  close(reason: string): void {
    this.#fault ??= connectionClosed(reason);
    this.socket.destroy();
    this.#waiters.check();
  }

  #send(data: Buffer): void {
    this.#isWriting = true;
    this.socket.write(data, () => {
      this.#isWriting = false;
      this.#waiters.check();
    });
  }

  /** A chunk that was read before the container reset the connection is still delivered: it often has the reason. */
  async #until(isDone: () => boolean, chunk = -1): Promise<void> {
    await this.#waiters.until(() => isDone() || this.#fault !== undefined, waitMs);
    if (this.#fault !== undefined && !this.#chunks.has(chunk)) throw this.#fault;
  }
}

export function connectionClosed(reason: string): SkeinError {
  return new SkeinError('forward_not_found', `The connection is closed: ${reason}`);
}

function outOfOrder(chunk: number): SkeinError {
  return new SkeinError('invalid_request', `Chunk ${chunk} is out of order`, { field: 'chunk' });
}
