// Removes a host permanently: detaches its endpoints, releases their addresses, and replaces its record with a tombstone, so that its
// current boot can't register again. Only a host that is `down` can be removed. If it comes up meanwhile, the removal stops.

import { unchanged as unchangedKey } from '@skein/basics';
import {
  demandRevision,
  keys,
  SkeinError,
  type HostHoldings,
  type leaveHostContract,
  type ParsedRequestOf,
  type RemovedHostRecord,
  type ReplyOf,
  type removeHostContract,
  type Operation,
} from '@skein/contracts';
import { put } from '@skein/ipam';
import { causeOf, type RequestContext } from '@skein/messaging';
import { commitAuthored, readAll } from '@skein/store-client';
import type { Time } from '@skein/basics';
import type { Managers } from '../managers/managers';
import type { Needs } from '../needs';
import type { HostEntry } from '../state/entries';
import { holdingsOf } from '../state/holdings';
import type { FenceReclaim } from './fence-reclaim';
import { unchanged } from './host-record';
import { tombstoneOf, type HostRegistry } from './host-registry';
import type { HostRelease } from './host-release';
import type { UnregisteredHosts } from './unregistered-hosts';

export interface HostRemovalOptions extends Needs<'store' | 'view' | 'roster' | 'fence'> {
  readonly registry: Pick<HostRegistry, 'takeDown'>;
  readonly managers?: Pick<Managers, 'forget' | 'demandWorker'> | undefined;
  readonly unregistered: UnregisteredHosts;
  readonly release: HostRelease;
  readonly fencing: FenceReclaim;
  readonly time: Pick<Time, 'wallMs'>;
}

type Removed = ReplyOf<typeof removeHostContract>;

export class HostRemoval {
  constructor(private readonly options: HostRemovalOptions) {}

  /** Returns the endpoints that `remove` would release now. Changes nothing, and also works for a host that is up. */
  async preview(reference: string, context: RequestContext): Promise<HostHoldings> {
    const { view, unregistered } = this.options;
    if (unregistered.has(reference))
      return holdingsOf(view, { id: reference, name: reference, state: 'down' });
    return holdingsOf(view, await view.findHost(reference, context.deadline));
  }

  async remove(
    reference: string,
    context: RequestContext,
    ifRevisions?: readonly number[],
  ): Promise<Removed> {
    const { view, unregistered } = this.options;
    if (unregistered.has(reference)) {
      const revision = await unregistered.remove(reference, context);
      await view.reached(revision, context.deadline.remainingMs());
      return { revision, releasedEndpoints: 0 };
    }
    const host = await view.findHost(reference, context.deadline);
    demandRevision(host.revision, ifRevisions);
    const { devices } = holdingsOf(view, host);
    const removed = await this.#remove(host, this.#tombstone(host, context), context);
    return { ...removed, ...(devices && { devices }) };
  }

  /** Invariant (P13): a restore brings back the records of hosts that were removed after the backup, but it keeps their tombstones. */
  async removeAgain(context: RequestContext): Promise<void> {
    const { view, store, registry } = this.options;
    const { kvs } = await readAll(store, { prefix: keys.removedHosts }, { context });
    for (const { record } of kvs.map(tombstoneOf)) {
      if (view.state.host(record.id)?.state === 'up')
        await registry.takeDown([{ host: record.id, reason: 'it was removed' }]);
      const host = view.state.host(record.id);
      if (host !== undefined) await this.#remove(host, record, context);
    }
  }

  async #remove(
    host: HostEntry,
    tombstone: RemovedHostRecord,
    context: RequestContext,
  ): Promise<Removed> {
    const { view, store, roster, release, fencing, fence } = this.options;
    if (host.state !== 'down') throw hostInUse(host);
    const hasSecrets = await this.options.managers?.forget(host.id);
    const isFenced = release
      .endpointsOf(host.id)
      .some(({ networkId }) => fencing.isFenced(networkId));
    if (isFenced) await fencing.untilSilent(host, context.deadline);
    const releasedEndpoints = await release.release(host, () => true, context);
    if (releasedEndpoints === null) throw hostInUse(view.state.host(host.id) ?? host);
    const compare = [fence(), unchanged(host)];
    // Without its identity, the host gets no new credential.
    const success: Operation[] = [
      put(keys.removedHost(host.id), tombstone),
      { type: 'delete', key: keys.host(host.id) },
      { type: 'delete', key: keys.hostIdentity(host.id) },
      { type: 'delete', key: keys.usedNetworks(host.id) },
      { type: 'delete', key: keys.usedNetworks(host.id, 'podman') },
      { type: 'delete', key: keys.declaredOptions(host.id) },
    ];
    const { succeeded, revision } = await commitAuthored(store, { compare, success }, { context });
    if (!succeeded) throw hostInUse(host);
    roster.forget(host.id);
    await view.reached(revision, context.deadline.remainingMs());
    return { revision, releasedEndpoints, ...(hasSecrets && { hasSecrets }) };
  }

  /** Removes a host at its own request. Invariant (P1): it has no endpoints, so no container keeps an address that becomes free. */
  async leave(
    { host: hostId, dryRun, bootId }: ParsedRequestOf<typeof leaveHostContract>,
    context: RequestContext,
  ): Promise<void> {
    const { view, registry, release, unregistered } = this.options;
    const running = view.state.host(hostId);
    if (running?.state === 'up' && bootId !== undefined && bootId !== running.bootId) {
      const message = `Host ${hostId} is up on another machine, of which this one may be a clone`;
      throw new SkeinError('host_conflict', message, { facts: { host: hostId } });
    }
    await this.options.managers?.demandWorker(hostId);
    const count = release.endpointsOf(hostId).length;
    if (count > 0) {
      const message = `Host ${hostId} still has ${count} endpoint${count === 1 ? '' : 's'}`;
      throw new SkeinError('host_in_use', message, { facts: { host: hostId } });
    }
    if (dryRun) return;
    const host = view.state.host(hostId);
    if (host === undefined) return void (await unregistered.remove(hostId, context));
    if (host.state === 'up') await registry.takeDown([{ host: hostId, reason: 'it has left' }]);
    await this.remove(hostId, context);
    await this.readmit(hostId, context);
  }

  /** Lets a removed host register again with the boot in which it was removed. */
  async readmit(hostId: string, context: RequestContext): Promise<{ revision: number }> {
    const { store, fence } = this.options;
    const key = keys.removedHost(hostId);
    const kv = await store.get(key, { context });
    if (kv === undefined) {
      const message = `Removed host '${hostId}' not found`;
      throw new SkeinError('host_not_found', message, { field: 'host', facts: { host: hostId } });
    }
    const { record, revision: readAt } = tombstoneOf(kv);
    const compare = [fence(), unchangedKey(key, readAt)];
    const success = [put(key, { ...record, isReadmitted: true })];
    const { succeeded, revision } = await store.txn({ compare, success }, { context });
    if (!succeeded) throw new SkeinError('unavailable', 'The host has just registered again');
    return { revision };
  }

  #tombstone(host: HostEntry, context: RequestContext): RemovedHostRecord {
    const { id, name, bootId, epoch, formerBoots } = host;
    return { id, name, bootId, epoch, formerBoots, removed: causeOf(context, this.options.time) };
  }
}

function hostInUse({ id, name, state }: HostEntry): SkeinError {
  const message = `Host ${name} is up: only a host that is down can be removed`;
  return new SkeinError('host_in_use', message, { field: 'host', facts: { host: id, state } });
}
