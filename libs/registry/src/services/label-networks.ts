// A container has its label `skein.publish` in each of its networks. Decides which of them gets
// the ports. Invariant (P10): never one whose policy is weaker than that of another.

import { append } from '@skein/basics';
import { formatPort, strictness, type PublishedPort } from '@skein/share';
import type { EndpointEntry, EntryState, NetworkEntry } from '../state/entries';

/** Leaves out the endpoints whose container has a network that comes first. */
export function inChosenNetworks(
  state: EntryState,
  endpoints: readonly EndpointEntry[],
  portsOf: (endpoint: EndpointEntry) => readonly PublishedPort[],
): EndpointEntry[] {
  // Docker tells the name of a container before its id.
  const byName = Map.groupBy(endpoints, ({ host, name }) => `${host} ${name}`);
  const byId = new Map<string, EndpointEntry[]>();
  // A container that starts or stops has only some of its endpoints. Its host keeps the others.
  const withKept = endpoints.length > 0 ? [...endpoints, ...state.allKept()] : [];
  for (const endpoint of withKept)
    if (endpoint.container !== undefined) append(byId, endpoint.container.id, endpoint);
  return endpoints.filter((endpoint) => {
    const ofContainer = [
      ...(byName.get(`${endpoint.host} ${endpoint.name}`) ?? []),
      ...(byId.get(endpoint.container?.id ?? '') ?? []),
    ];
    if (ofContainer.every(({ networkId }) => networkId === endpoint.networkId)) return true;
    return chosenAmong(state, ofContainer, portsOf(endpoint)) === endpoint.networkId;
  });
}

/**
 * Only the network with a container's default route shows it the addresses of its clients. A port
 * that moves resets its connections, so it stays where any backend has that route.
 */
function chosenAmong(
  state: EntryState,
  ofContainer: readonly EndpointEntry[],
  ports: readonly PublishedPort[],
): string | undefined {
  const asked = ports.map(formatPort);
  const holders = [...state.publishedServices()].filter(({ published }) =>
    published?.ports.some((port) => asked.includes(formatPort(port))),
  );
  const settled = holders.filter(({ members }) => members.values().some(hasDefaultRoute));
  const preferred = [settled, ofContainer.filter(hasDefaultRoute), holders];
  const rankOf = ({ id }: NetworkEntry): number => {
    const at = preferred.findIndex((some) => some.some(({ networkId }) => networkId === id));
    return at === -1 ? preferred.length : at;
  };
  const networks = ofContainer.flatMap(({ networkId }) => state.network(networkId) ?? []);
  const [first] = networks.sort(
    (one, other) =>
      Number(one.internal) - Number(other.internal) ||
      strictness(other) - strictness(one) ||
      rankOf(one) - rankOf(other) ||
      Number(other.outbound === true) - Number(one.outbound === true) ||
      (one.name < other.name ? -1 : 1),
  );
  return first?.id;
}

function hasDefaultRoute({ defaultRoutes }: EndpointEntry): boolean {
  return defaultRoutes !== undefined;
}
