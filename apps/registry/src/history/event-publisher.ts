// Publishes committed changes as events. Only the active replica publishes. When a replica becomes active, it publishes recent events
// again, since the previous one may not have sent them. Each event contains its revision, so subscribers can recognize repetitions.

import type { RevisionEvents } from '@skein/contracts';
import type { Messenger } from '@skein/messaging';
import type { Time } from '@skein/basics';
import { factsOf, type Fact } from './facts';

/** Age of the events that a new active replica publishes again. */
export const recentMs = 5_000;
export const maxRecent = 1_024;

interface Recent {
  readonly seenAt: number;
  readonly fact: Fact;
}

export class EventPublisher {
  #recent: Recent[] = [];
  #isActive = false;

  constructor(
    private readonly messenger: Pick<Messenger, 'publishEvent'>,
    private readonly time: Time,
  ) {}

  take(revisions: readonly RevisionEvents[]): void {
    const seenAt = this.time.monotonicMs();
    for (const fact of revisions.flatMap(factsOf)) {
      this.#recent.push({ seenAt, fact });
      if (this.#isActive) this.#publish(fact);
    }
    // Halves the list, so that this is rarely needed.
    if (this.#recent.length > maxRecent) this.#recent = this.#recent.slice(-maxRecent / 2);
  }

  start(): void {
    if (this.#isActive) return;
    this.#isActive = true;
    const now = this.time.monotonicMs();
    for (const { seenAt, fact } of this.#recent) {
      if (now - seenAt < recentMs) this.#publish(fact);
    }
  }

  stop(): void {
    this.#isActive = false;
  }

  #publish({ event, body }: Fact): void {
    this.messenger.publishEvent(event, body);
  }
}
