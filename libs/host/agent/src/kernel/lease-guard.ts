// Keeps the kernel's guards of fenced networks open while the host's lease is valid, for this host's endpoints in the
// latest share. It never closes a guard: the kernel does that when the time is over, even if the agent is dead.

import type { Time } from '@skein/basics';
import { guardRenewal, type GuardedNetwork } from '@skein/dataplane';
import type { Moment } from './lease';
import type { Needs } from '../needs';

export interface LeaseGuardOptions extends Needs<'kernel' | 'logger'> {
  /** The fenced networks of the latest share. */
  readonly guarded: () => readonly GuardedNetwork[];
  readonly time: Pick<Time, 'monotonicMs'>;
}

/** A renewal is a transaction for each network, so it is not made if it would extend the time by less than this. */
const leastGainMs = 400;

interface Written {
  readonly endMonotonicMs: number;
  readonly ports: string;
}

export class LeaseGuard {
  /** Until when the registry certainly treats this host as alive. Null if no lease was granted. */
  #end: Moment | null = null;
  readonly #written = new Map<string, Written>();
  #writing: Promise<void> = Promise.resolve();

  constructor(private readonly options: LeaseGuardOptions) {}

  /** Counts from when the heartbeat was sent, so a late or repeated answer never extends it. */
  granted(sentAt: Moment, leaseMs: number): Promise<void> {
    const end = { monotonicMs: sentAt.monotonicMs + leaseMs, wallMs: sentAt.wallMs + leaseMs };
    if (this.#end !== null && end.monotonicMs <= this.#end.monotonicMs) return Promise.resolve();
    this.#end = end;
    return this.refresh().catch(() => undefined);
  }

  /** Call after programming a share: opens the guards for its new ports. */
  refresh(): Promise<void> {
    const writing = this.#writing.then(() => this.#renewAll());
    this.#writing = writing.catch((thrown: unknown) =>
      this.options.logger.failed('renew the guard', { fault: String(thrown) }),
    );
    return writing;
  }

  /** Call after guards were created again: these are closed. */
  reopen(): Promise<void> {
    this.#written.clear();
    return this.refresh();
  }

  async #renewAll(): Promise<void> {
    const networks = this.options.guarded();
    const known = new Set(networks.map(({ netns }) => netns));
    for (const netns of this.#written.keys()) if (!known.has(netns)) this.#written.delete(netns);
    await Promise.all(networks.map((network) => this.#renew(network)));
  }

  async #renew(network: GuardedNetwork): Promise<void> {
    const { netns, ports } = network;
    const { kernel, time, logger } = this.options;
    const end = this.#end;
    const leftMs = end === null ? 0 : Math.max(0, end.monotonicMs - time.monotonicMs());
    if (end === null || leftMs === 0) return;
    const before = this.#written.get(netns);
    const text = ports.join(' ');
    const gainMs = end.monotonicMs - (before?.endMonotonicMs ?? 0);
    if (before?.ports === text && gainMs < leastGainMs) return;
    const [fault] = await kernel.apply(guardRenewal({ ...network, leftMs, endWallMs: end.wallMs }));
    if (fault === undefined) {
      this.#written.set(netns, { endMonotonicMs: end.monotonicMs, ports: text });
      return;
    }
    this.#written.delete(netns);
    logger.failed('renew the guard', { netns, fault: fault.message });
  }
}
