// Adds `Location` and `ETag` to an answer, and compares the ETag of a read with `If-Match` and `If-None-Match`.

import {
  Inject,
  Injectable,
  type CallHandler,
  type ExecutionContext,
  type NestInterceptor,
} from '@nestjs/common';
import type { FastifyReply } from 'fastify';
import { map, type Observable } from 'rxjs';
import { demandTag, etag, etags } from './etags';
import { routeOf, type DeclaredRoute, type WholeInput } from './route';
import { ZodPipe } from './zod.pipe';

@Injectable()
export class HeadersInterceptor implements NestInterceptor {
  constructor(@Inject(ZodPipe) private readonly inputs: ZodPipe) {}

  intercept(host: ExecutionContext, next: CallHandler): Observable<unknown> {
    const http = host.switchToHttp();
    return next.handle().pipe(map((body) => this.#answer(http.getResponse(), body)));
  }

  #answer(reply: FastifyReply, body: unknown): unknown {
    const { request } = reply;
    const route = routeOf(request);
    const headers = headersOf(route, body, this.inputs.transform(request));
    void reply.headers(headers);
    const current = headers['etag'];
    if (route.method !== 'GET' || current === undefined) return body;
    demandTag(request.headers['if-match'], current);
    const known = etags(request.headers['if-none-match'] ?? '');
    if (route.isStill !== true || !known.some((each) => ['*', current].includes(each))) return body;
    void reply.code(304);
    return undefined;
  }
}

export function headersOf(
  { location, hasEtag }: DeclaredRoute,
  body: unknown,
  input: WholeInput,
): Record<string, string> {
  return {
    ...(location === undefined ? {} : { location: location(body, input) }),
    ...(hasEtag === true ? { etag: etag((body as { revision: number }).revision) } : {}),
  };
}
