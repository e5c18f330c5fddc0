// Validates a request with the schemas of its route: path, query, body, then the headers. The first fault is the answer.

import { Injectable, type PipeTransform } from '@nestjs/common';
import { SkeinError } from '@skein/contracts';
import { parseBody } from '@skein/messaging';
import type { FastifyRequest } from 'fastify';
import { preconditionOf, refuseUnsupportedPrecondition } from './etags';
import type { KeyedRequest } from '../idempotency/idempotency';
import { routeOf, takesKey, type DeclaredRoute, type WholeInput } from './route';

@Injectable()
export class ZodPipe implements PipeTransform<FastifyRequest, WholeInput> {
  /** Interceptors need the input too, so it is kept with the request. */
  transform(request: FastifyRequest): WholeInput {
    return (request.input ??= validate(routeOf(request), request));
  }
}

function validate(route: DeclaredRoute, request: FastifyRequest): WholeInput {
  const params = parseBody(route.params, request.params, 'The path');
  const query = parseBody(route.query, request.query, 'The query');
  const body = parsedBody(route, request);
  refuseUnsupportedPrecondition(route, request);
  const keyed = takesKey(route) ? keyedRequest(request) : undefined;
  return { params, query, body, keyed, precondition: preconditionOf(request.headers['if-match']) };
}

function parsedBody(route: DeclaredRoute, request: FastifyRequest): unknown {
  if (route.needsBody === true && request.body === undefined) {
    throw new SkeinError('invalid_request', 'The request has no body; send it as JSON');
  }
  const { body = {} } = request;
  if (route.body !== undefined) return parseBody(route.body, body, 'The body');
  if (typeof body === 'object' && body !== null && Object.keys(body).length === 0) return undefined;
  throw new SkeinError('invalid_request', 'This request does not accept a body');
}

function keyedRequest(request: FastifyRequest): KeyedRequest | undefined {
  const key = request.headers['idempotency-key'];
  if (key === undefined) return undefined;
  if (typeof key !== 'string' || !/^[\x21-\x7e]{1,255}$/.test(key)) {
    const message = 'Invalid Idempotency-Key: expected 1–255 visible ASCII characters';
    throw new SkeinError('invalid_request', message, { field: 'Idempotency-Key' });
  }
  const fingerprint = `${request.method} ${request.url}\n${JSON.stringify(request.body ?? null)}`;
  return { key, caller: request.caller?.id ?? '', requestId: request.id, fingerprint };
}
