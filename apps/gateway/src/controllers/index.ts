// All routes, in the order of the API documentation.

import type { Route } from '../http/route';
import { addressRoutes } from './addresses.controller';
import { clusterRoutes } from './cluster.controller';
import { endpointRoutes } from './endpoints.controller';
import { historyRoutes } from './history.controller';
import { hostRoutes } from './hosts.controller';
import { joinTokenRoutes } from './join-tokens.controller';
import { kvRoutes } from './kv.controller';
import { leaseRoutes } from './leases.controller';
import { networkRoutes } from './networks.controller';
import { reachabilityRoutes } from './reachability.controller';
import { replicaRoutes } from './replicas.controller';
import { serviceRoutes } from './services.controller';
import { tokenRoutes } from './tokens.controller';

export const routes: readonly Route[] = [
  ...networkRoutes,
  ...addressRoutes,
  ...endpointRoutes,
  ...serviceRoutes,
  ...hostRoutes,
  ...reachabilityRoutes,
  ...joinTokenRoutes,
  ...tokenRoutes,
  ...historyRoutes,
  ...clusterRoutes,
  ...replicaRoutes,
  ...kvRoutes,
  ...leaseRoutes,
];
