// Hosts that have joined, but have never registered. Their keys still get credentials and the cluster's access, so they are listed, can be
// removed, and end by themselves: a join token admits a machine now, and not at any later time.

import { unchanged } from '@skein/basics';
import { keys, SkeinError, type UnregisteredHost } from '@skein/contracts';
import type { RequestContext } from '@skein/messaging';
import type { Needs } from '../needs';
import { absent } from './host-record';
import { PeriodicTask } from '../periodic-task';

export type UnregisteredHostsOptions = Needs<'store' | 'view' | 'fence' | 'time' | 'logger'>;

/** An agent registers seconds after its join. This leaves time to repair a firewall. */
const registerWithinMs = 86_400_000;
/** Also how long the hosts of a restored store have, which may have registered only after the backup. */
const intervalMs = 600_000;

export class UnregisteredHosts extends PeriodicTask {
  constructor(private readonly options: UnregisteredHostsOptions) {
    super(options.time, intervalMs, () => this.removeExpired());
  }

  list(): UnregisteredHost[] {
    const { identities, state } = this.options.view;
    return [...identities].flatMap(([id, { joinedAt, joinToken }]) =>
      state.host(id) === undefined ? { id, joinedAt, joinToken } : [],
    );
  }

  has(id: string): boolean {
    const { view } = this.options;
    return view.identities.has(id) && view.host(id) === undefined;
  }

  /** Returns the revision of the removal. */
  async remove(id: string, context?: RequestContext, ifRevision?: number): Promise<number> {
    const { store, fence } = this.options;
    const key = keys.hostIdentity(id);
    const asRead = ifRevision === undefined ? [] : [unchanged(key, ifRevision)];
    const compare = [fence(), absent(keys.host(id)), ...asRead];
    const success = [{ type: 'delete', key } as const];
    const { succeeded, revision } = await store.txn({ compare, success }, context && { context });
    if (succeeded) return revision;
    throw new SkeinError('unavailable', 'The host has just registered again');
  }

  /** Never rejects. */
  async removeExpired(): Promise<void> {
    const { view, time, logger } = this.options;
    for (const [host, { joinedAt, revision }] of [...view.identities]) {
      if (view.isRestored || !this.has(host)) continue;
      if (time.wallMs() < joinedAt + registerWithinMs) continue;
      await this.remove(host, undefined, revision).then(
        () => logger.warn({ host }, 'removed a host that has joined, but has never registered'),
        (thrown: unknown) => logger.failed('remove a host', { host, error: String(thrown) }),
      );
    }
  }
}
