// Connects the parts of a host to NATS. Each part lists its own controllers and providers. The
// parts are built in `parts.ts`, and not by Nest, since they must run before NATS is reachable.

import { Inject, Module, type DynamicModule } from '@nestjs/common';
import type { OnApplicationBootstrap, OnModuleDestroy } from '@nestjs/common';
import { Messenger } from '@skein/messaging';
import { METER } from '@skein/service-boot';
import type { Meter } from '@skein/telemetry';
import { HostAgent } from './host-agent';

@Module({})
export class HostAgentModule implements OnApplicationBootstrap, OnModuleDestroy {
  static of(host: HostAgent): DynamicModule {
    const provided = [host, ...host.parts.flatMap(({ providers = [] }) => providers)];
    return {
      module: HostAgentModule,
      controllers: host.parts.flatMap(({ controllers = [] }) => controllers),
      providers: provided.map((useValue) => ({ provide: useValue.constructor, useValue })),
    };
  }

  constructor(
    @Inject(METER) meter: Meter,
    @Inject(HostAgent) private readonly host: HostAgent,
    @Inject(Messenger) private readonly messenger: Messenger,
  ) {
    for (const part of host.parts) part.metrics?.(meter);
  }

  /**
   * The transport subscribes right after this hook, before the registry can answer the
   * registration with a push.
   */
  onApplicationBootstrap(): Promise<void> {
    return this.host.join(this.messenger);
  }

  /** While NATS is still connected, so that the registry is told. */
  onModuleDestroy(): Promise<void> {
    return this.host.stop();
  }
}
