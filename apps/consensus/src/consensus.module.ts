// Composition root of one replica: opens its log, core and store, and starts it when everything is connected.

import {
  Inject,
  Module,
  type DynamicModule,
  type OnApplicationBootstrap,
  type OnModuleDestroy,
} from '@nestjs/common';
import { stopServing, type Serving } from '@skein/messaging';
import type { ServiceParts } from '@skein/service-boot';
import { Backups } from './backups';
import type { ConsensusConfiguration } from './consensus.config';
import { EtcdEndpoint } from './etcd-endpoint';
import { Leadership } from './leadership';
import { measureReplica } from './replica-metrics';
import { statusOf } from './replica-status';
import { Recovery } from './recovery';
import { RaftReplica } from './raft-replica';
import { serveReplica, type ReplicaParts } from './requests';

const replicaParts = Symbol('ReplicaParts');

@Module({})
export class ConsensusModule implements OnApplicationBootstrap, OnModuleDestroy {
  private servings: readonly Serving[] = [];

  constructor(@Inject(replicaParts) private readonly parts: ReplicaParts) {}

  static async of(
    config: ConsensusConfiguration,
    { messenger, logger, meter }: ServiceParts,
  ): Promise<DynamicModule> {
    // Every replica is listed under this service, although only the leader serves it.
    messenger.listService('store');
    const replica = await RaftReplica.open({
      config,
      messenger,
      logger,
      onFailure: (error) => {
        logger.fatal({ err: error }, 'the replica failed');
        process.exit(1);
      },
      listener: (opened) => new Leadership({ replica: opened, config, messenger, logger }),
    });
    measureReplica(meter, () => statusOf(replica, config));
    const parts: ReplicaParts = {
      messenger,
      replica,
      config,
      backups: new Backups(replica, config),
      recovery: new Recovery(replica, config, logger),
      etcd: new EtcdEndpoint({ replica, config, messenger, logger }),
    };
    return {
      module: ConsensusModule,
      providers: [{ provide: replicaParts, useValue: parts }],
    };
  }

  async onApplicationBootstrap(): Promise<void> {
    this.servings = serveReplica(this.parts);
    this.parts.replica.start();
    await this.parts.etcd.start();
  }

  /** Transfers leadership before anything else stops. */
  async onModuleDestroy(): Promise<void> {
    this.parts.etcd.stop();
    await this.parts.replica.stop();
    await stopServing(this.servings);
  }
}
