// Finds the route of a request that has not arrived by HTTP, and validates its input.

import type { Type } from '@nestjs/common';
import { parseBody } from '@skein/messaging';
import { routesOf } from './route.decorator';

interface Request {
  readonly method: string;
  /** With its query. */
  readonly path: string;
  readonly body?: unknown;
}

/** The returned function gives undefined if no route matches, and throws for invalid input. */
export function routeMatcher(controllers: readonly Type[], operations?: readonly string[]) {
  const candidates = controllers.flatMap((controller) =>
    routesOf(controller)
      .filter(({ operation }) => operations?.includes(operation) ?? true)
      .map((route) => {
        const pattern = new RegExp(`^${route.path.replace(/\{(\w+)\}/g, '(?<$1>[^/:]+)')}$`);
        return { controller, route, pattern };
      }),
  );
  return ({ method, path, body = {} }: Request) => {
    const [pathname = '', query] = path.split('?');
    const found = candidates.find(
      ({ route, pattern }) => route.method === method && pattern.test(pathname),
    );
    if (found === undefined) return undefined;
    const { controller, route, pattern } = found;
    const input = {
      params: parseBody(route.params, { ...pattern.exec(pathname)?.groups }, 'The path'),
      query: parseBody(route.query, Object.fromEntries(new URLSearchParams(query)), 'The query'),
      body: route.body && parseBody(route.body, body, 'The body'),
    };
    return { controller, route, input };
  };
}
