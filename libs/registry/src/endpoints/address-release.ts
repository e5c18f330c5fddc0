// Releases the addresses of detached endpoints when their host has unplugged them. Invariant (P1): an address is not given to another
// endpoint while a container may still use it.

import { maxBatch, SkeinError, type DetachmentRecord } from '@skein/contracts';
import type { RequestContext } from '@skein/messaging';
import type { Needs } from '../needs';
import type { DetachmentEntry } from '../state/fresh-view';
import type { LastHolder } from './last-holder';
import { PeriodicTask } from '../periodic-task';
import { batchesOf } from '../network-commands';

export interface AddressReleaseOptions extends Needs<'view' | 'send' | 'time' | 'logger'> {
  readonly lastHolder: LastHolder;
}

const intervalMs = 400;
/** How long a detach tries to release the addresses, also after its answer. Later, the periodic task does it. */
export const releaseWithinMs = 15_000;
/** A detached id that never had an endpoint is kept for this long, because an attach may still arrive. */
const refusalMs = 60_000;

export class AddressRelease extends PeriodicTask {
  /** When a detachment without a host was first seen, by endpoint id. */
  readonly #seen = new Map<string, number>();

  constructor(private readonly options: AddressReleaseOptions) {
    super(options.time, intervalMs, () => this.releaseDue());
  }

  /** Releases all addresses that are free now. Returns the number of endpoints that had any. */
  async releaseDue(): Promise<number> {
    const { view, lastHolder } = this.options;
    if (view.detachments.size === 0) return 0;
    for (const id of this.#seen.keys()) if (!view.detachments.has(id)) this.#seen.delete(id);
    const due = [...view.detachments.values()]
      .filter((detachment) => !this.#isKept(detachment) && !this.#isRecent(detachment))
      .filter((detachment) => lastHolder.isSilent(detachment, detachment.revision));
    let released = 0;
    for (const [networkId, batch] of batchesOf(due, maxBatch)) {
      const ids = batch.map(({ endpointId }) => endpointId);
      released += await this.#release(networkId, ids);
    }
    return released;
  }

  /** Releases the addresses of one endpoint, detached at `revision`, when its host has unplugged it. Gives up after `timeoutMs`. */
  async releaseWhenUnplugged(
    detachment: DetachmentRecord,
    revision: number,
    { timeoutMs, context }: { readonly timeoutMs: number; readonly context: RequestContext },
  ): Promise<void> {
    const { networkId, endpointId, host } = detachment;
    // It holds no addresses, but refuses a late attach until `refusalMs` has passed.
    if (host === undefined || this.#isKept(detachment)) return;
    if (!(await this.options.lastHolder.becomesSilent(detachment, revision, timeoutMs))) return;
    await this.#release(networkId, [endpointId], context);
  }

  async #release(networkId: string, ids: string[], context?: RequestContext): Promise<number> {
    const { send, time, logger } = this.options;
    const cause = { request: context?.requestId ?? 'address-release', at: time.wallMs() };
    try {
      const { released } = await send(networkId, { kind: 'release', endpointIds: ids, cause });
      return released ?? 0;
    } catch (thrown) {
      // Its addresses have gone with it.
      if (SkeinError.from(thrown).code === 'network_not_found') return 0;
      const facts = { network: networkId, endpoints: ids, error: String(thrown) };
      logger.failed('release addresses', facts);
      return 0;
    }
  }

  /** The keeping ends when the host is removed. */
  #isKept({ kept, host: hostId = '' }: DetachmentRecord): boolean {
    return kept !== undefined && this.options.view.state.host(hostId) !== undefined;
  }

  #isRecent({ endpointId, host }: DetachmentEntry): boolean {
    if (host !== undefined) return false;
    const now = this.options.time.monotonicMs();
    return now - this.#seen.getOrInsert(endpointId, now) < refusalMs;
  }
}
