// The limits that keep one rootless user from filling a network, or from holding up the agent.

import { elapsed, type Time } from '@skein/basics';
import { SkeinError } from '@skein/contracts';
import { cidr } from '@skein/ip';
import type { Admission } from '@skein/share';
import type { AnswerLimits } from '../podman/podman-api';

/**
 * The most bytes of an answer of the user's Podman. A container takes 2 KB, and its inspection 15.
 */
const maxBytes = { list: 2 ** 21, inspection: 2 ** 17 };
/** The most containers in the list of the user's Podman. */
export const maxListed = 500;
/** On average. An alias that two containers share may get an address too. */
export const aliasesPerContainer = 4;
/** With the addresses of its service and aliases, a container takes four at most. So half stay. */
const shareOfSubnet = 1 / 8;
/** Enough to start and describe all containers at a boot. */
const requestsAtOnce = 400;
const requestsPerSecond = 2;
/** The agent reads as much as the longest list in a second. It may get this far ahead of that. */
const readAheadMs = 10_000;
/** Handling a short answer or an event takes as long as reading this much. */
const leastBytes = 8_192;

/** Returns how many containers the user may have in the network on this host. */
export function containerLimit(
  { limit }: Admission,
  { subnets }: { readonly subnets: readonly { readonly cidr: string }[] },
): number {
  const ipv4 = subnets.filter((subnet) => !subnet.cidr.includes(':'));
  const size = ipv4.reduce((sum, subnet) => sum + 2 ** (32 - cidr(subnet.cidr).prefixLength), 0);
  return size === 0 ? limit : Math.min(limit, Math.ceil(size * shareOfSubnet));
}

/** Limits the requests that make the cluster write. */
export class RequestBudget {
  #left = requestsAtOnce;
  #lastMs: number;

  constructor(private readonly time: Pick<Time, 'monotonicMs' | 'after'>) {
    this.#lastMs = time.monotonicMs();
  }

  #isSpent(): boolean {
    const nowMs = this.time.monotonicMs();
    const earned = ((nowMs - this.#lastMs) / 1_000) * requestsPerSecond;
    this.#left = Math.min(requestsAtOnce, this.#left + earned);
    this.#lastMs = nowMs;
    return this.#left < 1;
  }

  /** Counts a request, once there is room for it. */
  async wait(): Promise<void> {
    while (this.#isSpent()) await elapsed(this.time, 1_000 / requestsPerSecond);
    this.#left -= 1;
  }

  /** Counts a request, or refuses it. */
  demand(): void {
    if (this.#isSpent()) {
      const message = `Your containers change too often: the limit is ${requestsPerSecond} changes a second. Try again in a moment`;
      throw new SkeinError('limit_reached', message);
    }
    this.#left -= 1;
  }
}

/** Limits how fast the agent reads the answers and events of the user's Podman. */
export class ReadBudget implements AnswerLimits {
  readonly maxBytes = maxBytes;
  /** When the agent may have read all that it has read so far. */
  #readAtMs = -Infinity;

  constructor(private readonly time: Pick<Time, 'monotonicMs' | 'after'>) {}

  async pace(bytes: number): Promise<void> {
    const nowMs = this.time.monotonicMs();
    const costMs = (Math.max(bytes, leastBytes) / maxBytes.list) * 1_000;
    this.#readAtMs = Math.max(this.#readAtMs, nowMs - readAheadMs) + costMs;
    if (this.#readAtMs > nowMs) await elapsed(this.time, this.#readAtMs - nowMs);
  }
}
