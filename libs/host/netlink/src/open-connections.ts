// Lists and ends the connections of a network. It reads their direction as the firewall does (libs/host/dataplane/src/policy/policy.ts).

import { firstClientPort, type ConnectionScope, type Opening, type Protocol } from '@skein/kernel';
import type { Machine } from './change-run';
import type { Request } from './codec';
import { getConnections, parseConnection, type SocketAddress } from './connection-messages';
import { maxRequestsPerSend, NETLINK } from './netlink-socket';
import type { OpenNamespace } from './open-namespace';
import { pause } from './pause';
import { socketsOf, TCP } from './socket-messages';
import { wakeClients, type Waking } from './wake-clients';
import { LearnedMaps, pairKey } from './learned-maps';

interface OpenConnection {
  readonly openings: readonly Opening[];
  readonly wakings: readonly Waking[];
  readonly removal?: Request;
}

const textOf = ({ client, server, protocol, port }: Opening): string =>
  `${client} ${server} ${protocol} ${port}`;
const pairOf = (one: SocketAddress, other: SocketAddress): string =>
  `${one.address} ${one.port} ${other.address} ${other.port}`;
const isClientPort = ({ port }: SocketAddress): boolean => port >= firstClientPort;

function opening(protocol: Protocol, client: SocketAddress, server: SocketAddress): Opening {
  return { client: client.address, server: server.address, protocol, port: server.port };
}

function openingsByPorts(one: SocketAddress, other: SocketAddress): Opening[] {
  return [
    ...(isClientPort(one) || !isClientPort(other) ? [opening('tcp', one, other)] : []),
    ...(isClientPort(other) || !isClientPort(one) ? [opening('tcp', other, one)] : []),
  ];
}

export async function listOpenings(machine: Machine, scope: ConnectionScope): Promise<Opening[]> {
  const found = await inside(machine, scope.netns, (at) => connectionsIn(machine, at, scope));
  const all = found?.flatMap(({ openings }) => openings) ?? [];
  // The maps are read last, since an address is learned before its first connection.
  const learned = await inside(machine, scope.netns, (namespace) =>
    namespace.withSocket(NETLINK.NETFILTER, async (socket) =>
      new LearnedMaps(socket, scope.table).read(),
    ),
  );
  return [...new Map(all.map((each) => [textOf(each), each])).values()].map((each) => ({
    ...each,
    learned: learned?.get(pairKey(each))?.numbers,
  }));
}

export async function endConnections(
  machine: Machine,
  scope: ConnectionScope,
  refused: readonly Opening[],
): Promise<void> {
  const texts = new Set(refused.map(textOf));
  await inside(machine, scope.netns, async (namespace) => {
    const ended = (await connectionsIn(machine, namespace, scope)).filter(({ openings }) =>
      openings.every((each) => texts.has(textOf(each))),
    );
    const removals = ended.flatMap(({ removal }) => removal ?? []);
    await namespace.withSocket(NETLINK.NETFILTER, async (socket) => {
      for (let at = 0; at < removals.length; at += maxRequestsPerSend) {
        socket.run(...removals.slice(at, at + maxRequestsPerSend));
        await pause();
      }
    });
    const wakings = ended.flatMap((each) => each.wakings);
    await wakeClients(machine.libc, namespace, wakings);
  });
}

async function inside<T>(
  { open }: Machine,
  netns: string,
  work: (namespace: OpenNamespace) => Promise<T>,
): Promise<T | undefined> {
  const namespace = open(netns);
  return namespace && work(namespace).finally(() => namespace.close());
}

async function connectionsIn(
  machine: Machine,
  namespace: OpenNamespace,
  { sandboxes }: ConnectionScope,
): Promise<OpenConnection[]> {
  // With those that were just reset: one end may not know yet.
  const tracked = await namespace.withSocket(NETLINK.NETFILTER, (socket) =>
    socket.list(getConnections, (body) => parseConnection(body, () => true, true)),
  );
  const known = new Set<string>();
  const found = tracked.map((each): OpenConnection => {
    const { protocol, client, destination, target: server = destination, source, removal } = each;
    if (sandboxes.length > 0 && protocol === 'tcp')
      known.add(pairOf(client, destination)).add(pairOf(server, source));
    const mayBeReversed = each.isAnswered && !isClientPort(client) && isClientPort(server);
    const openings = each.isMidway
      ? openingsByPorts(client, server)
      : [
          opening(protocol, client, server),
          ...(mayBeReversed ? [opening(protocol, server, client)] : []),
        ];
    // An entry that stays would keep the other end from opening a flow with the same ports.
    if (protocol === 'udp') return { openings, wakings: [], removal };
    // The first passes as a reply, and is translated like one. The second is invalid, so it passes as it is.
    const wakings = [
      { client: source, destination: server },
      { client: server, destination: source },
    ];
    return { openings, wakings };
  });
  for (const { path, addresses } of sandboxes) {
    const sockets = await inside(machine, path, (at) => socketsOf(at, 'tcp', [TCP.ESTABLISHED]));
    for (const { local, remote } of sockets ?? []) {
      const isOfNetwork = addresses.includes(local.address) && !addresses.includes(remote.address);
      if (!isOfNetwork || known.has(pairOf(local, remote))) continue;
      const wakings = [{ client: local, destination: remote }];
      found.push({ openings: openingsByPorts(local, remote), wakings });
    }
  }
  return found;
}
