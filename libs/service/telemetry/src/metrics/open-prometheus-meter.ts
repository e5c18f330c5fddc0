// Loads the Prometheus client only if metrics are exposed.

import type { ServiceName } from './catalog';
import type { PrometheusMeter } from './prometheus-meter';

export async function openPrometheusMeter(service: ServiceName): Promise<PrometheusMeter> {
  const { PrometheusMeter: Meter } = await import('./prometheus-meter');
  return new Meter(service);
}
