// A minimal HTTP/1.1 client for benchmarks: one connection, one request at a time, bodies with a known length. It uses little processor
// time, since it runs on the machine that is measured.

import { connect, type Socket } from 'node:net';
import { SkeinError, type ErrorCode } from '@skein/errors';

export interface HttpAnswer {
  readonly status: number;
  readonly body: string;
}

interface Pending {
  readonly resolve: (answer: HttpAnswer) => void;
  readonly reject: (error: Error) => void;
}

const headEnd = Buffer.from('\r\n\r\n');

export class HttpClient {
  readonly #socket: Socket;
  readonly #head: string;
  #received: Buffer = Buffer.alloc(0);
  #pending: Pending | undefined;

  private constructor(socket: Socket, url: URL, token: string) {
    this.#socket = socket;
    this.#head = `host: ${url.host}\r\nauthorization: Bearer ${token}\r\n`;
    socket.setNoDelay(true);
    socket.on('data', (data: Buffer) => this.#take(data));
    socket.on('error', (error) => this.#fail(error));
    socket.on('close', () => this.#fail(new Error('the gateway closed the connection')));
  }

  static open(address: string, token: string): Promise<HttpClient> {
    const url = new URL(address);
    return new Promise((resolve, reject) => {
      const socket = connect(Number(url.port), url.hostname, () => {
        socket.off('error', reject);
        resolve(new HttpClient(socket, url, token));
      });
      socket.once('error', reject);
    });
  }

  /** Sends one request on a new connection; throws the error of a failed one. */
  static async ask(
    { url, token }: { url: string; token: string },
    ...request: Parameters<HttpClient['request']>
  ): Promise<unknown> {
    const client = await HttpClient.open(url, token);
    return answerOf(await client.request(...request).finally(() => client.close()));
  }

  /** Rejects if the connection fails; any status resolves. */
  request(method: string, path: string, body?: unknown, more = ''): Promise<HttpAnswer> {
    if (this.#pending !== undefined) throw new Error('one request at a time');
    const text = body === undefined ? '' : JSON.stringify(body);
    const type = body === undefined ? '' : 'content-type: application/json\r\n';
    const length = body === undefined ? '' : `content-length: ${Buffer.byteLength(text)}\r\n`;
    return new Promise((resolve, reject) => {
      this.#pending = { resolve, reject };
      const head = `${method} ${path} HTTP/1.1\r\n${this.#head}${type}${length}${more}\r\n`;
      this.#socket.write(head + text);
    });
  }

  close(): void {
    this.#socket.destroy();
  }

  #take(data: Buffer): void {
    this.#received = this.#received.length === 0 ? data : Buffer.concat([this.#received, data]);
    const at = this.#received.indexOf(headEnd);
    if (at < 0) return;
    const head = this.#received.toString('latin1', 0, at);
    const length = Number(/content-length: *(\d+)/i.exec(head)?.[1] ?? 0);
    const start = at + headEnd.length;
    if (this.#received.length < start + length) return;
    const answer = {
      status: Number(head.slice(9, 12)),
      body: this.#received.toString('utf8', start, start + length),
    };
    this.#received = this.#received.subarray(start + length);
    const pending = this.#pending;
    this.#pending = undefined;
    pending?.resolve(answer);
  }

  #fail(error: Error): void {
    this.#pending?.reject(error);
    this.#pending = undefined;
  }
}

/** Names are unique here, so a taken name belongs to an earlier request whose answer was lost. */
export function unlessTaken(code: ErrorCode): (thrown: unknown) => undefined {
  return (thrown) => {
    if (SkeinError.from(thrown).code !== code) throw thrown;
  };
}

export function answerOf({ status, body }: HttpAnswer): unknown {
  const parsed: unknown = body === '' ? undefined : JSON.parse(body);
  if (status < 400) return parsed;
  throw SkeinError.fromBody(parsed);
}
