// A container has its label `skein.publish` in each of its networks. Decides which of them gets
// the ports. Invariant (P10): never one whose policy is weaker than that of another.

import { append } from '@skein/basics';
import { formatPort, strictness, type PublishedPort } from '@skein/share';
import type { EndpointEntry, EntryState } from '../state/entries';

/** Leaves out the endpoints whose container has a network that comes first. */
export function inChosenNetworks(
  state: EntryState,
  endpoints: readonly EndpointEntry[],
  portsOf: (endpoint: EndpointEntry) => readonly PublishedPort[],
): EndpointEntry[] {
  // Docker tells the name of a container before its id.
  const byName = Map.groupBy(endpoints, ({ host, name }) => `${host} ${name}`);
  const byId = new Map<string, string[]>();
  // A container that starts or stops has only some of its endpoints. Its host keeps the others.
  const withKept = endpoints.length > 0 ? [...endpoints, ...state.allKept()] : [];
  for (const { container, networkId } of withKept)
    if (container?.id !== undefined) append(byId, container.id, networkId);
  return endpoints.filter((endpoint) => {
    const networkIds = new Set([
      ...(byName.get(`${endpoint.host} ${endpoint.name}`) ?? []).map(({ networkId }) => networkId),
      ...(byId.get(endpoint.container?.id ?? '') ?? []),
    ]);
    if (networkIds.size === 1) return true;
    return chosenAmong(state, networkIds, portsOf(endpoint)) === endpoint.networkId;
  });
}

/** A port that moves resets its connections, so only a stricter policy moves it. */
function chosenAmong(
  state: EntryState,
  networkIds: ReadonlySet<string>,
  ports: readonly PublishedPort[],
): string | undefined {
  const asked = ports.map(formatPort);
  const holders = [...state.publishedServices()]
    .filter(({ published }) => published?.ports.some((port) => asked.includes(formatPort(port))))
    .map(({ networkId }) => networkId);
  const networks = [...networkIds].flatMap((id) => state.network(id) ?? []);
  const [first] = networks.sort(
    (one, other) =>
      Number(one.internal) - Number(other.internal) ||
      strictness(other) - strictness(one) ||
      Number(holders.includes(other.id)) - Number(holders.includes(one.id)) ||
      Number(other.outbound === true) - Number(one.outbound === true) ||
      (one.name < other.name ? -1 : 1),
  );
  return first?.id;
}
