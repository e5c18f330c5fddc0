// Sends requests of the run's clients to the gateway. A request without an answer returns status 0; it throws only if the run was aborted.

import { withTimeout } from '@skein/gateway-client';

export interface RestAnswer {
  readonly status: number;
  /** The error code of the answer; `timeout` if there was none; empty on success. */
  readonly code: string;
  // Bodies have many types; each caller casts.
  // eslint-disable-next-line @typescript-eslint/no-explicit-any
  readonly body: any;
}

export interface Asked {
  readonly method: 'GET' | 'POST' | 'PATCH' | 'DELETE';
  readonly path: string;
  readonly body?: unknown;
  readonly key?: string;
  readonly timeoutMs?: number;
}

/** False if repeating the request could change the answer. */
export const isFinal = ({ status }: RestAnswer): boolean =>
  status > 0 && status < 500 && status !== 429;

export class Rest {
  constructor(
    private readonly url: string,
    private readonly token: string,
    /** Aborts all requests. */
    private readonly signal: AbortSignal = new AbortController().signal,
  ) {}

  async ask({ method, path, body, key, timeoutMs = 8_000 }: Asked): Promise<RestAnswer> {
    try {
      return await withTimeout(timeoutMs, this.signal, async (signal) => {
        const response = await fetch(`${this.url}${path}`, {
          method,
          headers: {
            authorization: `Bearer ${this.token}`,
            ...(body === undefined ? {} : { 'content-type': 'application/json' }),
            ...(key === undefined ? {} : { 'idempotency-key': key }),
          },
          ...(body === undefined ? {} : { body: JSON.stringify(body) }),
          signal,
        });
        const text = await response.text();
        const parsed = text === '' ? null : (JSON.parse(text) as { code?: string });
        const code = response.ok ? '' : (parsed?.code ?? `http_${response.status}`);
        return { status: response.status, code, body: parsed };
      });
    } catch {
      this.signal.throwIfAborted();
      return { status: 0, code: 'timeout', body: null };
    }
  }

  /** The body of a successful GET; throws otherwise. */
  // eslint-disable-next-line @typescript-eslint/no-explicit-any
  async get(path: string, timeoutMs?: number): Promise<any> {
    const answer = await this.ask({ method: 'GET', path, ...(timeoutMs ? { timeoutMs } : {}) });
    if (answer.status !== 200) throw new Error(`GET ${path}: ${answer.status} ${answer.code}`);
    return answer.body;
  }
}
