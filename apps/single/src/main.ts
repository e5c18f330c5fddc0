// All services of Skein except NATS in one process, for small machines. Each is the same service as in its own process, with its own
// settings, Nest application and NATS connection. They communicate only over NATS.

import { commonSchema, createLogger, parseConfiguration, runProcess } from '@skein/service-boot';
import { consensus } from '../../consensus/src/service';
import { gateway } from '../../gateway/src/service';
import { hostAgent } from '../../host-agent/src/service';
import { ipam } from '../../ipam/src/service';
import { registry } from '../../registry/src/service';
import { partNames, singleConfigSchema } from './single.config';

const services = { consensus, ipam, registry, gateway, 'host-agent': hostAgent };

void runProcess((environment) => {
  const { parts: settings } = parseConfiguration(singleConfigSchema, environment);
  const common = parseConfiguration(commonSchema, environment);
  const parts = partNames.map((name) => services[name].configure(settings[name]));
  return {
    logger: createLogger('single', common.logLevel),
    common,
    start: async () => {
      await Promise.all(parts.map((part) => part.start()));
    },
    stop: async () => {
      for (const part of parts.toReversed()) await part.stop();
    },
  };
});
