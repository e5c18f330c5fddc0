// The client for the gateway's HTTP API. Routes have the same form as in /openapi.json, answers have the types of the
// contracts, and errors are SkeinErrors. A POST has an idempotency key, so that it can be repeated if its outcome is
// unknown.

import type { PlannedRequest } from '@skein/contracts';
import { isErrorCode, SkeinError, withRetry } from '@skein/errors';
import { outageStatuses, sendWithFetch, type HttpReply, type SendHttp } from './http';
import type { DeleteReplies, GetReplies, PatchReplies, PostBodies, PostReplies } from './replies';

const defaultAttempts = 4;
/** Longer than between services, because a failed gateway takes a moment to restart. */
const pauses = { from: 300, to: 1_200 };
/** Longer than any timeout of the gateway itself. */
const timeoutMs = 60_000;
/** Every POST below this path is carried out once for each key. Some others ignore the key, such as the one that creates a token. */
const keyedPath = '/v1/networks';

const bytesType = 'application/octet-stream';

export interface Query {
  readonly [name: string]: string | number | boolean | undefined;
}

export type NamesIn<Route extends string> = Route extends `${string}{${infer Name}}${infer Rest}`
  ? Name | NamesIn<Rest>
  : never;
/** Values for the `{name}` parts of a route, and its query. */
type Values<Route extends string> = { readonly [Name in NamesIn<Route>]: string } & Query;
/** Optional if the route has no `{name}` parts. */
type Given<Route extends string> = [NamesIn<Route>] extends [never]
  ? [values?: Query]
  : [values: Values<Route>];

/** Like `Given`, followed by the idempotency key. */
type GivenToPost<Route extends string> = [NamesIn<Route>] extends [never]
  ? [values?: Query, key?: string]
  : [values: Values<Route>, key?: string];
type BodyOf<Route extends keyof PostReplies> = Route extends keyof PostBodies
  ? PostBodies[Route]
  : unknown;

export interface ClientOptions {
  readonly url: string;
  readonly token: string | undefined;
  /** Request ids start with it, so that logs show the client. */
  readonly name: string;
  /** Maximum number of attempts for requests that can be repeated. */
  readonly attempts?: number | undefined;
  /** Default: `fetch`. */
  readonly send?: SendHttp;
  /** Sent with each request. */
  readonly headers?: Readonly<Record<string, string>>;
}

export interface ListedItems<Items> {
  readonly items: Items;
  /** Revision of the first page. Later changes may be missing. */
  readonly revision: number;
}

export class GatewayClient {
  readonly #options: ClientOptions;

  constructor(options: ClientOptions) {
    this.#options = options;
  }

  /** Returns a client whose request fails unless the resource still has this revision. */
  unlessChanged(revision: number): GatewayClient {
    return new GatewayClient({ ...this.#options, headers: { 'if-match': `"${revision}"` } });
  }

  get<Route extends keyof GetReplies>(
    route: Route,
    ...[values]: Given<Route>
  ): Promise<GetReplies[Route]> {
    return this.#repeat('GET', pathOf(route, values)) as Promise<GetReplies[Route]>;
  }

  /** Sent only once, for callers that need the current state. */
  ask<Route extends keyof GetReplies>(
    route: Route,
    values: Values<Route>,
    limitMs: number = timeoutMs,
    signal?: AbortSignal,
  ): Promise<GetReplies[Route]> {
    const answer = this.#once('GET', pathOf(route, values), { limitMs, signal });
    return answer as Promise<GetReplies[Route]>;
  }

  /** `key`: the idempotency key. To repeat a request whose outcome is unknown, pass the same key again. */
  post<Route extends keyof PostReplies>(
    route: Route,
    body: BodyOf<Route>,
    ...[values, key]: GivenToPost<Route>
  ): Promise<PostReplies[Route]> {
    const path = pathOf(route, values);
    return this.#repeat('POST', path, { body, key }) as Promise<PostReplies[Route]>;
  }

  /** A POST that is sent only once, and that the caller can cancel. */
  send<Route extends keyof PostReplies>(
    route: Route,
    body: BodyOf<Route>,
    values: Values<Route>,
    signal: AbortSignal,
  ): Promise<PostReplies[Route]> {
    const answer = this.#once('POST', pathOf(route, values), { body, signal });
    return answer as Promise<PostReplies[Route]>;
  }

  patch<Route extends keyof PatchReplies>(
    route: Route,
    body: object,
    ...[values]: Given<Route>
  ): Promise<PatchReplies[Route]> {
    return this.#repeat('PATCH', pathOf(route, values), { body }) as Promise<PatchReplies[Route]>;
  }

  /** Sent only once: a second DELETE would fail with not found. */
  delete<Route extends keyof DeleteReplies>(
    route: Route,
    ...[values]: Given<Route>
  ): Promise<DeleteReplies[Route]> {
    return this.#once('DELETE', pathOf(route, values)) as Promise<DeleteReplies[Route]>;
  }

  /** Sends a request of a plan, like the method of that name. */
  call({ method, path, body }: PlannedRequest): Promise<unknown> {
    return method === 'DELETE' ? this.#once(method, path) : this.#repeat(method, path, { body });
  }

  /** Reads all pages of a list. `field`: the field of the answer that contains the items. */
  async list<Route extends keyof GetReplies, Field extends keyof GetReplies[Route] & string>(
    route: Route,
    field: Field,
    ...[values]: Given<Route>
  ): Promise<GetReplies[Route][Field]> {
    return (await this.listUpTo(Infinity, route, field, values)).items;
  }

  /** Reads pages of a list until there are at least `most` items. */
  async listUpTo<Route extends keyof GetReplies, Field extends keyof GetReplies[Route] & string>(
    most: number,
    route: Route,
    field: Field,
    values: Query = {},
  ): Promise<ListedItems<GetReplies[Route][Field]>> {
    const items: unknown[] = [];
    let revision: number | undefined;
    let cursor: string | undefined;
    do {
      const path = pathOf(route, { ...values, limit: 1_000, cursor });
      const page = (await this.#repeat('GET', path)) as Record<string, unknown>;
      items.push(...(page[field] as unknown[]));
      revision ??= page['revision'] as number;
      cursor = page['cursor'] as string | undefined;
    } while (cursor !== undefined && items.length < most);
    return { items: items as unknown as GetReplies[Route][Field], revision };
  }

  /** Returns an open reply, for streams. Throws like the other methods. */
  async open(
    path: string,
    query: Query,
    signal: AbortSignal,
    accept: string,
    extra: Record<string, string> = {},
  ): Promise<HttpReply> {
    const headers = { accept, ...extra };
    return this.#send('GET', path + queryText(query), { headers, signal });
  }

  /** Subclasses can change the error that callers get. */
  protected explained(refusal: SkeinError): SkeinError {
    return refusal;
  }

  async #repeat(
    method: string,
    path: string,
    { body, key }: { readonly body?: unknown; readonly key?: string | undefined } = {},
  ): Promise<unknown> {
    const headers = {
      // All attempts have the same id.
      'x-request-id': this.#newRequestId(),
      ...(method === 'POST' ? { 'idempotency-key': key ?? newKey() } : {}),
    };
    const endsAt = performance.now() + timeoutMs;
    const isKeyed = method === 'POST' && path.startsWith(keyedPath);
    let attempts = 0;
    let unknown: SkeinError | undefined;
    const attempt = (): Promise<unknown> => {
      attempts += 1;
      return this.#once(method, path, { body, headers });
    };
    const mayRepeat = (error: SkeinError): boolean => {
      if (attempts >= (this.#options.attempts ?? defaultAttempts)) return false;
      if (error.code !== 'unknown_outcome')
        return error.retryable && error.facts['refused'] !== true;
      unknown = error;
      return isKeyed;
    };
    return withRetry(attempt, {
      mayRepeat,
      pause: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
      remainingMs: () => endsAt - performance.now(),
      pauses,
    }).catch((thrown: unknown) => {
      // A cluster that is unavailable now may have carried out an earlier attempt.
      throw unknown !== undefined && SkeinError.from(thrown).retryable ? unknown : thrown;
    });
  }

  async #once(
    method: string,
    path: string,
    { limitMs = timeoutMs, signal, ...request }: RequestParts & { readonly limitMs?: number } = {},
  ): Promise<unknown> {
    const timeout = AbortSignal.timeout(limitMs);
    const either = signal === undefined ? timeout : AbortSignal.any([signal, timeout]);
    return bodyOf(await this.#send(method, path, { ...request, signal: either }));
  }

  async #send(method: string, path: string, request: RequestParts): Promise<HttpReply> {
    const { url, token, send = sendWithFetch } = this.#options;
    const { headers, body, signal } = request;
    const isBytes = body instanceof Uint8Array;
    let reply: HttpReply;
    try {
      reply = await send(url + path, {
        method,
        signal,
        headers: {
          // Otherwise some routes would answer with a stream.
          accept: 'application/json',
          'x-request-id': this.#newRequestId(),
          ...this.#options.headers,
          ...headers,
          ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
          ...(body === undefined
            ? {}
            : { 'content-type': isBytes ? bytesType : 'application/json' }),
        },
        body: isBytes ? (body as Uint8Array<ArrayBuffer>) : JSON.stringify(body),
      });
    } catch (cause) {
      throw new GatewayUnreachable(url, cause);
    }
    if (reply.status >= 200 && reply.status < 300) return reply;
    throw this.explained(problemError(reply.status, await reply.text(), method));
  }

  #newRequestId(): string {
    // It only marks lines of logs, and loading `crypto` would slow each command.
    const random = Math.floor(Math.random() * 2 ** 48);
    return `${this.#options.name}-${random.toString(16).padStart(12, '0')}`;
  }
}

interface RequestParts {
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: unknown;
  readonly signal?: AbortSignal | undefined;
}

/** Returns parsed JSON, or `{ parts }` for an answer in bytes. */
async function bodyOf(reply: HttpReply): Promise<unknown> {
  if (reply.header('content-type') === bytesType) {
    const parts: Uint8Array[] = [];
    for await (const part of reply.parts) parts.push(part);
    return { parts };
  }
  const text = await reply.text();
  return text === '' ? {} : JSON.parse(text);
}

/** There was no answer at all, while `unavailable` is an answer of the gateway. */
export class GatewayUnreachable extends SkeinError {
  constructor(url: string, cause: unknown) {
    const { code, cause: nested } = cause as { code?: unknown; cause?: { code?: string } };
    // An abort has a number as its code.
    const inner = typeof code === 'string' ? code : nested?.code;
    // No server is listening, so repeating the request soon would not help.
    const refused = inner === 'ECONNREFUSED' || inner === 'ENOTFOUND';
    super('unavailable', `Cannot connect to the gateway at ${url}`, {
      facts: { ...(refused ? { refused } : {}), ...(inner === undefined ? {} : { reason: inner }) },
      cause,
    });
  }
}

export function problemError(status: number, text: string, method = 'GET'): SkeinError {
  try {
    const {
      code,
      detail,
      field,
      type: _type,
      title: _title,
      status: _status,
      ...facts
    } = JSON.parse(text) as Record<string, unknown>;
    if (typeof code === 'string' && isErrorCode(code)) {
      return new SkeinError(code, String(detail), {
        ...(typeof field === 'string' ? { field } : {}),
        facts,
      });
    }
  } catch {
    // The body is not an error of the gateway: it is reported below.
  }
  if (outageStatuses.includes(status)) {
    const mayHaveChanged = method !== 'GET' && status !== 503;
    const message = `A proxy in front of the gateway answered with HTTP status ${status}`;
    return new SkeinError(mayHaveChanged ? 'unknown_outcome' : 'unavailable', message);
  }
  return new SkeinError(
    'internal',
    `The gateway answered with HTTP status ${status} and no error details`,
  );
}

export function queryText(query: Query): string {
  const given = Object.entries(query).filter(([, value]) => value !== undefined);
  if (given.length === 0) return '';
  return `?${new URLSearchParams(given.map(([name, value]): [string, string] => [name, String(value)]))}`;
}

/** The path of a route such as `/v1/hosts/{host}`. Values without a place in the route are added to the query. */
export function pathOf(route: string, values: Query = {}): string {
  const inPath = new Set<string>();
  const path = route.replace(/\{(\w+)\}/g, (_, name: string) => {
    inPath.add(name);
    return encodeURIComponent(String(values[name]));
  });
  const query = Object.entries(values).filter(([name]) => !inPath.has(name));
  return path + queryText(Object.fromEntries(query));
}

/** Creates an idempotency key. */
export function newKey(): string {
  const random = crypto.getRandomValues(new Uint8Array(16));
  return Array.from(random, (byte) => byte.toString(16).padStart(2, '0')).join('');
}
