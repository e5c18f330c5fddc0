// Which backends of a host still serve, and how many connections the withdrawn ones have left. `skein host drain --traffic` waits for that.

import { countConnectionsContract, maxListedHoldings, type HostBackends } from '@skein/contracts';
import type { RequestContext } from '@skein/messaging';
import type { Feeds } from '../feeds/feeds';
import type { Needs } from '../needs';
import type { HostEntry } from '../state/entries';
import type { FreshView } from '../state/fresh-view';

export interface HostBackendsOptions extends Needs<'view' | 'messenger'> {
  readonly feeds: Pick<Feeds, 'programmed'>;
}

/** The caller asks again, so a slow host need not be waited for long. */
const waitMs = 1_000;

export async function hostBackends(
  { view, feeds, messenger }: HostBackendsOptions,
  reference: string,
  context: RequestContext,
): Promise<HostBackends> {
  const host = await view.findHost(reference, context.deadline);
  // Waits for the hosts before it counts, since a host that is behind may still open new connections.
  const programmed = await Promise.all(
    [...view.state.networksOf(host.id)].map((id) =>
      feeds.programmed(id, () => view.state.hostsOf(id).ids(), host.revision, waitMs),
    ),
  );
  const backends = backendsOn(host, view);
  const serving = backends.filter(({ reason }) => reason === undefined);
  // An endpoint that still serves under another name keeps getting connections.
  const staying = new Set(serving.map(({ id }) => id));
  const drained = new Map(
    backends
      .filter(({ id, reason }) => reason === 'host_drained' && !staying.has(id))
      .map(({ id, names }) => [id, names]),
  );
  const options = { instance: host.id, requestId: context.requestId };
  const request = { endpointIds: [...drained.keys()] };
  const { connections } =
    drained.size === 0
      ? { connections: [] }
      : await messenger.request(countConnectionsContract, request, options);
  const withdrawn = [...drained.values()]
    .map((names, at) => ({ ...names, connections: connections[at] ?? 0 }))
    .sort((one, other) => other.connections - one.connections);
  return {
    serving: serving.slice(0, maxListedHoldings).map(({ names }) => names),
    withdrawn: withdrawn.slice(0, maxListedHoldings),
    connections: withdrawn.reduce((sum, each) => sum + each.connections, 0),
    behind: [...new Set(programmed.flatMap(({ behind }) => behind))].sort(),
  };
}

function backendsOn({ id: hostId }: HostEntry, { state }: FreshView) {
  return [...state.networksOf(hostId)].flatMap((networkId) => {
    const network = state.network(networkId)?.name ?? networkId;
    return [...state.servicesOf(networkId).values()].flatMap((service) =>
      service
        .describe()
        .backends.filter(({ endpoint }) => endpoint.host === hostId)
        .map(({ endpoint: { id, name, shared }, reason }) => ({
          id,
          reason,
          names: { network, service: service.name, endpoint: shared?.name ?? name },
        })),
    );
  });
}
