// Keeps the kernel's guards of fenced networks open while the host's lease is valid, for this host's endpoints in the
// latest share. It never closes a guard: the kernel does that when the time is over, even if the agent is dead.

import type { Logger } from '@skein/messaging';
import type { Kernel } from '@skein/kernel';
import type { Time } from '@skein/basics';
import { guardRenewal, type GuardedNetwork } from '@skein/dataplane';
import { HostLease, type Moment } from './lease';

export interface LeaseGuardOptions {
  readonly kernel: Kernel;
  readonly logger: Logger;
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
  readonly #lease = new HostLease();
  readonly #written = new Map<string, Written>();
  #writing: Promise<void> = Promise.resolve();

  constructor(private readonly options: LeaseGuardOptions) {}

  granted(sentAt: Moment, leaseMs: number): Promise<void> {
    if (!this.#lease.granted(sentAt, leaseMs)) return Promise.resolve();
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
    const { end } = this.#lease;
    const leftMs = this.#lease.leftMs(time.monotonicMs());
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
