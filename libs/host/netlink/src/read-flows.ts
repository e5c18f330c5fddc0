// Reads the flows that rules have counted in a namespace, and the connections that are open there.

import type { CountedFlow, FlowElement, FlowReading, FlowRequest } from '@skein/kernel';
import { ipText } from './codec';
import { getConnections, parseConnection, type SocketAddress } from './connection-messages';
import { NETLINK } from './netlink-socket';
import { readCountedElements, readCounters, type CountedElement } from './nft-objects';
import type { Open, OpenNamespace } from './open-namespace';
import { socketsOf, TCP } from './socket-messages';

const prefix = 'sk-flows-';
const protocolNumbers = { tcp: 6, udp: 17 };

export async function readFlows(open: Open, request: FlowRequest): Promise<FlowReading> {
  const { netns, table } = request;
  const namespace = open(netns);
  if (namespace === undefined) return { elements: [], counters: {}, open: [] };
  try {
    const counted = await namespace.withSocket(NETLINK.NETFILTER, async (socket) => {
      const counters = (await readCounters(socket, { netns, table }))
        .filter(({ name }) => name.startsWith(prefix))
        .map(({ name, counted }) => [name, counted?.packets ?? 0] as const);
      const elements = await readCountedElements(socket, table, prefix);
      return { counters: Object.fromEntries(counters), elements: elements.map(flowOf) };
    });
    return {
      ...counted,
      ...(request.open ? await openFlows(open, namespace, request.open) : { open: [] }),
    };
  } finally {
    namespace.close();
  }
}

/** The key is two addresses, the protocol, and perhaps a port. Each field starts at a multiple of four bytes. */
function flowOf({ key, ...element }: CountedElement): FlowElement {
  const size = key.length > 16 ? 16 : 4;
  const port = key.length > 2 * size + 4 ? key.readUInt16BE(2 * size + 4) : undefined;
  return {
    ...element,
    source: ipText(key.subarray(0, size)),
    destination: ipText(key.subarray(size, 2 * size)),
    protocol: key[2 * size] ?? 0,
    ...(port !== undefined && { port }),
  };
}

/**
 * The namespace knows a connection only if it was tracking when that began. Of an earlier one, it may not have seen a packet, or may take
 * the server for the client. The server's sockets tell the truth about those.
 */
async function openFlows(
  open: Open,
  namespace: OpenNamespace,
  sandboxes: NonNullable<FlowRequest['open']>,
): Promise<Pick<FlowReading, 'open' | 'openAsCalled'>> {
  const flows = new OpenFlows();
  const asCalled = new OpenFlows();
  await namespace.withSocket(NETLINK.NETFILTER, (socket) =>
    socket.list(getConnections, (body) => {
      const found = parseConnection(body, () => true);
      if (found === undefined || found.isPickedUp || found.isOpening) return undefined;
      const { protocol, client, target, destination } = found;
      if (target !== undefined) asCalled.add(protocolNumbers[protocol], client, destination);
      return flows.add(protocolNumbers[protocol], client, target ?? destination);
    }),
  );
  for (const { sandbox, addresses } of sandboxes) {
    const inside = open(sandbox);
    if (inside === undefined) continue;
    const sockets = await socketsOf(inside, 'tcp', [TCP.LISTEN, TCP.ESTABLISHED]).finally(() =>
      inside.close(),
    );
    const listening = sockets.filter(({ state }) => state === TCP.LISTEN);
    const ports = new Set(listening.map(({ local }) => local.port));
    for (const { state, local, remote } of sockets) {
      const isAccepted = state === TCP.ESTABLISHED && ports.has(local.port);
      if (isAccepted && addresses.includes(local.address) && !addresses.includes(remote.address))
        flows.add(protocolNumbers.tcp, remote, local);
    }
  }
  return { open: flows.list(), openAsCalled: asCalled.list() };
}

/** Counts each connection once, however often it is added. */
class OpenFlows {
  readonly #flows = new Map<string, Omit<CountedFlow, 'count'> & { clientPorts: Set<number> }>();

  add(protocol: number, client: SocketAddress, server: SocketAddress): undefined {
    const [source, destination, port] = [client.address, server.address, server.port];
    const key = `${source} ${destination} ${protocol} ${port}`;
    const flow = this.#flows.get(key) ?? {
      source,
      destination,
      protocol,
      port,
      clientPorts: new Set(),
    };
    this.#flows.set(key, flow);
    flow.clientPorts.add(client.port);
  }

  list(): CountedFlow[] {
    return [...this.#flows.values()].map(({ clientPorts, ...flow }) => ({
      ...flow,
      count: clientPorts.size,
    }));
  }
}
