// Takes a backup of the simulated store, and restores it as `cluster restore` does: it replaces the
// keys and marks the store, at a later revision.

import { elapsed } from '@skein/basics';
import { keys, restoredMark, stateRoot, type KeyValue } from '@skein/contracts';
import type { DockerCluster } from './docker-cluster';

type World = Pick<DockerCluster, 'store' | 'services' | 'operator' | 'simulation' | 'nats'>;

const isState = ({ key, lease }: KeyValue): boolean =>
  lease === undefined && !key.startsWith(keys.actors);

export function backUp({ store }: World): KeyValue[] {
  return store.read(stateRoot).kvs.filter(isState);
}

export async function restore(world: World, backup: readonly KeyValue[]): Promise<void> {
  const { store, services, operator, simulation, nats } = world;
  for (const service of services) service.crash();
  try {
    await elapsed(operator.place.time, 1_000);
    const { kvs, revision } = store.read(stateRoot);
    const wanted = new Map(backup.map(({ key, value }) => [key, value]));
    wanted.delete(keys.restored);
    const gone = kvs.filter((kv) => isState(kv) && !wanted.has(kv.key) && kv.key !== keys.restored);
    const { succeeded } = await operator.store.txn({
      compare: [
        {
          key: stateRoot,
          prefix: true,
          target: 'modRevision',
          operator: '<',
          value: revision + 1,
        },
      ],
      success: [
        ...gone.map(({ key }) => ({ type: 'delete', key }) as const),
        ...[...wanted].map(([key, value]) => ({ type: 'put', key, value }) as const),
        ...restoredMark.failure,
      ],
    });
    simulation.record(`the backup is restored: ${succeeded}`);
  } finally {
    if (!nats.isDown) for (const service of services) service.start();
  }
}
