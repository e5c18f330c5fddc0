// Decides from the inspections of a container whether its start has succeeded. Pure.

import { hasSucceeded, type Container } from './container';

export interface Expectation {
  /** `ends`: it is a job. `runs`: it replaces one that ran. `either`: it may be a task. */
  readonly outcome: 'ends' | 'runs' | 'either';
  /** How long one without a health check must keep running. */
  readonly watchMs: number;
}

export type Verdict = 'ready' | 'pending' | { readonly failure: string };

/**
 * A first start may fail until another service is up, and its restart policy repeats it. Docker's
 * pauses between this many restarts add up to half a minute.
 */
const toleratedRestarts = 8;

export class Readiness {
  /** By container: its restarts when it was first seen, and since when its run has been seen. */
  readonly #seen = new Map<string, { restarts: number; startedAt: string; sinceMs: number }>();

  constructor(private readonly expectation: Expectation) {}

  judge(container: Container, nowMs: number): Verdict {
    const { outcome, watchMs } = this.expectation;
    const { id, state, health, restarts, startedAt, exitCode } = container;
    const seen = this.#seen.getOrInsert(id, { restarts, startedAt, sinceMs: nowMs });
    if (seen.startedAt !== startedAt) Object.assign(seen, { startedAt, sinceMs: nowMs });
    if (outcome !== 'runs' && hasSucceeded(container)) return 'ready';
    const hasCrashed = state === 'restarting' || restarts > seen.restarts;
    const tolerated = outcome === 'runs' ? 0 : toleratedRestarts;
    if (hasCrashed && restarts - seen.restarts >= tolerated) return { failure: 'keeps restarting' };
    if (state === 'restarting') return 'pending';
    if (state === 'exited') return { failure: `has ended with the code ${exitCode}` };
    if (state !== 'running') return { failure: `is ${state}` };
    if (outcome === 'ends' || health === 'starting') return 'pending';
    if (health === 'unhealthy') return { failure: 'is unhealthy' };
    return health === 'healthy' || nowMs - seen.sinceMs >= watchMs ? 'ready' : 'pending';
  }
}
