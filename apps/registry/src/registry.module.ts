// Composition root of a replica: its view, its history, and the parts that make it active.

import { randomBytes } from 'node:crypto';
import {
  Inject,
  Module,
  type DynamicModule,
  type OnApplicationBootstrap,
  type OnApplicationShutdown,
} from '@nestjs/common';
import type { Messenger } from '@skein/messaging';
import { agentPrograms, networkCommands, ActiveReplica, type IdGenerator } from '@skein/registry';
import { silentMeter, type Meter } from '@skein/telemetry';
import type { ServiceLogger } from '@skein/service-boot';
import type { Store } from '@skein/store-client';
import { systemTime } from '@skein/machine';
import { startReading } from './read-only-service';
import { startService } from './registry-service';
import { hostSignerOf } from './joining/host-signer';
import type { RegistryConfig } from './registry.config';
import { measureView } from './view-metrics';
import { ReplicaState } from './replica-state';

export interface RegistryParts {
  readonly config: RegistryConfig;
  readonly messenger: Messenger;
  readonly logger: ServiceLogger;
  readonly meter?: Meter;
  readonly store: Store;
}

@Module({})
export class RegistryModule implements OnApplicationBootstrap, OnApplicationShutdown {
  constructor(
    @Inject(ReplicaState) private readonly replica: ReplicaState,
    @Inject(ActiveReplica) private readonly activeReplica: ActiveReplica,
  ) {}

  static async of(parts: RegistryParts): Promise<DynamicModule> {
    const { config, messenger, logger, store } = parts;
    const time = systemTime;
    const { dataDir, replicaId, activationTtlMs: ttlMs } = config;
    const historyLimits = { maxAgeMs: config.historyMaxAgeMs, maxBytes: config.historyMaxBytes };
    const replica = await ReplicaState.open({
      store,
      messenger,
      time,
      logger,
      dataDir,
      historyLimits,
    });
    const service = {
      config,
      messenger,
      logger,
      store,
      replica,
      send: networkCommands(messenger, time),
      program: agentPrograms(messenger, time),
      time,
      ids: systemIds,
      signer: hostSignerOf(config, time),
    };
    let isServing = false;
    measureView(parts.meter ?? silentMeter, {
      view: replica.view,
      history: replica.history,
      isServing: () => isServing,
    });
    const activeReplica = new ActiveReplica({
      store,
      time,
      replicaId,
      ttlMs,
      logger,
      reached: (...given) => replica.view.reached(...given),
      startReading: () => startReading(service),
      startService: async (fence, isActive, onReplaced) => {
        const { close } = startService({ ...service, onReplaced }, fence, isActive);
        isServing = true;
        return {
          close: () => {
            isServing = false;
            return close();
          },
        };
      },
    });
    return {
      module: RegistryModule,
      providers: [
        { provide: ReplicaState, useValue: replica },
        { provide: ActiveReplica, useValue: activeReplica },
      ],
    };
  }

  /** The process is ready at once. The replica can become active when the store answers. */
  onApplicationBootstrap(): void {
    void this.replica.start().then(() => this.activeReplica.start());
  }

  async onApplicationShutdown(): Promise<void> {
    await this.activeReplica.stop();
    await this.replica.close();
  }
}

const idLength = 20;
const idCharacters = '0123456789abcdefghijklmnopqrstuvwxyz';
/** Larger bytes are skipped, because they would make some characters more likely than others. */
const unevenFrom = 256 - (256 % idCharacters.length);
const systemIds: IdGenerator = {
  id: () => {
    let id = '';
    while (id.length < idLength) {
      for (const byte of randomBytes(idLength)) {
        if (byte < unevenFrom && id.length < idLength) id += idCharacters[byte % 36];
      }
    }
    return id;
  },
};
