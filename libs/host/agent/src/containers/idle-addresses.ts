// The addresses that this host holds without a running container, and how they become spares again
// or go back to the store. The registry adds and takes spares to keep their number.

import { address, macFromAddress, withoutPrefix } from '@skein/ip';
import { hasRun, idleUses, isGuessed, isRunning, keptAs } from '@skein/uses';
import type { Container, Situation } from '@skein/uses';
import type { UseReports } from '../managers/use-reports';
import { keyOf } from '../share/current-share';
import type { OwnEndpoint } from '../share/own-endpoint';
import type { OwnUses } from '../share/own-uses';
import { registryTimeoutMs, type ClusterAccess, type ClusterSide } from './cluster-access';

export interface IdleAddressesOptions {
  readonly own: OwnUses;
  readonly reports: Pick<UseReports, 'settled'>;
  readonly side: ClusterSide;
  readonly cluster: ClusterAccess;
}

export class IdleAddresses {
  constructor(private readonly options: IdleAddressesOptions) {}

  /** Returns the facts from which the addresses of a container are chosen. */
  situationIn(networkId: string): Situation<OwnEndpoint> {
    const { own, side, cluster } = this.options;
    const { hasManager, untilOutageMs, isDrained } = cluster;
    const managers = hasManager ? 'answering' : untilOutageMs > 0 ? 'silent' : 'lost';
    const network = side.share().networks.find(({ id }) => id === networkId);
    return { uses: own.records, stopped: own.stopped, network, managers, isDrained };
  }

  /** Whether the addresses of a removed container stay with this host. */
  takesBack({ networkId, container }: OwnEndpoint): boolean {
    const { hasManager, isHostStopping } = this.options.cluster;
    const situation = this.situationIn(networkId);
    const { spares = 0 } = situation.network ?? {};
    // The next container with that fixed address must find it free.
    if (spares === 0 || container?.isFixed === true) return false;
    if (!hasManager || isHostStopping) return true;
    // Clients remember the address of a server, so it must rest before another gets it (P16).
    const wasServer = container !== undefined && container.isJob !== true;
    return !wasServer && idleUses(situation, networkId, 'spare').length < spares;
  }

  /**
   * A wrong guess has given `taken` to `taker`. The container that had those addresses gets the
   * taker's own, or else a spare. Invariant (P12): no new container can use up that spare later.
   */
  compensate(taken: OwnEndpoint, taker: Container): void {
    const { own } = this.options;
    const { networkId, container } = taken;
    // The taker has got a spare, and its former addresses are released.
    if (container === undefined && this.options.cluster.hasManager) return;
    const others = own.records.filter((use) => use.networkId === networkId && use.id !== taken.id);
    const ofTaker = others.find(
      (use) => use.container?.name === taker.name && (use.state === 'stopped' || isGuessed(use)),
    );
    const isExpectedBack = keptAs({ ...taken, state: 'stopped' }) === undefined;
    const needsSpare = container && isExpectedBack && !hasRun(others, networkId, [container]);
    const spares = needsSpare ? idleUses(this.situationIn(networkId), networkId, 'spare') : [];
    const heir = ofTaker ?? spares.at(-1);
    if (heir === undefined) return;
    const facts = { container, engine: taken.engine };
    const kind = keptAs({ ...heir, ...facts }) === keptAs(heir) ? 'note' : 'describe';
    own.apply(heir, { kind, facts });
  }

  /** To be called when the container of a stopped use has been removed. */
  async giveBack(endpointId: string): Promise<void> {
    const { own, cluster } = this.options;
    const use = own.find(endpointId);
    // A unit that removes its containers at a shutdown creates them again at the boot.
    if (use?.id !== endpointId || cluster.isHostStopping) return;
    if (!this.takesBack(use) && (await this.release(endpointId))) return;
    const left = own.find(endpointId);
    if (left?.id !== endpointId || left.state !== 'stopped' || !this.takesBack(left)) return;
    const container = left.container && { ...left.container, isRemoved: true };
    own.apply(left, { kind: 'describe', facts: { container, description: undefined } });
  }

  /** Gives addresses back to the store. Returns false if they are in use, or no manager answers. */
  async release(endpointId: string): Promise<boolean> {
    const { own, reports, cluster } = this.options;
    const known = own.find(endpointId);
    if (known === undefined || isRunning(known) || !cluster.hasManager || cluster.isHostStopping)
      return false;
    const key = keyOf(known);
    if (known.state === 'stopped' && keptAs(known) !== 'spare') {
      // The registry has asked for a spare, and does not know of this container yet.
      if (own.stored(key)?.isSpare && known.id !== endpointId) return false;
      // Invariant (P12): a manager that has failed unnoticed must not cost a container that is
      // created again its addresses. So the store must first take a new version.
      await reports.settled(own.apply(known, { kind: 'describe', facts: {} }), registryTimeoutMs);
      const { id, state } = own.at(key)?.use ?? {};
      if (id !== known.id || (state === 'stopped' && own.aheadKeys.has(key))) return false;
    }
    await reports.settled(own.apply(known, { kind: 'release' }), registryTimeoutMs);
    return own.find(known.id) === undefined;
  }
}

/** Returns the MAC for a new container. That of the last container may be a fixed one. */
export function macForNew({ addresses: [first = ''], mac, stamp }: OwnEndpoint): string {
  return stamp.version === 0 ? mac : macFromAddress(address(withoutPrefix(first)));
}
