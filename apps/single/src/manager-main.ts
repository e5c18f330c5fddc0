// skein@manager: all services of a cluster's only manager in one process. Each keeps its own settings, credentials, data folder, Nest
// application and NATS connection.

import { runTogether } from '@skein/service-boot';
import { consensus } from '../../consensus/src/service';
import { gateway } from '../../gateway/src/service';
import { ipam } from '../../ipam/src/service';
import { registry } from '../../registry/src/service';
import { unitSettings } from './unit-settings';

void runTogether('manager', (shared) =>
  Object.entries({ consensus, ipam, registry, gateway }).map(([name, service]) =>
    service.configure(unitSettings(name, shared)),
  ),
);
