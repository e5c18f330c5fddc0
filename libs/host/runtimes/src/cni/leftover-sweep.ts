// Detaches the endpoints of containers that have ended without a call of their runtime, and releases the kept addresses of those
// about which no runtime can be asked.

import { existsSync } from 'node:fs';
import type { ClusterSide } from '@skein/agent';
import { every } from '@skein/basics';
import { isNamespace } from '@skein/netlink';
import { cniIdStart } from '@skein/share';
import type { Needs } from '../needs';

/** How long an endpoint stays after its network namespace is gone. */
const leftoverMs = 60_000;
/** How long such a container may take to start again after a manager is back, as after a power cut. */
const unlistedMs = 600_000;
const sweepMs = 2_000;

export class LeftoverSweep {
  /** When each endpoint was first seen without its network namespace. */
  readonly #lostSince = new Map<string, number>();
  /** Since when each of them has been stopped while a manager answered. */
  #stoppedSince = new Map<string, number>();
  #cancel: (() => void) | undefined;

  constructor(private readonly options: Needs<'endpoints' | 'time' | 'logger'>) {}

  start(cluster: ClusterSide): void {
    this.#cancel = every(this.options.time, sweepMs, () => void this.#sweep(cluster));
  }

  stop(): void {
    this.#cancel?.();
  }

  #releaseUnlisted(nowMs: number): void {
    const { endpoints } = this.options;
    const stopped = endpoints.cluster.hasManager ? endpoints.stopped : [];
    const ids = stopped.flatMap(({ id, engine, container }) =>
      engine || container?.isListed ? [] : id,
    );
    this.#stoppedSince = new Map(ids.map((id) => [id, this.#stoppedSince.get(id) ?? nowMs]));
    for (const [id, sinceMs] of this.#stoppedSince)
      if (nowMs - sinceMs >= unlistedMs) void endpoints.giveBack(id);
  }

  async #sweep(cluster: ClusterSide): Promise<void> {
    const { endpoints, time, logger } = this.options;
    if (!cluster.isShareKnown()) return;
    const now = time.monotonicMs();
    this.#releaseUnlisted(now);
    const lost = new Set(
      cluster
        .faults()
        .flatMap(({ code, endpointId = [] }) => (code === 'sandbox_not_found' ? endpointId : [])),
    );
    for (const id of this.#lostSince.keys()) if (!lost.has(id)) this.#lostSince.delete(id);
    for (const id of lost) this.#lostSince.getOrInsert(id, now);
    for (const { id, networkId, sandbox } of await endpoints.list(cniIdStart)) {
      const lostForMs = now - (this.#lostSince.get(id) ?? now);
      if (lostForMs < leftoverMs && !isOfEndedProcess(sandbox?.netns ?? '')) continue;
      // The fault may be outdated (P14).
      if (isNamespace(sandbox?.netns ?? '')) continue;
      logger.info({ endpoint: id }, 'detaching an endpoint whose container is gone');
      await endpoints.tryDetach(id, networkId);
    }
  }
}

/**
 * `ctr` names a namespace by its process. It never returns, and a new process with the same id must not get the interface. The check for
 * drift may notice much later, since a namespace can outlive its processes.
 */
function isOfEndedProcess(netns: string): boolean {
  const [folder] = /^\/proc\/\d+\//.exec(netns) ?? [];
  return folder !== undefined && !existsSync(folder);
}
