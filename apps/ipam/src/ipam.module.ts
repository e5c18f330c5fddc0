// The module of ipam.

import { randomBytes } from 'node:crypto';
import { Inject, Module, type OnApplicationShutdown } from '@nestjs/common';
import { AddressRouter, NetworkCatalog } from '@skein/address-service';
import { cidr } from '@skein/ip';
import { systemTime } from '@skein/machine';
import { Messenger, type Logger } from '@skein/messaging';
import { CONFIG, LOGGER, ServiceTransport, STORE } from '@skein/service-boot';
import type { Store } from '@skein/store-client';
import { probePrefix } from '@skein/dataplane';
import { IpamAddressesController } from './addresses.controller';
import { AuditCollector } from './audit-collector';
import { poolsOf, type IpamConfig } from './ipam.config';
import { IpamNetworksController } from './networks.controller';
import { UsageReport } from './usage-report';

@Module({
  controllers: [IpamNetworksController, IpamAddressesController],
  providers: [
    UsageReport,
    AuditCollector,
    {
      provide: NetworkCatalog,
      inject: [CONFIG, STORE],
      useFactory: (config: IpamConfig, store: Store) => {
        // Probes have their own addresses in every network.
        const excluded = [...config.ipamExcluded, cidr(probePrefix)];
        const pools = { pools: poolsOf(config), excluded };
        return new NetworkCatalog(store, pools, systemTime, () => randomBytes(9).toString('hex'));
      },
    },
    {
      provide: AddressRouter,
      inject: [CONFIG, STORE, LOGGER, Messenger, ServiceTransport, NetworkCatalog],
      useFactory: (
        config: IpamConfig,
        store: Store,
        logger: Logger,
        messenger: Messenger,
        transport: ServiceTransport,
        catalog: NetworkCatalog,
      ) =>
        new AddressRouter({
          store,
          messenger,
          serveActor: (networkId) => transport.begin('actor', networkId),
          networkIdOf: async (name, context) => (await catalog.find(name, context)).record.id,
          replica: config.replicaId,
          restMs: config.ipamRestMs,
          activationTtlMs: config.ipamActivationTtlMs,
          logger,
          time: systemTime,
        }),
    },
  ],
})
export class IpamModule implements OnApplicationShutdown {
  constructor(@Inject(AddressRouter) private readonly router: AddressRouter) {}

  /** Runs after the last request was answered, while the store can still be reached. */
  onApplicationShutdown(): Promise<void> {
    return this.router.stop();
  }
}
