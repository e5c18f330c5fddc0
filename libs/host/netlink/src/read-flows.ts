// Reads the flows that rules have counted in a namespace, and the connections that are open there.

import type { CountedFlow, FlowElement, FlowReading, FlowRequest, Protocol } from '@skein/kernel';
import { ipText, protocolNumbers } from './codec';
import { getConnections, parseConnection, type SocketAddress } from './connection-messages';
import { NETLINK } from './netlink-socket';
import { readCountedElements, readCounters, type CountedElement } from './nft-objects';
import type { Open, OpenNamespace } from './open-namespace';
import { socketsOf, TCP, visitSockets } from './socket-messages';

const prefix = 'sk-flows-';
/** As many as a set of the kernel counts. One container cannot take the room of all others. */
const maxOpenFlows = 8_192;
const maxOpenOfSource = maxOpenFlows / 4;

export async function readFlows(open: Open, request: FlowRequest): Promise<FlowReading> {
  const { netns, table } = request;
  using namespace = open(netns);
  if (namespace === undefined) return { elements: [], counters: {}, open: [] };
  using socket = namespace.openSocket(NETLINK.NETFILTER);
  const counters = (await readCounters(socket, { netns, table }))
    .filter(({ name }) => name.startsWith(prefix))
    .map(({ name, counted }) => [name, counted?.packets ?? 0] as const);
  return {
    counters: Object.fromEntries(counters),
    elements: (await readCountedElements(socket, table, prefix)).map(flowOf),
    ...(request.open ? await openFlows(open, namespace, request.open) : { open: [] }),
  };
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
): Promise<Pick<FlowReading, 'open' | 'openAsCalled' | 'missedOpen'>> {
  const flows = new OpenFlows();
  const asCalled = new OpenFlows();
  using socket = namespace.openSocket(NETLINK.NETFILTER);
  const parse = (body: Buffer) => parseConnection(body, () => true);
  for await (const batch of socket.batches(getConnections, parse)) {
    for (const { protocol, client, target, destination, ...state } of batch) {
      if (state.isPickedUp || state.isOpening) continue;
      if (target !== undefined && !state.isMapped)
        asCalled.add('tracked', protocol, client, destination);
      flows.add('tracked', protocol, client, target ?? destination);
    }
  }
  for (const { sandbox, addresses } of sandboxes) {
    using inside = open(sandbox);
    if (inside !== undefined) await addAccepted(flows, inside, addresses);
  }
  return { open: flows.list(), openAsCalled: asCalled.list(), missedOpen: flows.missed };
}

async function addAccepted(flows: OpenFlows, sandbox: OpenNamespace, addresses: readonly string[]) {
  const listening = await socketsOf(sandbox, 'tcp', [TCP.LISTEN]);
  const ports = new Set(listening.map(({ local }) => local.port));
  if (ports.size === 0) return;
  await visitSockets(sandbox, 'tcp', [TCP.ESTABLISHED], (batch) => {
    for (const { local, remote } of batch) {
      const isOfNetwork = addresses.includes(local.address) && !addresses.includes(remote.address);
      if (isOfNetwork && ports.has(local.port)) flows.add('accepted', 'tcp', remote, local);
    }
  });
}

type Witness = 'tracked' | 'accepted';

/** Counts the connections of each flow. One that is both tracked and accepted counts once. */
class OpenFlows {
  missed = 0;
  readonly #flows = new Map<string, Omit<CountedFlow, 'count'> & Record<Witness, number>>();
  readonly #countOfSource = new Map<string, number>();

  add(witness: Witness, name: Protocol, client: SocketAddress, server: SocketAddress): void {
    const { address: source } = client;
    const { address: destination, port } = server;
    const protocol = protocolNumbers[name];
    const key = `${source} ${destination} ${protocol} ${port}`;
    let flow = this.#flows.get(key);
    if (flow === undefined) {
      const count = this.#countOfSource.get(source) ?? 0;
      if (this.#flows.size >= maxOpenFlows || count >= maxOpenOfSource) {
        this.missed += 1;
        return;
      }
      flow = { source, destination, protocol, port, tracked: 0, accepted: 0 };
      this.#flows.set(key, flow);
      this.#countOfSource.set(source, count + 1);
    }
    flow[witness] += 1;
  }

  list(): CountedFlow[] {
    return [...this.#flows.values()].map(({ tracked, accepted, ...flow }) => ({
      ...flow,
      count: Math.max(tracked, accepted),
    }));
  }
}
