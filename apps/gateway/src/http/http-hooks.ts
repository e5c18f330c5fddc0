// What Fastify does before Nest gets a request, and after the answer: limits, request ids, the token, JSON bodies, metrics, traces and
// the log. Hooks run in the order in which they are added.

import { Inject, Injectable } from '@nestjs/common';
import { Messenger, parseBody } from '@skein/messaging';
import { CONFIG, LOGGER, METER, type ServiceLogger } from '@skein/service-boot';
import type { Meter } from '@skein/telemetry';
import { errorCodes, type FastifyInstance, type FastifyReply, type FastifyRequest } from 'fastify';
import type { GatewayConfig } from '../gateway.config';
import { parseJson } from './json';
import { demandSize, limitConcurrency, limitRates } from './limits';
import { measureRequests } from './metrics';
import { RolesGuard } from '../access/roles.guard';
import { bytesType } from '../routes/route';
import { traceRequests } from './traces';
import { demandHost, demandUtf8Query } from './unreadable';

@Injectable()
export class HttpHooks {
  constructor(
    @Inject(CONFIG) private readonly config: GatewayConfig,
    @Inject(LOGGER) private readonly logger: ServiceLogger,
    @Inject(METER) private readonly meter: Meter,
    @Inject(Messenger) private readonly messenger: Messenger,
    @Inject(RolesGuard) private readonly guard: RolesGuard,
  ) {}

  /** Must be called before Nest adds its routes. */
  async addTo(fastify: FastifyInstance): Promise<void> {
    limitConcurrency(fastify);
    measureRequests(fastify, this.meter);
    if (this.messenger.tracing !== undefined) traceRequests(fastify, this.messenger.tracing);
    fastify.addHook('onRequest', (request, reply, done) => {
      void reply.header('x-request-id', request.id).header('x-content-type-options', 'nosniff');
      demandHost(request.raw);
      demandUtf8Query(request.url);
      this.guard.admit(request);
      done();
    });
    await limitRates(fastify, this.config.requestsPerSecond);
    fastify.addHook('onRoute', (options) => {
      const limit = options.config?.route?.bodyLimitBytes;
      if (limit !== undefined) options.bodyLimit = limit;
    });
    acceptBodies(fastify);
    fastify.addHook('preHandler', (request, _reply, done) => {
      refuseEmptyParams(request);
      done();
    });
    fastify.addHook('onSend', (request, reply, _payload, done) => {
      if (request.url.startsWith('/v1/') && !request.is404)
        void reply.header('cache-control', 'no-store');
      done();
    });
    fastify.addHook('onResponse', (request, reply, done) => {
      const isWrite = request.method !== 'GET' && !request.is404;
      if (isWrite && request.routeOptions.config.route?.isUnlogged !== true)
        this.#logWrite(request, reply);
      done();
    });
  }

  /** Logs a write request with its caller and status, under the request id that all services log. */
  #logWrite({ id: requestId, method, url, caller }: FastifyRequest, reply: FastifyReply): void {
    const path = url.split('?')[0];
    const ms = Math.round(reply.elapsedTime * 10) / 10;
    const facts = { requestId, method, path, status: reply.statusCode, caller: caller?.name, ms };
    this.logger.info(facts, 'write request answered');
  }
}

function acceptBodies(fastify: FastifyInstance): void {
  const parseForUnknownPath = fastify.getDefaultJsonParser('error', 'error');
  fastify.removeAllContentTypeParsers();
  const asBuffer = { parseAs: 'buffer' } as const;
  fastify.addContentTypeParser<Buffer>('application/json', asBuffer, (request, bytes, done) => {
    if (request.is404) return parseForUnknownPath(request, bytes.toString(), done);
    try {
      demandSize(request.caller, bytes.length);
      done(null, parseJson(bytes));
    } catch (thrown) {
      done(thrown as Error);
    }
  });
  fastify.addContentTypeParser<Buffer>(bytesType, asBuffer, (request, bytes, done) => {
    try {
      if (!request.is404 && request.routeOptions.config.route?.takesBytes !== true)
        throw new errorCodes.FST_ERR_CTP_INVALID_MEDIA_TYPE();
      demandSize(request.caller, bytes.length);
      done(null, bytes);
    } catch (thrown) {
      done(thrown as Error);
    }
  });
}

/** Nest would answer `/v1/networks/` with 404. The schema's error names the parameter that is missing. */
function refuseEmptyParams({ params, routeOptions }: FastifyRequest): void {
  const { route } = routeOptions.config;
  if (route !== undefined && Object.values(params as object).includes(''))
    parseBody(route.params, params, 'The path');
}
