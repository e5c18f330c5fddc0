// Remembers since when a service is in a state that is a problem if it lasts. The times only lead
// to warnings, so they are kept in memory, and start again with another registry.

import type { Time } from '@skein/basics';
import type { ServiceView } from '@skein/contracts';
import { isUnready } from '@skein/share';
import type { KnownService } from '../state/entries';

type Durations = Pick<ServiceView, 'unreadyForMs' | 'aloneForMs'>;

interface WatchedState {
  readonly field: keyof Durations;
  readonly applies: (service: KnownService) => boolean;
  /** By the service's id, on the monotonic clock. */
  sinceMs: ReadonlyMap<string, number>;
}

export class ServiceDurations {
  readonly #states: readonly WatchedState[] = [
    { field: 'unreadyForMs', applies: hasOnlyUnready, sinceMs: new Map() },
    { field: 'aloneForMs', applies: isAloneBehindAddress, sinceMs: new Map() },
  ];

  constructor(private readonly time: Pick<Time, 'monotonicMs'>) {}

  /** Takes all services of the cluster. */
  note(services: readonly KnownService[]): void {
    const nowMs = this.time.monotonicMs();
    for (const state of this.#states) {
      const ids = services.filter(state.applies).map(({ id }) => id);
      state.sinceMs = new Map(ids.map((id) => [id, state.sinceMs.get(id) ?? nowMs]));
    }
  }

  /** Returns a duration for each state that the service is in. */
  durationsOf(service: KnownService): Durations {
    const nowMs = this.time.monotonicMs();
    const durations: Durations = {};
    for (const { field, applies, sinceMs } of this.#states) {
      const durationMs = Math.round(nowMs - (sinceMs.get(service.id) ?? nowMs));
      if (durationMs > 0 && applies(service)) durations[field] = durationMs;
    }
    return durations;
  }
}

function hasOnlyUnready(service: KnownService): boolean {
  // Most services are ruled out here, before their labels are read.
  const [member] = service.members.values();
  const { shared } = service;
  const oneIsReady = shared
    ? shared.backends.some(
        ({ state, endpointId }) => state === 'serving' && !shared.unready?.[endpointId],
      )
    : member?.unready === undefined;
  if (oneIsReady) return false;
  const { backends } = service.describe();
  return backends.every(({ reason }) => reason !== undefined) && backends.some(isUnready);
}

function isAloneBehindAddress({ shared }: KnownService): boolean {
  if (shared?.isAutomatic !== true || shared.addresses.length === 0) return false;
  return shared.backends.filter(({ state }) => state !== 'gone').length === 1;
}
