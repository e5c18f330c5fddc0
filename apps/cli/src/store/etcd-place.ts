// The etcd of a copy: one that an operator names, or the members of a local cluster, which also changes to the new store by itself.

import { homeFolder } from '@skein/machine';
import { findProgram, isStoreClient, type LocalCluster, ownEtcd } from '@skein/local-cluster';
import { EtcdCopy, etcdAccess } from '@skein/store-etcd';
import { localCluster } from '../local/managers';
import { accessIn } from '../client/store-access';
import { invalidOption } from '../framework/invalid-field';

export interface EtcdPlace {
  readonly copy: EtcdCopy;
  /** As in `SKEIN_STORE`. */
  readonly address: string;
  /** Absent: an operator starts and stops the processes. */
  readonly local?: LocalMove;
}

/** `url` is the gateway's address, by which a local cluster is found. With `isNew`, that cluster's etcd is started for the copy. */
export async function openEtcd(
  address: string,
  { url, isNew }: { url: string; isNew: boolean },
): Promise<EtcdPlace> {
  const cluster = await localCluster(url);
  if (address !== ownEtcd) {
    cluster?.detach();
    if (cluster !== undefined) {
      const message = `A local cluster can only use its own etcd: give '${ownEtcd}' instead of the address`;
      throw invalidOption('to', message);
    }
    return { copy: new EtcdCopy(etcdAccess(address, accessIn(process.env))), address };
  }
  if (cluster === undefined) {
    const message = `'${ownEtcd}' is that of a local cluster, and none is running; name yours: etcd://HOST:PORT,HOST:PORT`;
    throw invalidOption('to', message);
  }
  const program = isNew ? findProgram('etcd', homeFolder(), process.env['PATH'] ?? '') : undefined;
  const opening = cluster.control.call('openEtcd', program === undefined ? {} : { program });
  const { clusterId, members } = await opening.catch((thrown: unknown) => {
    cluster.detach();
    throw thrown;
  });
  const sockets = members.map(({ socket }) => `unix:${socket}`);
  const ids = members.map(({ id }) => id);
  return {
    copy: new EtcdCopy({ members: sockets, prefix: '' }),
    address,
    local: new LocalMove(cluster, clusterId, ids),
  };
}

export function closeEtcd({ copy, local }: EtcdPlace): void {
  copy.close();
  local?.cluster.detach();
}

export class LocalMove {
  constructor(
    readonly cluster: LocalCluster,
    readonly clusterId: string,
    readonly managers: readonly string[],
  ) {}

  /** Returns a function that starts them again. */
  async stopServices(): Promise<() => Promise<void>> {
    const { control } = this.cluster;
    const { processes } = await control.call('status', {});
    const names = processes.map(({ name }) => name).filter(isStoreClient);
    const each = async (method: 'start' | 'stop'): Promise<void> => {
      await Promise.all(names.map((process) => control.call(method, { process })));
    };
    await each('stop');
    return () => each('start');
  }

  /** The services use the other store when this resolves. */
  async useStore(store: 'managers' | 'etcd'): Promise<void> {
    await this.cluster.control.call('changeStore', { store });
  }
}
