// The managers of a local cluster: finds them through the gateway's address.

import { homeFolder } from '@skein/machine';
import { liveRuns, LocalCluster } from '@skein/local-cluster';

const prefix = 'consensus-';

/** The local cluster of this clone whose gateway listens at `url`, or undefined. */
export async function localCluster(url: string): Promise<LocalCluster | undefined> {
  const home = homeFolder();
  for (const record of liveRuns(home).filter((run) => run.url === url)) {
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
