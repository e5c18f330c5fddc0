// Detaches the endpoints of lost hosts on networks with `fence`, when this process, as the active registry, has seen the host down for
// longer than any lease. By then the host's kernel has silenced the endpoints.

import { SkeinError } from '@skein/contracts';
import type { Deadline } from '@skein/messaging';
import { elapsed, every } from '@skein/basics';
import type { Needs } from '../needs';
import type { HostEntry } from '../state/entries';
import type { DownSightings } from './down-sightings';
import { fenceMarginMs } from './host-lease';
import type { HostRelease } from './host-release';

export interface FenceReclaimOptions extends Needs<'view' | 'time' | 'logger'> {
  readonly release: HostRelease;
  readonly sightings: DownSightings;
  readonly leaseMs: number;
  /** Whether this process is certainly the active registry now. */
  readonly isActive: () => boolean;
}

const intervalMs = 200;

export class FenceReclaim {
  #cancel: (() => void) | undefined;
  #isChecking = false;

  constructor(private readonly options: FenceReclaimOptions) {}

  start(): void {
    this.#cancel = every(this.options.time, intervalMs, () => void this.check());
  }

  stop(): void {
    this.#cancel?.();
  }

  /** Returns the hosts whose endpoints were detached. */
  async check(): Promise<string[]> {
    const { view, sightings, logger } = this.options;
    const hosts = view.state.hosts();
    sightings.keepOnly(new Set(hosts.map(({ id }) => id)));
    const silent = hosts.filter((host) => this.silentInMs(host) === 0);
    if (this.#isChecking) return [];
    this.#isChecking = true;
    const taken: string[] = [];
    try {
      for (const host of silent) if (await this.#reclaim(host)) taken.push(host.id);
    } catch (thrown) {
      logger.failed('detach the endpoints of a lost host', { error: String(thrown) });
    } finally {
      this.#isChecking = false;
    }
    return taken;
  }

  isFenced(networkId: string): boolean {
    return this.options.view.state.network(networkId)?.onHostLoss === 'fence';
  }

  /** Waits until a host that is down is certainly silent. Throws `unavailable` if this exceeds the deadline. */
  async untilSilent(host: HostEntry, deadline: Deadline): Promise<void> {
    const leftMs = this.silentInMs(host);
    if (leftMs === null || leftMs === 0) return;
    if (leftMs < deadline.remainingMs()) return elapsed(this.options.time, leftMs);
    const message = `The endpoints of host ${host.name} may still send for ${leftMs} ms`;
    throw new SkeinError('unavailable', message, { facts: { host: host.id, retryInMs: leftMs } });
  }

  /** Null if the host is not down. */
  silentInMs(host: HostEntry): number | null {
    const { sightings, leaseMs, time } = this.options;
    const seenMs = sightings.forMs(host, time.monotonicMs());
    if (host.state !== 'down') return null;
    return Math.max(0, Math.ceil(leaseMs + fenceMarginMs - seenMs));
  }

  async #reclaim(host: HostEntry): Promise<boolean> {
    const { view, release, isActive, logger } = this.options;
    const isAffected = ({ networkId }: { networkId: string }): boolean => this.isFenced(networkId);
    const hasFenced = [...view.state.networksOf(host.id)].some((id) => this.isFenced(id));
    if (!isActive() || !hasFenced) return false;
    const endpoints = await release.release(host, isAffected);
    if (endpoints === null) return false;
    logger.warn({ host: host.id, endpoints }, 'detached the endpoints of a lost host');
    return true;
  }
}
