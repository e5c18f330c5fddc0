// One TCP connection to a container, read and written in numbered chunks. It reads from the container only what the client has asked for,
// so a slow client holds the container back.

import type { Socket } from 'node:net';
import { Waiters, type Time } from '@skein/basics';
import { forwardChunksOf, forwardLimits, SkeinError } from '@skein/contracts';
import { cutOff, onOrderlyEnd } from '@skein/machine';

const { readsAtOnce, writesAhead, waitMs } = forwardLimits;
/** The size of a chunk while the host holds much data. */
const smallChunkBytes = 32 * 1_024;

/** The limits that all connections of a host share. */
export interface HostLimits {
  /** Returns how much of the waiting data may be sent now, and counts it as sent. */
  readonly take: (waitingBytes: number) => number;
  readonly isFull: () => boolean;
}

export interface Chunk {
  readonly bytes?: Buffer;
  readonly isEnd?: true;
}

export class ForwardedConnection {
  /** The size of all chunks that the client or the container has yet to take. */
  heldBytes = 0;
  readonly #waiters: Waiters;
  /** The chunks that the client has not confirmed, by their numbers. */
  readonly #chunks = new Map<number, Buffer>();
  #nextRead = 0;
  /** The highest number that the client has asked for. */
  #asked = -1;
  #maxReadBytes = 0;
  #hasEnded = false;
  /** The client's chunks that have arrived before an earlier one, by their numbers. */
  readonly #early = new Map<number, Uint8Array>();
  #nextWrite = 0;
  /** The number of chunks that the container has taken. */
  #written = 0;
  #fault: SkeinError | undefined;

  constructor(
    private readonly socket: Socket,
    private readonly limits: HostLimits,
    time: Time,
  ) {
    this.#waiters = new Waiters(time);
    socket
      .setNoDelay()
      // Node reads 64 KiB at a time. All that it reads in one iteration should become one chunk.
      .on('readable', () => time.soon(() => this.pump()))
      .on('error', ({ message }) => {
        this.pump();
        this.close(`the container has reset it (${message})`);
      });
    onOrderlyEnd(socket, () => {
      this.#hasEnded = true;
      this.#waiters.check();
    });
  }

  async read(chunk: number, maxBytes: number): Promise<Chunk> {
    if (chunk <= this.#asked - readsAtOnce || chunk >= this.#nextRead + readsAtOnce) {
      if (!this.#hasEnded) throw outOfOrder(chunk);
    }
    this.#asked = Math.max(this.#asked, chunk);
    this.#maxReadBytes = maxBytes;
    for (const [sent, { length }] of this.#chunks) {
      if (sent > chunk - readsAtOnce) break;
      this.#chunks.delete(sent);
      this.heldBytes -= length;
    }
    this.pump();
    await this.#until(() => this.#chunks.has(chunk) || this.#hasEnded, chunk);
    const bytes = this.#chunks.get(chunk);
    if (bytes !== undefined) return { bytes };
    return this.#hasEnded ? { isEnd: true } : {};
  }

  /**
   * Writes the chunks from number `first` on. Returns false if the container has not taken them in
   * time, or if the host has no room for them yet. A chunk that is sent again is not written again.
   */
  async write(first: number, bytes: Uint8Array, isEnd = false): Promise<boolean> {
    if (first >= this.#written + writesAhead) throw outOfOrder(first);
    if (first > this.#written && this.limits.isFull()) return false;
    let next = first;
    for (const chunk of forwardChunksOf(bytes)) this.#accept(next++, chunk);
    await this.#until(() => this.#written >= next);
    if (this.#written < next) return false;
    // Only now, since a socket that has been ended is never reset.
    if (isEnd) this.socket.end();
    return true;
  }

  /** Makes the chunks that the client waits for, as far as there is data and the window has room. Returns whether it has made one. */
  pump(): boolean {
    const { socket, limits } = this;
    const before = this.#nextRead;
    while (this.#nextRead <= this.#asked) {
      const maxBytes = limits.isFull() ? smallChunkBytes : this.#maxReadBytes;
      // With 0 bytes, this lets the socket notice its end.
      const data = socket.read(
        limits.take(Math.min(socket.readableLength, maxBytes)),
      ) as Buffer | null;
      if (data === null) break;
      this.heldBytes += data.length;
      this.#chunks.set(this.#nextRead++, data);
    }
    this.#waiters.check();
    return this.#nextRead > before;
  }

  close(reason: string): void {
    this.#fault ??= connectionClosed(reason);
    cutOff(this.socket);
    this.#waiters.check();
  }

  #accept(chunk: number, bytes: Uint8Array): void {
    if (chunk < this.#nextWrite || this.#early.has(chunk)) return;
    this.#early.set(chunk, bytes);
    this.heldBytes += bytes.length;
    for (;;) {
      const next = this.#early.get(this.#nextWrite);
      if (next === undefined) return;
      this.#early.delete(this.#nextWrite++);
      this.#send(next);
    }
  }

  #send(bytes: Uint8Array): void {
    const taken = (error?: Error | null): void => {
      if (error) return;
      this.#written += 1;
      this.heldBytes -= bytes.length;
      this.#waiters.check();
    };
    // Empty chunks keep the connection open after the end of this direction too.
    if (bytes.length === 0 && this.socket.writableEnded) taken();
    else this.socket.write(bytes, taken);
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
