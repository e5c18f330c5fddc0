// Follows the peers without a handshake. If two peers begin theirs at the same moment, both fail, and WireGuard tries again only after five
// seconds. A peer that is removed and added again tries at once, so the host with the lower id does that.

import type { Time } from '@skein/basics';
import type { TunnelPlan } from '@skein/dataplane';

interface Awaited {
  readonly keys: string;
  readonly since: number;
  /** The times after `since` that are left. */
  readonly restarts: number[];
}

/** After the peer was added. Longer than a round trip between continents. */
const restartAfterMs = [500, 1_500];
/**
 * Between sites the other host restarts too. It may be the only one whose packets arrive, and when
 * both have turned to public addresses, each must open its own hole.
 */
const punchAfterMs = [900, 2_000];
/** Long enough for WireGuard's own second attempt. */
const failedAfterMs = 7_000;

export class FirstHandshakes {
  /** By host id. */
  #awaited = new Map<string, Awaited>();
  /** They are left out of the plan until the kernel has removed them. */
  readonly #restarting = new Set<string>();

  constructor(
    private readonly self: string,
    private readonly time: Pick<Time, 'monotonicMs'>,
  ) {}

  /** `plan`: the one that the kernel has. */
  follow(plan: TunnelPlan | undefined, reached: ReadonlySet<string>): void {
    const before = this.#awaited;
    this.#awaited = new Map([...before].filter(([host]) => this.#restarting.has(host)));
    for (const { host, keys: all, isIndirect } of plan?.peers ?? []) {
      if (reached.has(host)) continue;
      const [keys, known] = [all.map(({ publicKey }) => publicKey).join(), before.get(host)];
      const restarts = this.self < host ? restartAfterMs : isIndirect ? punchAfterMs : [];
      const fresh = { keys, since: this.time.monotonicMs(), restarts: [...restarts] };
      this.#awaited.set(host, known?.keys === keys ? known : fresh);
    }
  }

  /** Whether a handshake is no longer expected soon. */
  hasFailed(host: string): boolean {
    const since = this.#awaited.get(host)?.since ?? Infinity;
    return this.time.monotonicMs() - since >= failedAfterMs;
  }

  restartOverdue(): void {
    for (const [host, awaited] of this.#awaited) {
      const dueAt = awaited.since + (awaited.restarts[0] ?? Infinity);
      if (this.time.monotonicMs() < dueAt) continue;
      awaited.restarts.shift();
      this.#restarting.add(host);
    }
  }

  withoutRestarting(plan: TunnelPlan | undefined): TunnelPlan | undefined {
    if (plan === undefined || this.#restarting.size === 0) return plan;
    return { ...plan, peers: plan.peers.filter(({ host }) => !this.#restarting.has(host)) };
  }

  /** Returns whether the kernel's plan lacks peers that must be added again now. */
  endRestarts(plan: TunnelPlan | undefined): boolean {
    const present = new Set(this.#restarting.size === 0 ? [] : plan?.peers.map(({ host }) => host));
    const removed = [...this.#restarting].filter((host) => !present.has(host));
    for (const host of removed) this.#restarting.delete(host);
    return removed.length > 0;
  }
}
