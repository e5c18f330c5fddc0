// Finds the endpoints of Podman's containers in the host's share, by their ids.

import type { ClusterSide } from '@skein/agent';
import type { Share, ShareEndpoint } from '@skein/contracts';
import { cniIdStart } from '@skein/share';
import { defaultName, interfaceDigest, interfaceDigestIn, uidOf } from '../cni/endpoint-ids';
import type { ContainerEndpoint } from '../containers/container';
import { replicaIds } from '../containers/reports/replicas';

interface Index {
  readonly share: Share;
  readonly ids: ReadonlySet<string>;
  readonly interfaces: readonly string[];
  readonly byDigest: ReadonlyMap<string, readonly ShareEndpoint[]>;
  replicaIds?: ReadonlySet<string>;
}

export class PodmanEndpoints {
  #index: Index | undefined;

  /** `uid` is that of a rootless user, and undefined for root. */
  constructor(
    private readonly hostId: string,
    private readonly uid: number | undefined,
    private readonly cluster: Pick<ClusterSide, 'share'>,
  ) {}

  /** For root, they include those of other CNI runtimes, which only Podman's list tells apart. */
  get ids(): ReadonlySet<string> {
    return this.#current.ids;
  }

  isOwn(endpointId: string): boolean {
    return endpointId.startsWith(cniIdStart) && uidOf(endpointId) === this.uid;
  }

  isReplica(endpointId: string): boolean {
    const index = this.#current;
    return (index.replicaIds ??= replicaIds(index.share)).has(endpointId);
  }

  of(containerId: string): ContainerEndpoint[] {
    const { interfaces, byDigest } = this.#current;
    return interfaces
      .flatMap((name) => byDigest.get(interfaceDigest(containerId, name)) ?? [])
      .map(({ id, networkId, mac, sandbox }) => ({
        id,
        networkId,
        mac,
        defaultName: defaultName(id),
        calledNetns: sandbox?.netns ?? '',
        traits: { isListed: true },
      }));
  }

  get #current(): Index {
    const share = this.cluster.share();
    if (this.#index?.share === share) return this.#index;
    const own = share.endpoints.filter(({ host, id }) => host === this.hostId && this.isOwn(id));
    return (this.#index = {
      share,
      ids: new Set(own.map(({ id }) => id)),
      interfaces: [...new Set(own.map(({ sandbox }) => sandbox?.interface ?? ''))],
      byDigest: Map.groupBy(own, ({ id }) => interfaceDigestIn(id)),
    });
  }
}
