// Composition root of the gateway: creates its parts and connects them.

import {
  Catch,
  Inject,
  Module,
  type ArgumentsHost,
  type DynamicModule,
  type ExceptionFilter,
  type OnModuleDestroy,
  type OnModuleInit,
} from '@nestjs/common';
import { HttpAdapterHost } from '@nestjs/core';
import {
  clusterStatusContract,
  createEndpointsEachContract,
  eventsContract,
  parseErrorHelp,
  subjectPrefix,
} from '@skein/contracts';
import { builtFile, readOwnFile, systemTime } from '@skein/machine';
import { RequestBatcher, type Messenger } from '@skein/messaging';
import type { PrometheusMeter } from '@skein/telemetry';
import type { OpenedStore, ServiceLogger } from '@skein/service-boot';
import type { FastifyInstance, FastifyReply, FastifyRequest } from 'fastify';
import { measureEtcd } from './etcd-metrics';
import type { GatewayConfig } from './gateway.config';
import { dashboardFolder } from './controllers/dashboard.controller';
import { mountEdge, sendProblem, type EdgeParts } from './http/http-hooks';
import { EventFeed } from './http/event-feed';
import { Idempotency } from './http/idempotency';
import { RetryingMessenger } from './http/retrying-messenger';
import { TokenCache } from './http/token-cache';
import { authenticator } from './http/tokens';
import { routes } from './controllers/index';

const edgeParts = Symbol('EdgeParts');

export interface GatewayParts extends OpenedStore {
  readonly messenger: Messenger;
  readonly logger: ServiceLogger;
  readonly meter: PrometheusMeter;
}

@Module({})
export class GatewayModule implements OnModuleInit, OnModuleDestroy {
  constructor(
    @Inject(edgeParts) private readonly parts: EdgeParts,
    @Inject(HttpAdapterHost) private readonly host: HttpAdapterHost,
  ) {}

  static of(config: GatewayConfig, parts: GatewayParts): DynamicModule {
    return {
      module: GatewayModule,
      providers: [{ provide: edgeParts, useFactory: () => makeParts(config, parts) }],
      exports: [edgeParts],
    };
  }

  onModuleInit(): void {
    mountEdge(this.host.httpAdapter.getInstance<FastifyInstance>(), this.parts);
  }

  /** Closes open streams, which would delay the shutdown. */
  onModuleDestroy(): void {
    this.parts.events.close();
    this.parts.tokens.close();
  }

  /** Answers errors that Nest itself throws, such as an unknown path. */
  filter(): ExceptionFilter {
    return new ProblemFilter(this.parts);
  }
}

@Catch()
class ProblemFilter implements ExceptionFilter {
  constructor(private readonly parts: EdgeParts) {}

  catch(thrown: unknown, host: ArgumentsHost): void {
    const http = host.switchToHttp();
    const request = http.getRequest<FastifyRequest>();
    void sendProblem(this.parts, thrown, request, http.getResponse<FastifyReply>());
  }
}

function makeParts(config: GatewayConfig, parts: GatewayParts): EdgeParts {
  const { messenger, requests, store, isExternal, logger, meter } = parts;
  const retrying = new RetryingMessenger(requests);
  const events = new EventFeed({
    history: (request, requestId) => retrying.request(eventsContract, request, { requestId }),
    subscribe: (handler) => messenger.subscribeEvent(`${subjectPrefix}.event.>`, handler),
  });
  const warn = (facts: object, message: string): void => logger.warn(facts, message);
  const tokens = new TokenCache({ store, warn });
  tokens.start();
  meter.gauge('eventReaders', () => events.readers);
  if (isExternal) measureEtcd(meter, () => requests.request(clusterStatusContract, {}));
  return {
    messenger: retrying,
    store,
    tokens,
    authenticate: authenticator(config.tokens, tokens),
    requestsPerSecond: config.requestsPerSecond,
    attaches: new RequestBatcher(retrying, createEndpointsEachContract, systemTime),
    idempotency: new Idempotency(store),
    routes,
    events,
    meter,
    tracing: messenger.tracing,
    errorHelp: readErrorHelp,
    dashboard: dashboardFolder(),
    warn,
    inform: (facts, message) => logger.info(facts, message),
  };
}

/** docs/errors.md is beside dist/, in a checkout and in an image. Without it, the error page shows only the codes. */
function readErrorHelp() {
  try {
    return parseErrorHelp(readOwnFile(builtFile('../docs/errors.md')));
  } catch {
    return [];
  }
}
