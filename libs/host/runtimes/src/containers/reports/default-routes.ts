// Reports in which families the default route of a sandbox uses its endpoint. Only then can the endpoint answer clients outside its
// network at their own addresses. Any program may change the route, so it is read again and again, but only in networks with such clients.

import type { ClusterSide, Part, ShareChanges } from '@skein/agent';
import type { ShareEndpoint } from '@skein/contracts';
import { every } from '@skein/basics';
import type { Needs } from '../../needs';
import { hasOutsideClients, routesField } from '../sandboxes';

const tickMs = 250;
/** A runtime connects the other networks of a new container within this time. Its route is read at each tick meanwhile. */
const youngMs = 5_000;
/** How many of the other sandboxes are read at a tick. One takes about 0.2 ms. */
const readsPerTick = 25;
const leastRoundMs = 1_000;

export class DefaultRoutes implements Part {
  /** When each endpoint was first seen and last read. */
  #watched = new Map<string, { readonly sinceMs: number; readAtMs: number }>();
  readonly #reporting = new Set<string>();
  #isShareNew = true;
  #cancel: (() => void) | undefined;

  constructor(private readonly options: Needs<'hostId' | 'endpoints' | 'time' | 'logger'>) {}

  stop(): void {
    this.#cancel?.();
  }

  shareChanged(changes: ShareChanges | null): void {
    const { endpoints, time } = this.options;
    // Only the endpoints of this host have a sandbox.
    const sandboxes = changes?.endpoints.filter(
      ({ before, after }) => before?.sandbox ?? after?.sandbox,
    );
    if (sandboxes?.length === 0) return;
    this.#isShareNew = true;
    this.#cancel ??= every(time, tickMs, () => this.#tick(endpoints.side));
  }

  #tick(cluster: ClusterSide): void {
    const nowMs = this.options.time.monotonicMs();
    if (this.#isShareNew) this.#readShare(cluster, nowMs);
    if (this.#watched.size === 0) {
      this.#cancel?.();
      this.#cancel = undefined;
    }
    const oldestFirst = [...this.#watched].sort(
      ([, one], [, other]) => one.readAtMs - other.readAtMs,
    );
    for (const [at, [id, watched]] of oldestFirst.entries()) {
      const isDue = at < readsPerTick && nowMs - watched.readAtMs >= leastRoundMs;
      const endpoint = cluster.committed(id);
      if (endpoint === undefined || !(isDue || nowMs - watched.sinceMs < youngMs)) continue;
      watched.readAtMs = nowMs;
      void this.#report(cluster, endpoint);
    }
  }

  #readShare(cluster: ClusterSide, nowMs: number): void {
    this.#isShareNew = false;
    const { networks: all, endpoints } = cluster.share();
    const networks = new Map(
      all.filter((each) => hasOutsideClients(each, true)).map((each) => [each.id, each]),
    );
    const own = (networks.size === 0 ? [] : endpoints).filter(
      ({ networkId, sandbox, hostPorts }) =>
        sandbox !== undefined &&
        hasOutsideClients(networks.get(networkId), hostPorts !== undefined),
    );
    this.#watched = new Map(
      own.map(({ id }) => [id, this.#watched.get(id) ?? { sinceMs: nowMs, readAtMs: 0 }]),
    );
  }

  async #report(cluster: ClusterSide, endpoint: ShareEndpoint): Promise<void> {
    const { hostId: host, logger } = this.options;
    const { id: endpointId, networkId, sandbox, mac, defaultRoutes: known = [] } = endpoint;
    if (this.#reporting.has(endpointId)) return;
    this.#reporting.add(endpointId);
    try {
      const { defaultRoutes = known } = await routesField(
        cluster.share().networks.find(({ id }) => id === networkId),
        sandbox?.netns,
        mac,
        { hasHostPorts: endpoint.hostPorts !== undefined },
      );
      if (defaultRoutes.join() === known.join()) return;
      await cluster.describe({ host, network: networkId, endpointId, defaultRoutes });
    } catch (thrown) {
      const facts = { endpoint: endpointId, fault: String(thrown) };
      logger.debug(facts, 'failed to report a default route');
    } finally {
      this.#reporting.delete(endpointId);
    }
  }
}
