// Remembers since when all running backends of a service are unready. The time only leads to a
// warning, so it is kept in memory, and starts again with another registry.

import type { Time } from '@skein/basics';
import { isUnready } from '@skein/share';
import type { KnownService } from '../state/entries';

export class UnreadyServices {
  /** By the service's id, on the monotonic clock. */
  #sinceMs = new Map<string, number>();

  constructor(private readonly time: Pick<Time, 'monotonicMs'>) {}

  /** Takes all services of the cluster. */
  note(services: readonly KnownService[]): void {
    const nowMs = this.time.monotonicMs();
    const unready = services.filter(hasOnlyUnready);
    this.#sinceMs = new Map(unready.map(({ id }) => [id, this.#sinceMs.get(id) ?? nowMs]));
  }

  /** Undefined if the service has a backend that serves, or none that runs. */
  durationMsOf(service: KnownService): number | undefined {
    const sinceMs = this.#sinceMs.get(service.id);
    if (sinceMs === undefined || !hasOnlyUnready(service)) return undefined;
    return Math.round(this.time.monotonicMs() - sinceMs);
  }
}

function hasOnlyUnready(service: KnownService): boolean {
  // Most services are ruled out here, before their labels are read.
  const [member] = service.members.values();
  const { shared } = service;
  const oneServes = shared
    ? shared.backends.some(({ state }) => state === 'serving')
    : member?.unready === undefined;
  if (oneServes) return false;
  const { backends } = service.describe();
  return backends.every(({ reason }) => reason !== undefined) && backends.some(isUnready);
}
