// The managers of a local cluster: finds them through the gateway's address, and starts or stops one.

import { homeFolder } from '@skein/machine';
import { isAlive, listRuns, LocalCluster } from '@skein/local-cluster';

const prefix = 'consensus-';

/** The local cluster of this clone whose gateway listens at `url`, or undefined. */
export async function localCluster(url: string): Promise<LocalCluster | undefined> {
  const home = homeFolder();
  for (const { record } of listRuns(home)) {
    if (record === null || record.url !== url || !isAlive(record.supervisor)) continue;
    const found = await LocalCluster.find(home, record.name).catch(() => null);
    if (found !== null) return found;
  }
  return undefined;
}

/** Ids of the managers that this machine runs for the cluster, including stopped ones. */
export async function localManagers(url: string): Promise<string[] | undefined> {
  const cluster = await localCluster(url);
  if (cluster === undefined) return undefined;
  try {
    const { processes } = await cluster.control.call('status', {});
    return processes.flatMap(({ name }) =>
      name.startsWith(prefix) ? [name.slice(prefix.length)] : [],
    );
  } finally {
    cluster.detach();
  }
}

/** Starts an additional manager. Resolves when it is ready for requests. */
export async function startManager(cluster: LocalCluster, id: string): Promise<void> {
  await cluster.control.call('addManager', { id });
}

/** Removes a manager permanently: its process, its entry in the layout and its data. */
export async function dropManager(cluster: LocalCluster, id: string): Promise<boolean> {
  const { removed } = await cluster.control.call('removeManager', { id });
  return removed;
}
