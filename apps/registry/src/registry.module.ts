// The module of one replica of the registry.

import { Inject, Module } from '@nestjs/common';
import { systemTime } from '@skein/machine';
import { Messenger, type Logger } from '@skein/messaging';
import { CONFIG, LOGGER, METER, STORE } from '@skein/service-boot';
import type { Store } from '@skein/store-client';
import type { Meter } from '@skein/telemetry';
import { RegistryAlertsController } from './controllers/alerts.controller';
import { RegistryDevicesController } from './controllers/devices.controller';
import { DiagnosticsController } from './controllers/diagnostics.controller';
import { RegistryEndpointsController } from './controllers/endpoints.controller';
import { RegistryHostsController } from './controllers/hosts.controller';
import { RegistryManagersController } from './controllers/managers.controller';
import { QueriesController } from './controllers/queries.controller';
import { CurrentDomain } from './current-domain';
import { RegistryService } from './registry-service';
import type { RegistryConfig } from './registry.config';
import { ReplicaState } from './replica-state';
import { measureView } from './view-metrics';

@Module({
  controllers: [
    QueriesController,
    RegistryEndpointsController,
    RegistryDevicesController,
    RegistryHostsController,
    RegistryManagersController,
    RegistryAlertsController,
    DiagnosticsController,
  ],
  providers: [
    RegistryService,
    CurrentDomain,
    {
      provide: ReplicaState,
      inject: [CONFIG, STORE, LOGGER, Messenger],
      useFactory: (config: RegistryConfig, store: Store, logger: Logger, messenger: Messenger) => {
        const { dataDir, historyMaxAgeMs: maxAgeMs, historyMaxBytes: maxBytes } = config;
        const dependencies = { store, messenger, time: systemTime, logger };
        return ReplicaState.open({
          ...dependencies,
          dataDir,
          historyLimits: { maxAgeMs, maxBytes },
        });
      },
    },
  ],
})
export class RegistryModule {
  constructor(
    @Inject(METER) meter: Meter,
    @Inject(ReplicaState) { view, history }: ReplicaState,
    @Inject(RegistryService) service: RegistryService,
    @Inject(CurrentDomain) current: CurrentDomain,
  ) {
    measureView(meter, { view, history, isServing: () => service.isServing });
    meter.gauge('problems', () =>
      (service.isServing ? current.problems.causes : []).map(({ code, severity, subject }) => [
        { code, severity, subject },
        1,
      ]),
    );
  }
}
