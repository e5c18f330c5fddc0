// What a route of the API declares, and what its method is given. The same declaration serves the route, describes it in the OpenAPI
// document and gives its row in the access table. `route.decorator.ts` puts it on a controller's method.

import type { Contract, ErrorCode, ReplyOf, RequestOf, Role } from '@skein/contracts';
import type { FastifyReply, FastifyRequest } from 'fastify';
import type { z } from 'zod';
import type { KeyedRequest } from '../idempotency/idempotency';
import type { Execution, Resumption } from '../idempotency/resume';
import type { Caller } from '../access/tokens';

export type Method = 'GET' | 'POST' | 'PATCH' | 'DELETE';
export const bytesType = 'application/octet-stream';
export const bodyLimitBytes = 1_048_576;
type Schema = z.ZodType;

/** The first parameter of a route's method: the validated request. Combine `Params`, `Query` and `Body` to name its type. */
export interface Input {
  /** Revisions of `If-Match`, which the service that commits the change compares. Absent without the header, and for `*`. */
  readonly precondition: { readonly ifRevisions?: number[] };
  /** Undefined without `Idempotency-Key`, and for routes that ignore it. */
  readonly keyed: KeyedRequest | undefined;
}
export type Params<S extends Schema> = Input & { readonly params: z.output<S> };
export type Query<S extends Schema> = Input & { readonly query: z.output<S> };
export type Body<S extends Schema> = Input & { readonly body: z.output<S> };
export type WholeInput<
  P extends Schema = Schema,
  Q extends Schema = Schema,
  B extends Schema = Schema,
> = Params<P> & Query<Q> & Body<B>;

/** The second parameter of a route's method. */
export interface RouteContext {
  readonly request: FastifyRequest;
  readonly reply: FastifyReply;
  readonly caller: Caller;
  /** A resumed request has the id of its first attempt. */
  readonly requestId: string;
  /** An id for an endpoint or command of the request. A resumed request gets the same one for the same index. */
  readonly newId: (index?: number) => string;
  /** Sends a request to a service. `instance` is the id of the one to ask, for contracts that each instance serves itself. */
  readonly ask: <C extends Contract>(
    contract: C,
    body: RequestOf<C>,
    options?: { readonly timeoutMs?: number; readonly instance?: string },
  ) => Promise<ReplyOf<C>>;
  /** Tells the client that the answer is the result of an earlier request with the same idempotency key. */
  readonly markReplayed: () => void;
}

export interface RouteOptions<
  P extends Schema = Schema,
  Q extends Schema = Schema,
  B extends Schema = Schema,
  R extends Schema = Schema,
  J extends Schema = Schema,
> {
  readonly summary: string;
  readonly description?: string;
  /** `none`: it needs no bearer token, since the request carries another proof. */
  readonly role: Role | 'none';
  /** Default: the schemas of the resources that the path names, from path-parameters.ts. */
  readonly params?: P;
  /** Without a schema, the request must not have that part. */
  readonly query?: Q;
  readonly body?: B;
  /** All fields of the body are optional, but a request without a body would do nothing: its sender has lost it. */
  readonly needsBody?: boolean;
  /** The body is `bytesType` instead of JSON. */
  readonly takesBytes?: boolean;
  /** Default: `bodyLimitBytes`. */
  readonly bodyLimitBytes?: number;
  readonly bodyExample?: z.input<B>;
  /** Default 200. */
  readonly status?: 200 | 201;
  /** Description, schema and example of the answer. */
  readonly returns: string;
  readonly reply: R;
  readonly example: unknown;
  /** For an answer that is streamed, or has bytes. All others are JSON. */
  readonly mediaType?: string;
  /** The answer to `Accept: application/json`, if the route has one besides its `mediaType`. */
  readonly asJson?: { readonly schema: J; readonly example: unknown };
  /** Path of the created resource. */
  readonly location?: (reply: z.output<R>, input: WholeInput<P, Q, B>) => string;
  /** The `revision` of the answer is its ETag. */
  readonly hasEtag?: z.output<R> extends { revision: number } ? boolean : never;
  /** The body changes only with its revision, without any live state, so that `If-None-Match` can be answered with 304. */
  readonly isStill?: boolean;
  /** Errors specific to this route, besides those for the resources of its path. */
  readonly errors?: readonly ErrorCode[];
  /**
   * Ignores idempotency keys, which are kept in the store: for requests that are safe to repeat and must work while the store is
   * full or has no leader, and for answers with a secret that must not be stored.
   */
  readonly isUnkeyed?: boolean;
  /** A POST that only carries data is left out of the log of write requests. */
  readonly isUnlogged?: boolean;
  /** The method commits the idempotency key together with the result, so the key needs no lock. */
  readonly commitsKey?: boolean;
  /** Called instead of the method if an earlier request with the idempotency key has no answer. That one may still be running. */
  readonly resume?: (
    earlier: Resumption<z.output<R>>,
    input: WholeInput<P, Q, B>,
    context: RouteContext,
  ) => Promise<z.output<R>>;
}

/** A route without its specific types, and with the defaults filled in. */
export interface DeclaredRoute extends Omit<RouteOptions, 'hasEtag'> {
  readonly method: Method;
  /** As OpenAPI writes it: `/v1/networks/{network}`. */
  readonly path: string;
  /** Name of the controller's method. */
  readonly operation: string;
  readonly params: Schema;
  readonly query: Schema;
  readonly status: 200 | 201;
  readonly hasEtag?: boolean;
  readonly errors: readonly ErrorCode[];
}

/** With the tag of its controller. */
export type TaggedRoute = DeclaredRoute & { readonly tag: string };

declare module 'fastify' {
  interface FastifyContextConfig {
    /** Absent for pages, which need no token, and for unknown paths. */
    route?: DeclaredRoute;
  }
  /** Set by the guard, the pipe and the idempotency interceptor, in this order. */
  interface FastifyRequest {
    caller?: Caller;
    input?: WholeInput;
    execution?: Execution | undefined;
  }
}

export function routeOf(request: FastifyRequest): DeclaredRoute {
  const { route } = request.routeOptions.config;
  if (route === undefined) throw new Error(`${request.url} is not a route of the API`);
  return route;
}

export function takesKey({ method, isUnkeyed }: DeclaredRoute): boolean {
  return method === 'POST' && isUnkeyed !== true;
}
