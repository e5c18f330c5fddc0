// Requests to a gateway.

export interface Answer {
  readonly status: number;
  // Bodies have many types; each test casts.
  // eslint-disable-next-line @typescript-eslint/no-explicit-any
  readonly body: any;
  readonly headers: Headers;
}

export async function fetchAnswer(url: string, init: RequestInit): Promise<Answer> {
  const response = await fetch(url, init);
  const text = await response.text();
  const isJson = (response.headers.get('content-type') ?? '').includes('json');
  const body: unknown = isJson && text !== '' ? JSON.parse(text) : text;
  return { status: response.status, body, headers: response.headers };
}

export function jsonRequest(
  token: string | undefined,
  body: unknown,
  headers: Record<string, string> = {},
): RequestInit {
  return {
    headers: {
      ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
      ...(body === undefined ? {} : { 'content-type': 'application/json' }),
      ...headers,
    },
    body: JSON.stringify(body),
  };
}

export interface RestAnswer extends Omit<Answer, 'headers'> {
  /** The error code of the answer; `timeout` if there was none; empty on success. */
  readonly code: string;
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

/** A client for times of faults: a request without an answer returns status 0. */
export class Rest {
  constructor(
    private readonly url: string,
    private readonly token: string,
    /** Aborts all requests. */
    private readonly signal: AbortSignal = new AbortController().signal,
  ) {}

  async ask({ method, path, body, key, timeoutMs = 8_000 }: Asked): Promise<RestAnswer> {
    try {
      const signal = AbortSignal.any([this.signal, AbortSignal.timeout(timeoutMs)]);
      const init = jsonRequest(
        this.token,
        body,
        key === undefined ? {} : { 'idempotency-key': key },
      );
      const { status, body: reply } = await fetchAnswer(this.url + path, {
        ...init,
        method,
        signal,
      });
      return { status, code: status < 300 ? '' : (reply.code ?? `http_${status}`), body: reply };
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
