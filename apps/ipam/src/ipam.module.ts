// Composition root of ipam: creates its parts and connects them.

import { randomBytes } from 'node:crypto';
import {
  Inject,
  Module,
  type DynamicModule,
  type OnApplicationBootstrap,
  type OnApplicationShutdown,
} from '@nestjs/common';
import { cidr } from '@skein/ip';
import { probePrefix } from '@skein/vxlan';
import { stopServing, type Messenger, type Serving } from '@skein/messaging';
import type { ServiceLogger } from '@skein/service-boot';
import type { Store } from '@skein/store-client';
import { systemTime } from '@skein/machine';
import { AddressRouter, NetworkCatalog } from '@skein/address-service';
import { AuditCollector } from './audit-collector';
import type { IpamConfig } from './ipam.config';
import { serveIpam, type RequestHandlers } from './requests';
import { UsageReport } from './usage-report';

export interface IpamParts {
  readonly config: IpamConfig;
  readonly messenger: Messenger;
  readonly logger: ServiceLogger;
  readonly store: Store;
}

const requestHandlers = Symbol('RequestHandlers');

@Module({})
export class IpamModule implements OnApplicationBootstrap, OnApplicationShutdown {
  private servings: readonly Serving[] = [];

  constructor(@Inject(requestHandlers) private readonly handlers: RequestHandlers) {}

  static of(parts: IpamParts): DynamicModule {
    const { config, messenger, logger, store } = parts;
    // Probes have their own addresses in every network.
    const excluded = [...config.ipamExcluded, cidr(probePrefix)];
    const pools = { pools: config.ipamPools, excluded };
    const catalog = new NetworkCatalog(store, pools, systemTime, () =>
      randomBytes(9).toString('hex'),
    );
    const addresses = new AddressRouter({
      store,
      messenger,
      actorService: () => messenger,
      networkIdOf: async (reference, context) => (await catalog.find(reference, context)).record.id,
      replica: config.replicaId,
      restMs: config.ipamRestMs,
      activationTtlMs: config.ipamActivationTtlMs,
      logger,
      time: systemTime,
    });
    const handlers: RequestHandlers = {
      messenger,
      catalog,
      addresses,
      usageReport: new UsageReport(store, catalog),
      auditCollector: new AuditCollector({ store, messenger, catalog, logger }),
    };
    return { module: IpamModule, providers: [{ provide: requestHandlers, useValue: handlers }] };
  }

  onApplicationBootstrap(): void {
    this.servings = serveIpam(this.handlers);
  }

  /** Stops after the last request was answered, while the store can still be reached. */
  async onApplicationShutdown(): Promise<void> {
    await stopServing(this.servings);
    await this.handlers.addresses.stop();
  }
}
