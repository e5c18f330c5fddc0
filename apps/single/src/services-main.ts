// skein@services: like skein@manager, but without consensus. A large request would delay its heartbeats, and cause an election (ADR 35).

import { runTogether } from '@skein/service-boot';
import { gateway } from '../../gateway/src/service';
import { ipam } from '../../ipam/src/service';
import { registry } from '../../registry/src/service';
import { unitSettings } from './unit-settings';

void runTogether('services', (shared) =>
  Object.entries({ ipam, registry, gateway }).map(([name, service]) =>
    service.configure(unitSettings(name, shared)),
  ),
);
