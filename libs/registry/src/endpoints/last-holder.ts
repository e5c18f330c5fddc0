// Whether the container of a detached endpoint may still send from its addresses, because its agent is dead or behind.

import type { AddressRecord } from '@skein/contracts';
import type { Needs } from '../needs';
import type { HostEntry } from '../state/entries';
import { isResumable } from '../hosts/kept-endpoints';

export interface LastHolderOptions extends Needs<'view' | 'feeds'> {
  /** Time until a host that is down has certainly silenced its endpoints on fenced networks. Null if the host is not down. */
  readonly silentInMs: (host: HostEntry) => number | null;
}

export type Held = Pick<AddressRecord, 'networkId' | 'host' | 'bootId'>;

export class LastHolder {
  constructor(private readonly options: LastHolderOptions) {}

  /**
   * Whether the holder of an address certainly can't send any more. `revision` is that of the detachment. True if the host has programmed
   * it or was removed, or has lost its lease on a fenced network. A reboot proves it only where the host cannot start the container again
   * from its saved state.
   */
  isSilent({ networkId, host: hostId, bootId }: Held, revision: number): boolean {
    const { view, feeds, silentInMs } = this.options;
    const host = hostId === undefined ? undefined : view.state.host(hostId);
    if (host === undefined) return true;
    const hasRebooted = bootId !== undefined && bootId !== host.bootId;
    if (hasRebooted && !isResumable(view.state.network(networkId))) return true;
    const isFenced = view.state.network(networkId)?.onHostLoss === 'fence';
    if (host.state === 'down') return isFenced && silentInMs(host) === 0;
    const feed = feeds.feed(host.id);
    if (feed === undefined || feed.acked < revision) return false;
    const vni = view.state.network(networkId)?.vni;
    return !feed.faults.some(
      (fault) => fault.code === 'removal_failed' && [undefined, vni].includes(fault.vni),
    );
  }

  /** Waits up to `timeoutMs` until the host has programmed the revision, then returns the result of `isSilent`. */
  async becomesSilent(held: Held, revision: number, timeoutMs: number): Promise<boolean> {
    const { view, feeds } = this.options;
    if (this.isSilent(held, revision)) return true;
    await view.reached(revision, timeoutMs);
    // A host that is down has no feed.
    await feeds.feed(held.host ?? '')?.waitFor(revision, timeoutMs);
    return this.isSilent(held, revision);
  }
}
