// Calls a route's method once for each `Idempotency-Key`, and answers repetitions from the store. idempotency.ts has the rules.

import {
  Inject,
  Injectable,
  type CallHandler,
  type ExecutionContext,
  type NestInterceptor,
} from '@nestjs/common';
import type { FastifyRequest } from 'fastify';
import { lastValueFrom, of, type Observable } from 'rxjs';
import { ContextPipe } from './context.pipe';
import { headersOf } from './headers.interceptor';
import { Idempotency, type StoredAnswer } from '../idempotency/idempotency';
import { problemContentType } from '../errors/problem';
import { Resumption, type Execution } from '../idempotency/resume';
import { routeOf } from './route';
import { ZodPipe } from './zod.pipe';

@Injectable()
export class IdempotencyInterceptor implements NestInterceptor {
  constructor(
    @Inject(Idempotency) private readonly idempotency: Idempotency,
    @Inject(ZodPipe) private readonly inputs: ZodPipe,
    @Inject(ContextPipe) private readonly contexts: ContextPipe,
  ) {}

  async intercept(host: ExecutionContext, next: CallHandler): Promise<Observable<unknown>> {
    const http = host.switchToHttp();
    const request = http.getRequest<FastifyRequest>();
    // Nest runs pipes after interceptors, but an invalid request must not lock its key.
    const input = this.inputs.transform(request);
    if (input.keyed === undefined) return next.handle();
    const route = routeOf(request);
    const run = (): Promise<unknown> => lastValueFrom(next.handle());
    const answer = async (execution?: Execution): Promise<StoredAnswer> => {
      request.execution = execution;
      const context = this.contexts.transform(http);
      const body = await (route.resume === undefined || execution?.resumedFrom === undefined
        ? run()
        : route.resume(new Resumption(run, context, execution.resumedFrom), input, context));
      return { status: route.status, headers: headersOf(route, body, input), body };
    };
    const canResume = route.resume !== undefined;
    const { stored, replayed } = await this.idempotency.once(input.keyed, answer, canResume);
    const { reply, markReplayed } = this.contexts.transform(http);
    if (replayed) markReplayed();
    if (stored.status >= 400) void reply.type(problemContentType);
    void reply.code(stored.status).headers(stored.headers);
    return of(stored.body);
  }
}
