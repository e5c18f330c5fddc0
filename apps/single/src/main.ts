// All services of Skein except NATS in one process, for `skein up --single`. Each is the same service as in its own process, with its own
// settings, Nest application and NATS connection. They communicate only over NATS.

import { parseConfiguration, runTogether } from '@skein/service-boot';
import { consensus } from '../../consensus/src/service';
import { gateway } from '../../gateway/src/service';
import { hostAgent } from '../../host-agent/src/service';
import { ipam } from '../../ipam/src/service';
import { registry } from '../../registry/src/service';
import { serviceNames, singleConfigSchema } from './single.config';

const services = { consensus, ipam, registry, gateway, 'host-agent': hostAgent };

void runTogether('single', (environment) => {
  const { parts: settings } = parseConfiguration(singleConfigSchema, environment);
  return serviceNames.map((name) => services[name].configure(settings[name]));
});
