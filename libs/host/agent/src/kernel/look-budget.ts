// Limits the share of time that checks for drift take. Only checks that stay slow cause a pause: a few slow ones mean
// that the machine was busy, and must not delay the next repair.

import type { Share } from '@skein/contracts';

/** Over a long time, reading uses at most this part of it. */
const readingShare = 1 / 50;
/** Reading time beyond that share which causes no pause: several checks on a busy machine. */
const reserveMs = 800;
/** The longest pause on a host with few endpoints. */
const longestPauseMs = 4_000;
/** Extends the longest pause for each endpoint: reading the entries of 50,000 takes a second or two. */
const longerPerEndpointMs = 0.2;

export interface TimedLook {
  readonly startMs: number;
  readonly endMs: number;
  readonly share: Pick<Share, 'endpoints' | 'services'>;
}

/** Each address of a service, and each of its backends, has about as many kernel objects as an endpoint. */
function sizeOf({ endpoints, services = [] }: TimedLook['share']): number {
  return services.reduce(
    (sum, { addresses, backends }) => sum + addresses.length + backends.length,
    endpoints.length,
  );
}

export class LookBudget {
  #leftMs = reserveMs;
  #lastEndMs = -Infinity;

  /** Counts a check, and returns how long the next one must wait. */
  spend({ startMs, endMs, share }: TimedLook): number {
    const savedMs = Math.min(reserveMs, this.#leftMs + (startMs - this.#lastEndMs) * readingShare);
    const longestMs = longestPauseMs + sizeOf(share) * longerPerEndpointMs;
    this.#leftMs = Math.max(savedMs - (endMs - startMs), -longestMs * readingShare);
    this.#lastEndMs = endMs;
    return Math.max(0, -this.#leftMs / readingShare);
  }
}
