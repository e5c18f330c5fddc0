// Limits of the gateway: concurrent requests, and for each caller, requests per second and body size. Each gateway counts for itself.
// Callers without a token are counted by address.

import rateLimit from '@fastify/rate-limit';
import { SkeinError } from '@skein/contracts';
import type { FastifyInstance } from 'fastify';
import type { Caller } from '../access/tokens';

/** Maximum number of concurrent requests, event streams included. */
const maxConcurrent = 4_096;
const windowMs = 1_000;
/** Number of callers that are counted at the same time; the least recently active are dropped first. */
const maxCounted = 5_000;

const whoIs = (caller: Caller | undefined): string =>
  caller === undefined || caller.isAnonymous ? 'this address' : 'this token';

export function limitConcurrency(fastify: FastifyInstance): void {
  let running = 0;
  fastify.addHook('onRequest', (_request, reply, done) => {
    if (running >= maxConcurrent) {
      const message = `Too many requests: the gateway already handles ${maxConcurrent}`;
      throw new SkeinError('overloaded', message);
    }
    running += 1;
    reply.raw.once('close', () => (running -= 1));
    done();
  });
}

/** Applies to routes that are added later. `requestsPerSecond` is for callers that have no limit of their own. */
export async function limitRates(
  fastify: FastifyInstance,
  requestsPerSecond: number,
): Promise<void> {
  await fastify.register(rateLimit, {
    timeWindow: windowMs,
    cache: maxCounted,
    keyGenerator: (request) => request.caller?.id ?? `address/${request.ip}`,
    max: (request) => request.caller?.requestsPerSecond ?? requestsPerSecond,
    errorResponseBuilder: (request, { max }) => {
      const message = `Rate limit exceeded: ${whoIs(request.caller)} is limited to ${max} requests per second`;
      return new SkeinError('overloaded', message, { facts: { requestsPerSecond: max } });
    },
    addHeadersOnExceeding: {
      'x-ratelimit-limit': false,
      'x-ratelimit-remaining': false,
      'x-ratelimit-reset': false,
    },
    addHeaders: { 'retry-after': false },
  });
}

/** Throws `payload_too_large` if the body is larger than the caller's token allows. */
export function demandSize(caller: Caller | undefined, bytes: number): void {
  const limit = caller?.maxBodyBytes;
  if (limit === undefined || bytes <= limit) return;
  const message = `Request body has ${bytes} bytes; ${whoIs(caller)} is limited to ${limit}`;
  throw new SkeinError('payload_too_large', message, { facts: { maxBodyBytes: limit } });
}
