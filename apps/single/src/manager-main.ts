// The services of a manager in one process: `skein@manager` of the combined layout. Each keeps its own settings, credentials, data folder,
// Nest application and NATS connection. The unit has put copies of their files into the working folder.

import { runTogether } from '@skein/service-boot';
import { consensus } from '../../consensus/src/service';
import { gateway } from '../../gateway/src/service';
import { ipam } from '../../ipam/src/service';
import { registry } from '../../registry/src/service';
import { managerParts } from './manager-parts';

const services = { consensus, ipam, registry, gateway };

void runTogether('manager', (environment) =>
  managerParts(environment, process.cwd()).map(({ name, settings }) =>
    services[name].configure(settings),
  ),
);
