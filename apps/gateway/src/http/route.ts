// Defines what a route is, and serves it: token, role, request schemas, idempotency key, handler, response headers. The routes
// themselves are in `routes/`. `edge.ts` mounts them and answers errors.

import {
  SkeinError,
  transactionContract,
  type Contract,
  type createEndpointsContract,
  type ErrorCode,
  type ReplyOf,
  type RequestKey,
  type RequestOf,
  type Role,
} from '@skein/contracts';
import { parseBody, type Messenger, type RequestBatcher } from '@skein/messaging';
import type { Store } from '@skein/store-client';
import type { Meter } from '@skein/telemetry';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import type { ServerResponse } from 'node:http';
import type { z } from 'zod';
import {
  demandTag,
  etag,
  etags,
  nameHeader,
  preconditionOf,
  refuseUnsupportedPrecondition,
} from './etags';
import type { Idempotency, KeyedRequest, StoredAnswer } from './idempotency';
import type { Transaction, TransactionReply } from './keyed-transaction';
import { idOf, Resumption, type Execution } from './resume';
import type { TokenCache } from './token-cache';
import { authorize, type Authenticate, type Caller } from './tokens';

export type Method = 'GET' | 'POST' | 'DELETE';

export interface AskOptions {
  readonly timeoutMs?: number;
  /** Id of the instance to ask, for contracts that each instance serves itself. */
  readonly instance?: string;
}

export interface RouteContext {
  readonly requestId: string;
  /** An id for an endpoint or command of the request. A resumed request gets the same one for the same index. */
  readonly newId: (index?: number) => string;
  readonly caller: Caller;
  readonly tokens: Pick<TokenCache, 'create' | 'list' | 'revoke'>;
  ask<C extends Contract>(
    contract: C,
    body: RequestOf<C>,
    options?: AskOptions,
  ): Promise<ReplyOf<C>>;
  /** Attach requests that arrive at the same time share a message. */
  readonly attaches: Pick<RequestBatcher<typeof createEndpointsContract>, 'request'>;
  /** Gives the attempt the request's idempotency key, if it has one, to commit it together with the result. */
  readonly withKey: <Result>(attempt: (once?: RequestKey) => Promise<Result>) => Promise<Result>;
  /** Runs a transaction of the store, and commits the request's idempotency key with it. */
  readonly transact: (
    transaction: Transaction,
  ) => Promise<{ reply: TransactionReply; isReplayed: boolean }>;
  readonly meter: Meter;
  /** Revisions of `If-Match`, which the service that commits the change compares. Absent without the header, and for `*`. */
  readonly precondition: { readonly ifRevisions?: number[] };
}

/** Context of a route that streams its answer. */
export interface StreamContext extends RouteContext {
  readonly response: ServerResponse;
  /** Must be called before the first byte is sent. Errors thrown earlier are answered as usual. */
  readonly takeOver: () => void;
  readonly watch: Store['watch'];
  readonly lastEventId: string | undefined;
  /** Aborts when the caller's token is no longer valid, with the error as its reason. The stream must then end. */
  readonly tokenEnd: AbortSignal;
}

export interface RouteReply {
  readonly body: unknown;
  /** Path of the created resource. */
  readonly location?: string;
  /** Revision of the resource in the body; becomes the ETag. */
  readonly revision?: number;
  /** The resource was created by an earlier request with the same idempotency key. */
  readonly isReplayed?: boolean;
}

export interface RouteRequest<Params, Query, Body> {
  readonly params: Params;
  readonly query: Query;
  readonly body: Body;
}

export interface RouteShape<P extends z.ZodType, Q extends z.ZodType, B extends z.ZodType> {
  readonly method: Method;
  /** As OpenAPI writes it: `/v1/networks/{network}`. */
  readonly path: string;
  readonly operation: string;
  readonly tag: string;
  readonly summary: string;
  readonly description?: string;
  readonly role: Role;
  readonly params: P;
  readonly query: Q;
  readonly body?: B;
  /** All fields of the body are optional, but a request without a body would do nothing: its sender has lost it. */
  readonly needsBody?: boolean;
  readonly bodyExample?: z.input<B>;
  readonly success: {
    readonly status: 200 | 201;
    readonly description: string;
    readonly schema: z.ZodType;
    readonly example: unknown;
    /** Default `application/json`. */
    readonly mediaType?: string;
    /** The answer to `Accept: application/json`, if the route has one besides its `mediaType`. */
    readonly asJson?: { readonly schema: z.ZodType; readonly example: unknown };
  };
  /**
   * Ignores idempotency keys, which are kept in the store: for requests that are safe to repeat and must work while the store is
   * full or has no leader, and for answers with a secret that must not be stored.
   */
  readonly isUnkeyed?: boolean;
  /** The service commits the idempotency key together with the result, so the key needs no claim. */
  readonly commitsKey?: boolean;
  /** The body changes only with its revision, without any live state, so that `If-None-Match` can be answered with 304. */
  readonly isStill?: boolean;
  /** Errors specific to this route. The OpenAPI document adds those that any route can return. */
  readonly errors: readonly ErrorCode[];
  readonly handle: (
    request: RouteRequest<z.output<P>, z.output<Q>, z.output<B>>,
    context: RouteContext,
  ) => Promise<RouteReply>;
  /** Called instead of `handle` if an earlier request with the idempotency key has no answer. That one may still be running. */
  readonly resume?: (
    earlier: Resumption<RouteReply>,
    request: RouteRequest<z.output<P>, z.output<Q>, z.output<B>>,
    context: RouteContext,
  ) => Promise<RouteReply>;
  /** Streams the answer; `handle` is then not called. Resolves when the answer has ended. */
  readonly stream?: (
    request: RouteRequest<z.output<P>, z.output<Q>, z.output<B>>,
    context: StreamContext,
  ) => Promise<void>;
}

/** A route without its specific types, for the table of all routes. */
export type Route = RouteShape<z.ZodType, z.ZodType, z.ZodType>;

export function defineRoute<P extends z.ZodType, Q extends z.ZodType, B extends z.ZodType>(
  shape: RouteShape<P, Q, B>,
): Route {
  return shape as unknown as Route;
}

export interface RouterParts {
  readonly messenger: Pick<Messenger, 'request'>;
  readonly authenticate: Authenticate;
  readonly attaches: RouteContext['attaches'];
  readonly idempotency: Idempotency;
  readonly tokens: TokenCache;
  readonly meter: Meter;
}

const callers = new WeakMap<FastifyRequest, Caller>();

/** The authenticated caller; undefined if the path needs no token. */
export function callerOf(request: FastifyRequest): Caller | undefined {
  return callers.get(request);
}

export function mountRoutes(
  fastify: FastifyInstance,
  routes: readonly Route[],
  parts: RouterParts,
): void {
  for (const route of routes) {
    fastify.route({
      method: route.method,
      url: fastifyPath(route.path),
      onRequest: (request, _reply, done) => {
        admit(request, route, parts.authenticate);
        done();
      },
      handler: (request, reply) => serve(route, parts, request, reply),
    });
  }
}

/** Checks token and role before the body is read, so that unauthenticated clients cannot send large bodies. */
export function admit(
  request: FastifyRequest,
  route: Pick<Route, 'role'>,
  authenticate: Authenticate,
): void {
  const caller = authenticate(request.headers.authorization);
  authorize(caller, route.role);
  callers.set(request, caller);
}

async function serve(
  route: Route,
  parts: RouterParts,
  request: FastifyRequest,
  reply: FastifyReply,
): Promise<FastifyReply> {
  const parsed = {
    params: parseBody(route.params, request.params, 'The path'),
    query: parseBody(route.query, request.query, 'The query'),
    body: parsedBody(route, request),
  };
  refuseUnsupportedPrecondition(route, request);
  const keyed = keyedRequest(route, request);
  const answer = async (execution?: Execution): Promise<StoredAnswer> => {
    const context = routeContext(parts, request, keyed, execution);
    const run = (): Promise<RouteReply> => route.handle(parsed, context).catch(nameHeader);
    const made =
      route.resume === undefined || execution?.resumedFrom === undefined
        ? await run()
        : await route.resume(
            new Resumption(run, context.ask, execution.resumedFrom),
            parsed,
            context,
          );
    if (made.isReplayed === true) void reply.header('idempotency-replayed', 'true');
    return storedAnswer(route, made);
  };
  if (keyed === undefined || route.commitsKey === true) {
    return send(reply, request, { route, answer: await answer() });
  }
  const { stored, replayed } = await parts.idempotency.once(
    keyed,
    answer,
    route.resume !== undefined,
  );
  if (replayed) void reply.header('idempotency-replayed', 'true');
  return send(reply, request, { route, answer: stored });
}

function keyedRequest(route: Route, request: FastifyRequest): KeyedRequest | undefined {
  const key = idempotencyKey(route, request);
  if (key === undefined) return undefined;
  const caller = callers.get(request)?.id ?? '';
  const fingerprint = `${request.method} ${request.url}\n${JSON.stringify(request.body ?? null)}`;
  return { key, caller, requestId: request.id, fingerprint };
}

function parsedBody(route: Route, request: FastifyRequest): unknown {
  if (route.needsBody === true && request.body === undefined) {
    throw new SkeinError('invalid_request', 'The request has no body; send it as JSON');
  }
  const { body = {} } = request;
  if (route.body !== undefined) return parseBody(route.body, body, 'The body');
  if (typeof body === 'object' && body !== null && Object.keys(body).length === 0) return undefined;
  throw new SkeinError('invalid_request', 'This request does not accept a body');
}

export function routeContext(
  { messenger, attaches, idempotency, tokens, meter }: Omit<RouterParts, 'authenticate'>,
  request: FastifyRequest,
  keyed?: KeyedRequest,
  execution?: Execution,
): RouteContext {
  const caller = callers.get(request);
  if (caller === undefined) throw new Error('the request has no authenticated caller');
  const requestId = execution?.requestId ?? request.id;
  const ask: RouteContext['ask'] = (contract, body, options) =>
    messenger.request(contract, body, { requestId, forUser: true, ...options });
  const run = (transaction: Transaction) => ask(transactionContract, transaction);
  return {
    requestId,
    newId: (index = 0) => idOf(execution, index),
    caller,
    tokens,
    ask,
    attaches,
    withKey: (attempt) =>
      keyed === undefined ? attempt() : idempotency.committing(keyed, attempt),
    transact: async (transaction) =>
      keyed === undefined
        ? { reply: await run(transaction), isReplayed: false }
        : idempotency.transaction(keyed, transaction, run),
    meter,
    precondition: preconditionOf(request.headers['if-match']),
  };
}

function storedAnswer(route: Route, made: RouteReply): StoredAnswer {
  return {
    status: route.success.status,
    headers: {
      ...(made.location === undefined ? {} : { location: made.location }),
      ...(made.revision === undefined ? {} : { etag: etag(made.revision) }),
    },
    body: made.body,
  };
}

function send(
  reply: FastifyReply,
  request: FastifyRequest,
  { route, answer }: { route: Route; answer: StoredAnswer },
): FastifyReply {
  void reply.headers(answer.headers);
  const current = answer.headers['etag'];
  if (route.method === 'GET' && current !== undefined) {
    demandTag(request.headers['if-match'], current);
    const known = request.headers['if-none-match'];
    const isKnown =
      known !== undefined && etags(known).some((each) => ['*', current].includes(each));
    if (route.isStill === true && isKnown) return reply.code(304).send();
  }
  const contentType =
    answer.status < 400
      ? 'application/json; charset=utf-8'
      : 'application/problem+json; charset=utf-8';
  return reply.code(answer.status).type(contentType).send(JSON.stringify(answer.body));
}

function idempotencyKey(route: Route, request: FastifyRequest): string | undefined {
  const key = request.headers['idempotency-key'];
  if (key === undefined || route.method !== 'POST' || route.isUnkeyed === true) return undefined;
  if (typeof key === 'string' && /^[\x21-\x7e]{1,255}$/.test(key)) return key;
  throw new SkeinError(
    'invalid_request',
    'Invalid Idempotency-Key: expected 1–255 visible ASCII characters',
    {
      field: 'Idempotency-Key',
    },
  );
}

/**
 * Converts `{name}` to `:name`, and doubles colons of the path itself, as find-my-way requires. A parameter that is followed by a
 * verb gets a pattern, otherwise the verb would count as part of its name. The pattern matches line breaks too.
 */
export function fastifyPath(path: string): string {
  return path
    .replaceAll(':', '::')
    .replace(/\{(\w+)\}(?=:)/g, ':$1([^]+)')
    .replace(/\{(\w+)\}/g, ':$1');
}
