// The addresses that this host holds without a running container: which of them a new container
// gets, and how they go back to the stock or to the store. The registry refills and trims the
// stock.

import type { ShareNetwork } from '@skein/contracts';
import { address, macFromAddress } from '@skein/ip';
import { suitsAnyContainer, type KeptAs } from '@skein/share';
import { isRunning } from '@skein/uses';
import { bare, keyOf } from '../share/current-share';
import { registryTimeoutMs, type ClusterAccess } from './cluster-access';
import { keptAs, type OwnEndpoint } from '../share/own-endpoint';
import type { OwnUses } from '../share/own-uses';
import { fits, type Starting } from '../../../uses/src/choice';
import type { UseReports } from '../managers/use-reports';

export interface AddressStockOptions {
  readonly own: OwnUses;
  readonly reports: Pick<UseReports, 'settled'>;
  readonly cluster: Pick<ClusterAccess, 'hasManager' | 'isDrained'>;
  readonly network: (id: string) => ShareNetwork | undefined;
  readonly isHostStopping: () => boolean;
}

export class AddressStock {
  constructor(private readonly options: AddressStockOptions) {}

  /**
   * Returns the addresses for a new container: the spare that has been idle for longest, since
   * clients may remember the others. Without a manager, those of an exited job come next.
   */
  choose(starting: Starting): OwnEndpoint | undefined {
    const { cluster } = this.options;
    const oldest = (kind: KeptAs): OwnEndpoint | undefined =>
      this.#idle(starting.networkId, kind).findLast((use) =>
        fits(use, { ...starting, engine: use.engine }),
      );
    if (cluster.isDrained) return undefined;
    return oldest('spare') ?? (cluster.hasManager ? undefined : oldest('job'));
  }

  /** Whether the addresses of a removed container stay with this host. */
  takesBack({ networkId, container }: OwnEndpoint): boolean {
    const { cluster, network, isHostStopping } = this.options;
    const { spares = 0 } = network(networkId) ?? {};
    // The next container with that fixed address must find it free.
    if (spares === 0 || container?.isFixed === true) return false;
    return (
      !cluster.hasManager || isHostStopping() || this.#idle(networkId, 'spare').length < spares
    );
  }

  /** To be called when the container of a stopped use has been removed. */
  async giveBack(endpointId: string): Promise<void> {
    const { own, isHostStopping } = this.options;
    const use = own.find(endpointId);
    // A unit that removes its containers at a shutdown creates them again at the boot.
    if (use?.id !== endpointId || isHostStopping()) return;
    if (!this.takesBack(use) && (await this.release(endpointId))) return;
    const left = own.find(endpointId);
    if (left?.id !== endpointId || left.state !== 'stopped' || !this.takesBack(left)) return;
    const container = left.container && { ...left.container, isRemoved: true };
    own.apply(left, { kind: 'describe', facts: { container, description: undefined } });
  }

  /** Gives addresses back to the store. Returns false if they are in use, or no manager answers. */
  async release(endpointId: string): Promise<boolean> {
    const { own, reports, cluster, isHostStopping } = this.options;
    const known = own.find(endpointId);
    if (known === undefined || isRunning(known) || !cluster.hasManager || isHostStopping())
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

  /** Returns the uses of one kind that any container may get, the last to stop first. */
  #idle(networkId: string, kind: KeptAs): OwnEndpoint[] {
    const network = this.options.network(networkId);
    if (!network?.spares) return [];
    return this.options.own.stopped.filter(
      (use) =>
        use.networkId === networkId &&
        keptAs(use) === kind &&
        suitsAnyContainer(use.addresses, network),
    );
  }
}

/** Returns the MAC for a new container. That of the last container may be a fixed one. */
export function macForNew({ addresses: [first = ''], mac, stamp }: OwnEndpoint): string {
  return stamp.version === 0 ? mac : macFromAddress(address(bare(first)));
}
