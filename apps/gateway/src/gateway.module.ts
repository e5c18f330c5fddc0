// The gateway's module: its controllers, the guard and the filter of all routes, and the providers that they use.

import {
  Inject,
  Module,
  type DynamicModule,
  type OnModuleDestroy,
  type OnModuleInit,
} from '@nestjs/common';
import { APP_FILTER, APP_GUARD } from '@nestjs/core';
import { clusterStatusContract, eventsContract, subjectPrefix } from '@skein/contracts';
import { Messenger } from '@skein/messaging';
import {
  CONFIG,
  LOGGER,
  METER,
  STORE,
  type OpenedStore,
  type ServiceLogger,
} from '@skein/service-boot';
import type { Store } from '@skein/store-client';
import type { Meter, PrometheusMeter } from '@skein/telemetry';
import { DashboardController } from './controllers/dashboard.controller';
import { apiControllers } from './controllers/index';
import { PagesController } from './controllers/pages.controller';
import { StatusController } from './controllers/status.controller';
import { measureEtcd } from './etcd-metrics';
import type { GatewayConfig } from './gateway.config';
import { ContextPipe } from './routes/context.pipe';
import { AccessList } from './access/access-list';
import { EnrolmentFile } from './access/enrolment-file';
import { EventFeed } from './streams/event-feed';
import { HttpHooks } from './http/http-hooks';
import { Idempotency } from './idempotency/idempotency';
import { ProblemFilter } from './problem.filter';
import { RetryingMessenger } from './routes/retrying-messenger';
import { RolesGuard } from './access/roles.guard';
import { Streams } from './streams/streams';
import { TokenCache } from './access/token-cache';
import { ZodPipe } from './routes/zod.pipe';
import { MetricsTargets } from './metrics-targets';

export interface GatewayDependencies extends OpenedStore {
  readonly messenger: Messenger;
  readonly logger: ServiceLogger;
  readonly meter: PrometheusMeter;
}

@Module({
  controllers: [...apiControllers, DashboardController, PagesController, StatusController],
  providers: [
    { provide: APP_GUARD, useExisting: RolesGuard },
    { provide: APP_FILTER, useClass: ProblemFilter },
    RolesGuard,
    EnrolmentFile,
    ZodPipe,
    ContextPipe,
    HttpHooks,
    Streams,
    MetricsTargets,
    {
      provide: Idempotency,
      inject: [STORE],
      useFactory: (store: Store) => new Idempotency(store),
    },
    {
      provide: TokenCache,
      inject: [STORE, LOGGER],
      useFactory: (store: Store, logger: ServiceLogger) =>
        new TokenCache({ store, warn: (facts, message) => logger.warn(facts, message) }),
    },
    {
      provide: AccessList,
      inject: [STORE, TokenCache, CONFIG],
      useFactory: (store: Store, tokens: TokenCache, config: GatewayConfig) =>
        new AccessList({ store, tokens, configured: config.tokens }),
    },
    {
      provide: EventFeed,
      inject: [Messenger, RetryingMessenger],
      useFactory: (messenger: Messenger, retrying: RetryingMessenger) =>
        new EventFeed({
          history: (request, requestId) => retrying.request(eventsContract, request, { requestId }),
          subscribe: (handler) => messenger.subscribeEvent(`${subjectPrefix}.event.>`, handler),
        }),
    },
  ],
})
export class GatewayModule implements OnModuleInit, OnModuleDestroy {
  constructor(
    @Inject(TokenCache) private readonly tokens: TokenCache,
    @Inject(EventFeed) private readonly events: EventFeed,
    @Inject(METER) private readonly meter: Meter,
  ) {}

  static of(config: GatewayConfig, dependencies: GatewayDependencies): DynamicModule {
    const { messenger, requests, store, isExternal, logger, meter } = dependencies;
    if (isExternal) measureEtcd(meter, () => requests.request(clusterStatusContract, {}));
    return {
      module: GatewayModule,
      providers: [
        { provide: CONFIG, useValue: config },
        { provide: LOGGER, useValue: logger },
        { provide: METER, useValue: meter },
        { provide: STORE, useValue: store },
        { provide: Messenger, useValue: messenger },
        { provide: RetryingMessenger, useValue: new RetryingMessenger(requests) },
      ],
    };
  }

  onModuleInit(): void {
    this.tokens.start();
    this.meter.gauge('eventReaders', () => this.events.readers);
  }

  /** Closes open streams, which would delay the shutdown. */
  onModuleDestroy(): void {
    this.events.close();
    this.tokens.close();
  }
}
