// The columns of the table: what happens to a cluster without anybody naming a protection.

import { recoveryMark } from '@skein/contracts';
import { Store } from '@skein/store';
import { markRestored } from '../../apps/cli/src/backup/restore-directory';
import { planProtections, type Today } from '../../apps/cli/src/backup/restore-protections';
import { recordsOfBackup } from '../../apps/cli/src/backup/restore-records';
import { context, features } from '../../libs/registry/test/world';
import type { Cluster } from './cluster';

export interface ClusterEvent {
  /** `backup`: the store from before the protection was set. */
  run(cluster: Cluster, backup: Store): Promise<unknown>;
  /** The event can't know of the protection. `doctor` then says this, or the protection's own warning if it is true. */
  readonly warning?: RegExp | true;
}

export async function restore(
  cluster: Cluster,
  backup: Store,
  today: Today | undefined,
  reopen = false,
) {
  const plan = planProtections({ takenAt: 1_000 }, recordsOfBackup(backup), today, { reopen });
  if (!markRestored(backup, plan.writes)) throw new Error('The store has refused a write');
  await cluster.continueOn(backup);
  return plan;
}

export const restoreRunning = async (cluster: Cluster, backup: Store, reopen = false) =>
  restore(cluster, backup, { records: await cluster.today(), mayBeBehind: false }, reopen);

const copyOf = (store: Store): Store => {
  const [source, loader] = [store.beginSnapshot(), Store.loader()];
  for (let next = source.next(65_536); next !== null; next = source.next(65_536)) loader.push(next);
  source.close();
  return loader.finish();
};

export const events: Readonly<Record<string, ClusterEvent>> = {
  'a restore': { run: restoreRunning },
  'two restores of the same backup': {
    async run(cluster, backup) {
      await restoreRunning(cluster, copyOf(backup));
      await restoreRunning(cluster, backup);
    },
  },
  'a restore after the loss of all managers': {
    run: (cluster, backup) => restore(cluster, backup, undefined),
    warning: true,
  },
  'a restore after the store was emptied': {
    run: (cluster, backup) => restore(cluster, backup, { records: new Map(), mayBeBehind: false }),
    warning: true,
  },
  'a recovery from a manager that was behind': {
    run(cluster, behind) {
      behind.apply(behind.appliedIndex + 1, { at: 0, requests: [recoveryMark] });
      return cluster.continueOn(behind);
    },
    warning: /A recovery loses the last changes/,
  },
  'a restart of all services, as in an upgrade': {
    run: async (cluster) => cluster.continueOn(await cluster.backUp()),
  },
  'the stages of a rotation': {
    async run({ managers }) {
      for (const isFinished of [false, true])
        await managers.rollOut({ generation: 7, waiting: [], isFinished });
    },
  },
  'a promotion': {
    run: ({ managers }) => managers.changeRole({ host: 'h2', role: 'manager' }, context()),
  },
  'a downgrade and an upgrade of an agent': {
    async run({ world }) {
      await world.host('h2');
      await world.host('h2', { features });
    },
  },
  'a reboot of each host': {
    async run({ world }) {
      for (const id of ['h1', 'h2']) await world.host(id, { features, bootId: 'boot-2' });
    },
  },
  '`compose down` and `up`, or an agent that has lost its state and reports no network': {
    async run(cluster) {
      await cluster.world.domain.declaredNetworks.use({ host: 'h1', networks: [] }, context());
      await cluster.composeUp();
    },
  },
  'hosts that return from their saved state': {
    async run({ world }) {
      await world.domain.registry.takeDown([{ host: 'h2', reason: 'it is silent' }]);
      world.now += 60_000;
      // A removed host is refused.
      await Promise.allSettled([...world.agents.keys()].map((id) => world.host(id, { features })));
    },
  },
};
