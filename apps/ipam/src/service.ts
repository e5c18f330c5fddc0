// Allocates subnets and addresses. One actor decides for each network, and requests are answered after the commit.

import { service, withStore } from '@skein/service-boot';
import { ipamConfigSchema } from './ipam.config';
import { IpamModule } from './ipam.module';

export const ipam = service({
  name: 'ipam',
  description: 'Subnets and addresses of networks.',
  configSchema: ipamConfigSchema,
  instanceId: (config) => config.replicaId,
  module: (_config, dependencies) => withStore(IpamModule, dependencies),
});
