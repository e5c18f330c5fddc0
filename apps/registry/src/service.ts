// Hosts, networks and endpoints. Sends each agent its share of the committed state and records the history.

import { service, withStore } from '@skein/service-boot';
import { registryConfigSchema } from './registry.config';
import { RegistryModule } from './registry.module';

export const registry = service({
  name: 'registry',
  description: 'Hosts, networks and endpoints, and their history.',
  configSchema: registryConfigSchema,
  instanceId: (config) => config.replicaId,
  module: (_config, dependencies) => withStore(RegistryModule, dependencies),
});
