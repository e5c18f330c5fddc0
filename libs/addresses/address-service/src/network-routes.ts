// Decides which routes a network has after a change. A prefix has one route, which leads either
// through an endpoint or through egress hosts.

import { SkeinError, type NetworkChange, type NetworkRecord } from '@skein/contracts';
import { demandRoutable, routePrefixOf, routingLimits } from '@skein/share';

type Routes = Pick<NetworkRecord, 'routes' | 'egressRoutes'>;

export function changedRoutes(network: NetworkRecord, change: NetworkChange): Routes {
  const changed = <Route>(field: keyof Routes, given: Record<string, Route | null> = {}) => {
    const entries = Object.entries(given).map(([text, to]) => [routePrefixOf(text), to] as const);
    for (const [prefix, route] of entries)
      if (route !== null) demandRoutable(network, prefix, field === 'egressRoutes');
    return merged((network[field] ?? {}) as Record<string, Route>, Object.fromEntries(entries));
  };
  const routes = changed('routes', change.routes);
  const egressRoutes = changed('egressRoutes', change.egressRoutes);
  const twice = Object.keys(routes).find((prefix) => prefix in egressRoutes);
  if (twice !== undefined) {
    const message = `Network ${network.name} cannot route ${twice} through both an endpoint and egress hosts: delete the route that it has`;
    throw new SkeinError('invalid_request', message, { field: 'routes' });
  }
  const wanted = Object.keys({ ...routes, ...egressRoutes }).length;
  const limit = routingLimits.routesOfNetwork;
  if (wanted > limit) {
    const message = `Network ${network.name} would have ${wanted} routes: the limit is ${limit}`;
    throw new SkeinError('limit_reached', message, { field: 'routes', facts: { limit, wanted } });
  }
  return {
    ...(Object.keys(routes).length > 0 && { routes }),
    ...(Object.keys(egressRoutes).length > 0 && { egressRoutes }),
  };
}

/** Invariant (P13): without these options, Docker lets containers out through its own bridge. */
export function demandFitForEgress(network: NetworkRecord): void {
  const { name, internal, egressRoutes = {} } = network;
  for (const prefix of Object.keys(egressRoutes)) {
    const refuse = (reason: string): never => {
      const message = `The route to ${prefix} through egress hosts needs ${reason}`;
      throw new SkeinError('invalid_request', message, { field: 'egressRoutes' });
    };
    if (internal) refuse(`outbound traffic, but network ${name} is internal`);
    for (const option of ['outbound', 'confined'] as const)
      if (network[option] !== true)
        refuse(`the option --${option} of network ${name}, which would be off`);
  }
}

/** Null deletes a value. */
export function merged<Value>(
  before: Record<string, Value>,
  change: Record<string, Value | null> = {},
): Record<string, Value> {
  const entries = Object.entries({ ...before, ...change });
  return Object.fromEntries(entries.filter((entry): entry is [string, Value] => entry[1] !== null));
}
