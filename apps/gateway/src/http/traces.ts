// Traces requests to the API routes. A request starts a new trace, or continues the one in its `traceparent` header. Streams, which
// last as long as the client reads, and HTML pages are not traced.

import type { Tracing } from '@skein/messaging';
import type { FastifyInstance } from 'fastify';

export function traceRequests(fastify: FastifyInstance, tracing: Tracing): void {
  fastify.addHook('onRequest', (request, reply, done) => {
    const { method, id: requestId } = request;
    const { route } = request.routeOptions.config;
    if (route?.method !== method || route.mediaType !== undefined) return done();
    const { traceparent } = request.headers;
    const span = tracing.begin({
      kind: 'request',
      name: `${method} ${route.path}`,
      requestIds: [requestId],
      traceparent: typeof traceparent === 'string' ? traceparent : undefined,
      facts: {
        'http.request.method': method,
        'http.route': route.path,
        'url.path': request.url.split('?')[0] ?? '',
      },
    });
    // Emitted once, whether the request was answered or its client has disconnected.
    reply.raw.once('close', () => {
      const { statusCode: status, writableFinished } = reply.raw;
      const code = !writableFinished ? 'cancelled' : status < 400 ? 'ok' : String(status);
      const facts = writableFinished ? { 'http.response.status_code': status } : undefined;
      span?.end({ code, isFailure: status >= 500, facts });
    });
    done();
  });
}
