// The HTTP API of the cluster: translates REST requests to messages for the services, which make all decisions.

import { openPrometheusMeter } from '@skein/telemetry';
import { openStore, service } from '@skein/service-boot';
import { gatewayConfigSchema } from './gateway.config';
import { GatewayModule } from './gateway.module';
import { startHttp } from './start-http';

const meter = openPrometheusMeter('gateway');

export const gateway = service({
  name: 'gateway',
  description: 'HTTP API: REST, event stream, metrics.',
  configSchema: gatewayConfigSchema,
  instanceId: (config) => config.replicaId,
  meter: () => meter,
  module: async (config, dependencies) =>
    GatewayModule.of(config, {
      ...dependencies,
      ...(await openStore(dependencies)),
      meter: await meter,
    }),
  start: (module, logger, config) => startHttp(module, config, logger),
});
