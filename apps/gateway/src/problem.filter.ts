// Answers every error with a problem document: those of routes, of Fastify's hooks and parsers, and unknown paths.

import { Catch, Inject, type ArgumentsHost, type ExceptionFilter } from '@nestjs/common';
import { SkeinError } from '@skein/contracts';
import { LOGGER, type ServiceLogger } from '@skein/service-boot';
import type { FastifyReply } from 'fastify';
import { routes } from './controllers/index';
import { sendProblem, toSkeinError } from './errors/problem';

@Catch()
export class ProblemFilter implements ExceptionFilter {
  constructor(@Inject(LOGGER) private readonly logger: ServiceLogger) {}

  catch(thrown: unknown, host: ArgumentsHost): void {
    const reply = host.switchToHttp().getResponse<FastifyReply>();
    const requestId = reply.request.id;
    if (reply.raw.headersSent) {
      // It is too late for an answer. The connection is destroyed, so that the client notices the error.
      this.logger.warn({ err: thrown, requestId }, 'stream failed');
      reply.raw.destroy();
      return;
    }
    const found = toSkeinError(thrown);
    const error = found.code === 'route_not_found' ? this.#notFound(reply) : found;
    if (error.code === 'internal')
      this.logger.warn({ err: error.cause ?? error, requestId }, 'request failed');
    if (error.code === 'unauthenticated')
      void reply.header('www-authenticate', 'Bearer realm="skein"');
    if (error.retryable) void reply.header('retry-after', '1');
    // The rest of the body is read and discarded: closing the connection while the client still sends would lose the answer.
    if (error.code === 'payload_too_large') void reply.removeHeader('connection');
    sendProblem(reply, error);
  }

  /** `method_not_allowed` if the path exists with another method. */
  #notFound(reply: FastifyReply): SkeinError {
    const path = reply.request.url.split('?')[0] ?? '';
    const allowed = methodsOf(path);
    if (allowed.length === 0) return new SkeinError('route_not_found', `Path ${path} not found`);
    void reply.header('allow', allowed.join(', '));
    const message = `${path} only supports ${allowed.join(', ')}`;
    return new SkeinError('method_not_allowed', message, { facts: { allowed } });
  }
}

export function methodsOf(path: string): string[] {
  const matching = routes.filter((route) => {
    const pattern = route.path.replace(/[.:]/g, '\\$&').replace(/\{\w+\}/g, '[^/]+');
    return new RegExp(`^${pattern}$`).test(path);
  });
  const exact = matching.filter((route) => route.path.includes(':') === path.includes(':'));
  return [...new Set(exact.map((route) => route.method))];
}
