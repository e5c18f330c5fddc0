// HTTP requests to a container runtime over its Unix socket, on connections that are used again.

import { addAbortListener } from 'node:events';
import { buildConnector, Pool, type Dispatcher } from 'undici';

export interface SocketClientOptions {
  /** Further requests wait for a free connection. Default: 1. */
  readonly connections?: number;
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

export type SocketResponse = Pick<Dispatcher.ResponseData, 'statusCode' | 'body'>;

/** Podman's service ends only when it has no connection. */
const keepUnusedMs = 4_000;
const maxLineLength = 1_048_576;

/** undici takes 0 for no limit. */
const limitOf = (value: number): number => (value === Infinity ? 0 : value);

export class SocketClient {
  readonly #pool: Pool;

  constructor(
    socketPath: string,
    private readonly options: SocketClientOptions,
  ) {
    const { connections = 1, beforeConnect = async () => undefined } = options;
    const connect = buildConnector({ socketPath });
    this.#pool = new Pool('http://localhost', {
      connections: limitOf(connections),
      keepAliveTimeout: keepUnusedMs,
      keepAliveMaxTimeout: keepUnusedMs,
      connect: (target, opened) =>
        void beforeConnect().then(
          () => connect(target, opened),
          (refusal: Error) => opened(refusal, null),
        ),
    });
  }

  /** All requests fail, also later ones. */
  close(): void {
    void this.#pool.destroy();
  }

  /** Resolves when the answer begins. The caller must read its body, or abort the request. */
  async send(request: SocketRequest): Promise<SocketResponse> {
    const { method = 'GET', path, body, signal, isStream = false } = request;
    const { timeoutMs } = this.options;
    const response = this.#pool.request({
      method,
      path,
      signal,
      headersTimeout: limitOf(request.headersTimeoutMs ?? timeoutMs),
      bodyTimeout: isStream ? 0 : timeoutMs,
      ...(body === undefined
        ? {}
        : { body: JSON.stringify(body), headers: { 'content-type': 'application/json' } }),
    });
    if (signal === undefined) return response;
    // undici never sends an aborted request, but rejects it only once a connection is free.
    const aborted = Promise.withResolvers<never>();
    const listener = addAbortListener(signal, () => aborted.reject(signal.reason));
    return Promise.race([response, aborted.promise]).finally(() => listener[Symbol.dispose]());
  }

  /** The limit is checked here, since undici's `maxResponseSize` would also end a stream. */
  async text({ body }: SocketResponse, maxBytes = Infinity): Promise<string> {
    const chunks: Buffer[] = [];
    let bytes = 0;
    for await (const chunk of body as AsyncIterable<Buffer>) {
      bytes += chunk.length;
      if (bytes > maxBytes) throw new Error(`the answer has more than ${maxBytes} bytes`);
      chunks.push(chunk);
    }
    return Buffer.concat(chunks).toString();
  }

  /** Returns the lines of an answer that is a stream. */
  async *lines({ body }: SocketResponse): AsyncGenerator<string> {
    let rest = '';
    for await (const chunk of body.setEncoding('utf8')) {
      const lines = `${rest}${String(chunk)}`.split('\n');
      rest = lines.pop() ?? '';
      if (rest.length > maxLineLength) throw new Error('the answer has a line that is too long');
      yield* lines;
    }
  }
}
