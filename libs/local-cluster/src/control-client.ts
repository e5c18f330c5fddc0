// Typed calls to the supervisor of a local cluster over its control socket.

import { createConnection, type Socket } from 'node:net';
import { SkeinError } from '@skein/errors';
import type { ControlMethod, ControlParams, ControlResult } from './control-protocol';
import { readLines } from './lines';

export class ControlClient {
  readonly #waiting = new Map<number, PromiseWithResolvers<unknown>>();
  #nextId = 1;

  private constructor(private readonly socket: Socket) {
    readLines(socket, (line) => this.#receive(line));
    const gone = () => {
      const error = new SkeinError('unavailable', 'The local cluster has stopped');
      for (const waiting of this.#waiting.values()) waiting.reject(error);
      this.#waiting.clear();
    };
    socket.on('close', gone);
    socket.on('error', gone);
  }

  static connect(path: string): Promise<ControlClient> {
    return new Promise((resolve, reject) => {
      const socket = createConnection(path);
      socket.once('connect', () => resolve(new ControlClient(socket)));
      socket.once('error', (cause) => {
        reject(new SkeinError('unavailable', 'The local cluster does not answer', { cause }));
      });
    });
  }

  async call<M extends ControlMethod>(
    method: M,
    params: ControlParams<M>,
  ): Promise<ControlResult<M>> {
    if (this.socket.destroyed) throw new SkeinError('unavailable', 'The local cluster has stopped');
    const id = this.#nextId++;
    const answer = Promise.withResolvers<unknown>();
    this.#waiting.set(id, answer);
    this.socket.write(`${JSON.stringify({ id, method, params })}\n`);
    return answer.promise as Promise<ControlResult<M>>;
  }

  close(): void {
    this.socket.destroy();
  }

  #receive(text: string): void {
    const line = JSON.parse(text) as { id: number; result?: unknown; error?: unknown };
    const waiting = this.#waiting.get(line.id);
    this.#waiting.delete(line.id);
    if (line.error === undefined) waiting?.resolve(line.result);
    else waiting?.reject(SkeinError.fromBody(line.error));
  }
}
