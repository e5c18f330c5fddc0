// Periodically applies the liveness rule to the hosts and commits the result. Pauses after its start and after a failure of the store,
// because missing heartbeats mean nothing until they have had time to arrive.

import type { Needs } from '../needs';
import type { HostRegistry } from './host-registry';
import { decideCut, limits } from './liveness-rule';
import { PeriodicTask } from '../periodic-task';

export interface LivenessOptions extends Needs<'view' | 'roster' | 'time' | 'logger'> {
  readonly registry: HostRegistry;
  readonly holdDownMs: number;
}

const intervalMs = 200;
/** A longer pause between two checks means that this process itself was paused. */
const stallMs = 1_000;
/** This many hosts fit into one transaction of an external etcd. Further hosts follow with the next checks. */
const maxDownAtOnce = 100;

export class LivenessLoop extends PeriodicTask {
  #holdDownUntil: number;
  #checkedAt: number;
  #cutsAt: number[] = [];
  /** The hosts that the last check has left up because of the limit. */
  #postponed = new Set<string>();

  constructor(private readonly options: LivenessOptions) {
    super(options.time, intervalMs, () => this.check());
    this.#checkedAt = options.time.monotonicMs();
    this.#holdDownUntil = this.#checkedAt + options.holdDownMs;
  }

  /** Runs one check. Returns the hosts that it committed as down. */
  async check(): Promise<string[]> {
    try {
      return await this.#check();
    } catch (thrown) {
      this.options.logger.failed('mark hosts as down', { error: String(thrown) });
      this.#holdDown();
      return [];
    } finally {
      this.#checkedAt = this.options.time.monotonicMs();
    }
  }

  async #check(): Promise<string[]> {
    const { view, roster, registry, time, logger } = this.options;
    const now = time.monotonicMs();
    if (now - this.#checkedAt > stallMs) this.#holdDown();
    this.#cutsAt = this.#cutsAt.filter((at) => now - at < limits.limitWindowMs);
    const hosts = roster.observe(view.state.hosts());
    const holdDownUntil = this.#holdDownUntil;
    const cut = decideCut({ now, holdDownUntil, hosts, cutsAt: this.#cutsAt });
    if (cut.postponed.some((host) => !this.#postponed.has(host)))
      logger.warn(
        { hosts: cut.postponed },
        'too many hosts went down at once: these stay up for now',
      );
    this.#postponed = new Set(cut.postponed);
    if (cut.down.length === 0) return [];
    const down = cut.down.slice(0, maxDownAtOnce);
    if (!(await registry.takeDown(down))) return [];
    this.#cutsAt.push(...down.map(() => now));
    for (const { host, reason } of down) logger.warn({ host, reason }, 'host down');
    return down.map(({ host }) => host);
  }

  #holdDown(): void {
    const { time, holdDownMs } = this.options;
    this.#holdDownUntil = time.monotonicMs() + holdDownMs;
  }
}
