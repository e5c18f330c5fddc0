// Keeps the balancer away from hosts that this host cannot reach. Pure.

import type { OverlayService } from '@skein/dataplane';

/** The service with the backends of lost hosts as gone. If no other serves, only of those that are also down: the others may only seem lost. */
export function withoutHosts<Service extends OverlayService>(
  service: Service,
  lost: ReadonlySet<string>,
  down: ReadonlySet<string>,
): Service {
  const { backends } = service;
  if (lost.size === 0 || !backends.some(({ host }) => lost.has(host))) return service;
  const otherServes = backends.some(({ host, state }) => state === 'serving' && !lost.has(host));
  const isGone = (host: string): boolean => lost.has(host) && (otherServes || down.has(host));
  return {
    ...service,
    backends: backends.map((each) => (isGone(each.host) ? { ...each, state: 'gone' } : each)),
  };
}
