// HTTP requests to a container runtime over its Unix socket, on connections that are used again.
// It is built on Node's own client, since `undici` would add 7 MiB to each agent.

import { addAbortListener, setMaxListeners } from 'node:events';
import { Agent, request, type ClientRequest, type IncomingMessage } from 'node:http';
import { connect } from 'node:net';

export interface SocketClientOptions {
  /** Further requests wait for their turn. Default: 1. */
  readonly connections?: number;
  /** The limit of an answer that is read as text. */
  readonly maxBytes?: number | undefined;
  /** Called just before each connection. It rejects if none may be made. */
  readonly beforeConnect?: () => Promise<void>;
  /** How long the answer may take to begin, and how long it may pause. */
  readonly timeoutMs: number;
}

export interface SocketRequest {
  readonly method?: string;
  readonly path: string;
  /** Sent as JSON. */
  readonly body?: unknown;
  readonly signal?: AbortSignal | undefined;
  /** Replaces the time that the answer may take to begin. */
  readonly headersTimeoutMs?: number | undefined;
  /** The answer may pause for any time. */
  readonly isStream?: boolean;
}

/** Podman's service ends only when it has no connection. */
const keepUnusedMs = 4_000;

export class SocketClient {
  readonly #agent = new Agent({ keepAlive: true, timeout: keepUnusedMs });
  readonly #closed = new AbortController();
  /** Starts each request that waits for its turn. The first has waited longest. */
  readonly #waiting = new Set<() => void>();
  #running = 0;

  constructor(
    socketPath: string,
    private readonly options: SocketClientOptions,
  ) {
    setMaxListeners(0, this.#closed.signal);
    // The agent does not count a connection that is not made yet, so it cannot limit them.
    this.#agent.createConnection = (_options, opened) => {
      Promise.resolve(options.beforeConnect?.())
        .then(() => this.#closed.signal.throwIfAborted())
        .then(
          () => opened?.(null, connect(socketPath)),
          (refusal: Error) => opened?.(refusal, undefined as never),
        );
      return undefined;
    };
  }

  get isClosed(): boolean {
    return this.#closed.signal.aborted;
  }

  /** All requests fail, also later ones. */
  close(): void {
    this.#closed.abort(new Error('the client is closed'));
    this.#agent.destroy();
  }

  /** Resolves when the answer begins. The caller must read it, or abort the request. */
  send(asked: SocketRequest): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      const signals = [this.#closed.signal, ...(asked.signal === undefined ? [] : [asked.signal])];
      for (const signal of signals) signal.throwIfAborted();
      // Node would throw only when the request's turn has come.
      if (/[^!-~]/.test(asked.path)) throw new Error(`invalid path: ${asked.path}`);
      let stop = (): void => void this.#waiting.delete(start);
      const abort = (signal: AbortSignal): void => {
        reject(signal.reason as Error);
        for (const listener of listeners) listener[Symbol.dispose]();
        stop();
      };
      const listeners = signals.map((signal) => addAbortListener(signal, () => abort(signal)));
      const start = (): void => {
        const sent = this.#start(asked).on('response', resolve).on('error', reject);
        stop = () => void sent.destroy();
        sent.on('close', () => {
          for (const listener of listeners) listener[Symbol.dispose]();
          reject(new Error('the connection was closed without an answer'));
        });
      };
      this.#waiting.add(start);
      this.#startNext();
    });
  }

  async text(answer: IncomingMessage): Promise<string> {
    const { maxBytes = Infinity } = this.options;
    const chunks: Buffer[] = [];
    let bytes = 0;
    for await (const chunk of answer as AsyncIterable<Buffer>) {
      bytes += chunk.length;
      if (bytes > maxBytes) throw new Error(`the answer has more than ${maxBytes} bytes`);
      chunks.push(chunk);
    }
    return Buffer.concat(chunks).toString();
  }

  #startNext(): void {
    const [start] = this.#waiting;
    if (start === undefined || this.#running >= (this.options.connections ?? 1)) return;
    this.#waiting.delete(start);
    start();
  }

  #start(asked: SocketRequest): ClientRequest {
    const { method = 'GET', path, body, headersTimeoutMs, isStream = false } = asked;
    const { timeoutMs } = this.options;
    const headers = body === undefined ? {} : { 'content-type': 'application/json' };
    const sent = request({ agent: this.#agent, method, path, headers });
    this.#running += 1;
    const limitMs = headersTimeoutMs ?? timeoutMs;
    const expire = (): void => void sent.destroy(new Error(`no answer within ${limitMs} ms`));
    const limit = limitMs === Infinity ? undefined : setTimeout(expire, limitMs).unref();
    sent.on('response', (answer) => {
      clearTimeout(limit);
      const stalled = (): void => void answer.destroy(new Error('the answer has stalled'));
      if (!isStream) answer.setTimeout(timeoutMs, stalled);
    });
    sent.on('close', () => {
      clearTimeout(limit);
      this.#running -= 1;
      // By then, the agent has got the connection back.
      process.nextTick(() => this.#startNext());
    });
    return sent.end(body === undefined ? undefined : JSON.stringify(body));
  }
}
