// `@Route` makes a controller's method a route of the API. It combines Nest's decorators for method, path, status, parameters and
// interceptors. A method does not compile if its first parameter or its result does not fit the schemas of the route.
// A route does not compile if its reply does not fit the type that `GatewayClient` returns for it.

import {
  applyDecorators,
  Controller,
  createParamDecorator,
  Delete,
  Get,
  HttpCode,
  Patch,
  Post,
  SetMetadata,
  UseInterceptors,
  type Type,
} from '@nestjs/common';
import { MetadataScanner, Reflector } from '@nestjs/core';
import { RouteConfig } from '@nestjs/platform-fastify';
import type { NamesIn, Replies } from '@skein/gateway-client';
import * as z from 'zod';
import { scopedRoutes } from '../access/scoped-routes';
import { ContextPipe } from './context.pipe';
import { HeadersInterceptor } from './headers.interceptor';
import { IdempotencyInterceptor } from './idempotency.interceptor';
import { parametersOf } from './path-parameters';
import { isRecorded, RecordInterceptor } from './record.interceptor';
import {
  takesKey,
  type DeclaredRoute,
  type Method,
  type RouteContext,
  type RouteOptions,
  type TaggedRoute,
  type WholeInput,
} from './route';
import { ScopeInterceptor } from './scope.interceptor';
import { ZodPipe } from './zod.pipe';

/** The heading of a controller's routes in the API documentation. */
const Tag = Reflector.createDecorator<string>();

export const ApiController = (tag: string) => applyDecorators(Controller(), Tag(tag));

const routeKey = Symbol('route');
const mappings = { GET: Get, POST: Post, PATCH: Patch, DELETE: Delete };
const nothing = z.strictObject({});
const FromRequest = createParamDecorator((_, host) => host.switchToHttp().getRequest<unknown>());
const FromHttp = createParamDecorator((_, host) => host.switchToHttp());

type Handler<In, Reply> = (input: In, context: RouteContext) => Promise<Reply> | Reply;

type JsonReply<R, J> = z.output<J extends z.ZodNever ? R : J>;
type FitsClient<Listed, Path, Reply> = Path extends keyof Listed
  ? [Reply] extends [Listed[Path]]
    ? unknown
    : { readonly clientExpects: Listed[Path] }
  : unknown;

export function Route<
  Verb extends Method,
  Path extends string,
  R extends z.ZodType,
  P extends z.ZodType = z.ZodType<Record<NamesIn<Path>, string>>,
  Q extends z.ZodType = z.ZodUnknown,
  B extends z.ZodType = z.ZodUnknown,
  J extends z.ZodType = z.ZodNever,
>(
  method: Verb,
  path: Path,
  options: RouteOptions<P, Q, B, R, J> & NoInfer<FitsClient<Replies[Verb], Path, JsonReply<R, J>>>,
) {
  return <M extends Handler<WholeInput<P, Q, B>, z.output<R> | z.output<J>>>(
    target: object,
    operation: string,
    descriptor: TypedPropertyDescriptor<M>,
  ): void => {
    const ofPath = options.params === undefined ? parametersOf(path) : undefined;
    const errors = [...(ofPath?.errors ?? []), ...(options.errors ?? [])];
    const defaults = { params: ofPath?.params, query: nothing, status: 200 };
    const route = { method, path, operation, ...defaults, ...options, errors } as DeclaredRoute;
    FromRequest(ZodPipe)(target, operation, 0);
    FromHttp(ContextPipe)(target, operation, 1);
    for (const decorate of decoratorsOf(route)) decorate(target, operation, descriptor);
  };
}

/** An interceptor costs time in each request, so a route gets only those that it needs. */
function decoratorsOf(route: DeclaredRoute): MethodDecorator[] {
  const locksKey = takesKey(route) && route.commitsKey !== true;
  const hasHeaders = route.hasEtag === true || route.location !== undefined;
  return [
    mappings[route.method](fastifyPath(route.path)),
    HttpCode(route.status),
    // For `routesOf`, and for Fastify's hooks.
    SetMetadata(routeKey, route),
    RouteConfig({ route }),
    ...(route.operation in scopedRoutes ? [UseInterceptors(ScopeInterceptor)] : []),
    ...(locksKey ? [UseInterceptors(IdempotencyInterceptor)] : []),
    ...(isRecorded(route) ? [UseInterceptors(RecordInterceptor)] : []),
    ...(hasHeaders ? [UseInterceptors(HeadersInterceptor)] : []),
  ];
}

/** The routes of a controller, in the order of its methods. */
export function routesOf(controller: Type): TaggedRoute[] {
  const reflector = new Reflector();
  const tag = reflector.get(Tag, controller);
  return new MetadataScanner().getAllMethodNames(controller.prototype).flatMap((name) => {
    const route = reflector.get<DeclaredRoute | undefined>(routeKey, controller.prototype[name]);
    return route === undefined ? [] : { ...route, tag };
  });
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
