// The module of one replica. It starts the replica when everything is connected.

import { Inject, Module, type OnApplicationBootstrap, type OnModuleDestroy } from '@nestjs/common';
import { Messenger } from '@skein/messaging';
import { CONFIG, LOGGER, METER, ServiceTransport, type ServiceLogger } from '@skein/service-boot';
import { StoreServer } from '@skein/store-server';
import type { Meter } from '@skein/telemetry';
import { Backups } from './backups';
import type { ConsensusConfiguration } from './consensus.config';
import { EtcdEndpoint } from './etcd-endpoint';
import { Leadership } from './leadership';
import { RaftReplica } from './raft-replica';
import { Recovery } from './recovery';
import { measureReplica } from './replica-metrics';
import { statusOf } from './replica-status';
import { ReplicaController } from './replica.controller';
import { StoreController } from './store.controller';

const encoder = new TextEncoder();

@Module({
  controllers: [StoreController, ReplicaController],
  providers: [
    Backups,
    EtcdEndpoint,
    Leadership,
    Recovery,
    {
      provide: RaftReplica,
      inject: [CONFIG, Messenger, LOGGER],
      useFactory: (config: ConsensusConfiguration, messenger: Messenger, logger: ServiceLogger) => {
        const onFailure = (error: Error): never => {
          logger.fatal({ err: error }, 'the replica failed');
          process.exit(1);
        };
        return RaftReplica.open({ config, messenger, logger, onFailure });
      },
    },
    {
      provide: StoreServer,
      inject: [RaftReplica, Messenger, ServiceTransport],
      useFactory: (replica: RaftReplica, messenger: Messenger, transport: ServiceTransport) =>
        new StoreServer({
          core: () => replica.core,
          monotonicMs: () => performance.now(),
          soon: (run) => void setImmediate(run),
          serve: () => transport.begin('leader'),
          publish: ({ deliver, message }) =>
            messenger.publishBytes(deliver, encoder.encode(JSON.stringify(message))),
        }),
    },
  ],
})
export class ConsensusModule implements OnApplicationBootstrap, OnModuleDestroy {
  constructor(
    @Inject(CONFIG) config: ConsensusConfiguration,
    @Inject(METER) meter: Meter,
    @Inject(RaftReplica) private readonly replica: RaftReplica,
    @Inject(Leadership) private readonly leadership: Leadership,
    @Inject(EtcdEndpoint) private readonly etcd: EtcdEndpoint,
  ) {
    measureReplica(meter, () => statusOf(replica, config));
  }

  async onApplicationBootstrap(): Promise<void> {
    this.replica.start(this.leadership);
    await this.etcd.start();
  }

  /** A leader answers clients until it has transferred leadership. */
  async onModuleDestroy(): Promise<void> {
    this.etcd.stop();
    await this.replica.stop();
  }
}
