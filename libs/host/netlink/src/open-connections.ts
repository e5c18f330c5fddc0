// Ends the connections of a network that a judge refuses. It reads their direction as the firewall
// does (libs/host/dataplane/src/policy/policy.ts). It takes a few at a time and keeps none that is
// allowed, so its memory does not grow with the traffic. `track` shows older connections to the
// connection tracking.

import { address, cidr, contains } from '@skein/ip';
import { firstClientPort, type ConnectionScope, type Opening, type Protocol } from '@skein/kernel';
import type { Machine } from './change-run';
import {
  getConnections,
  parseConnection,
  removalOf,
  type Connection,
  type SocketAddress,
} from './connection-messages';
import { LearnedMaps, pairKey } from './learned-maps';
import { NETLINK } from './netlink-socket';
import { socketsOf, TCP, visitSockets } from './socket-messages';
import { deafness, noteWaking, wakeClients, type Waking } from './wake-clients';

/** Returns for each opening whether it is refused. */
export type AskJudge = (openings: readonly Opening[]) => Promise<readonly boolean[]>;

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

function openingsOf(connection: Connection): Opening[] {
  const { protocol, client, destination, target: server = destination } = connection;
  if (connection.isMidway) return openingsByPorts(client, server);
  const tracked = opening(protocol, client, server);
  if (protocol === 'tcp') return [tracked];
  const mayBeReversed = connection.isAnswered && !isClientPort(client) && isClientPort(server);
  return mayBeReversed ? [tracked, opening(protocol, server, client)] : [tracked];
}

/**
 * The kernel does not translate its reset for a bridged packet, and not every host may write the
 * header instead. Without its entry, a connection to a service is reset by the balancer.
 */
function isToService({ client, source, target, isMapped }: Connection): boolean {
  return target !== undefined && !isMapped && client.address === source.address;
}

/**
 * While the entry exists, the first passes as a reply, and is translated like one. The second is
 * invalid, so it passes as it is.
 */
function wakingsOf(connection: Connection): Waking[] {
  const { source, destination, target: server = destination } = connection;
  return [
    { client: source, destination: isToService(connection) ? destination : server },
    { client: server, destination: source },
  ];
}

export async function endRefused(
  machine: Machine,
  scope: ConnectionScope,
  ask: AskJudge,
): Promise<void> {
  await deafness(scope.netns);
  using namespace = machine.open(scope.netns);
  if (namespace === undefined) return;
  using socket = namespace.openSocket(NETLINK.NETFILTER);
  const judge = new Judge(new LearnedMaps(socket, scope.table), ask);
  const untracked = await refusedSockets(machine, scope, judge);
  using listing = namespace.openSocket(NETLINK.NETFILTER);
  // With those that were just reset: one end may not know yet.
  const parse = (body: Buffer) => parseConnection(body, () => true, 'reset');
  for await (const batch of listing.batches(getConnections, parse)) {
    if (untracked.size > 0) for (const tracked of batch) forgetSockets(untracked, tracked);
    const refused = await judge.refusedAmong(batch, openingsOf);
    if (refused.length === 0) continue;
    // An entry that stays would keep the other end from opening a flow with the same ports.
    const removed = refused.filter((one) => one.protocol === 'udp' || isToService(one));
    socket.run(...removed.map(removalOf));
    const streams = refused.filter(({ protocol }) => protocol === 'tcp');
    await wakeClients(machine.libc, namespace, streams.flatMap(wakingsOf));
  }
  await wakeClients(machine.libc, namespace, wakingsOfPairs(untracked));
}

export async function forgetOutbound(machine: Machine, netns: string, ask: AskJudge) {
  const parse = (body: Buffer): Connection | undefined => {
    const found = parseConnection(body, () => true);
    return found?.target || found?.source.address === found?.client.address ? undefined : found;
  };
  using namespace = machine.open(netns);
  if (namespace === undefined) return;
  using listing = namespace.openSocket(NETLINK.NETFILTER);
  for await (const batch of listing.batches(getConnections, parse)) {
    const openings = batch.map(({ protocol, client, destination, source }) => {
      return { ...opening(protocol, client, destination), sentAs: source.address };
    });
    const verdicts = openings.length === 0 ? [] : await ask(openings);
    const stale = batch.filter((_, at) => verdicts[at]);
    if (stale.length === 0) continue;
    using socket = namespace.openSocket(NETLINK.NETFILTER);
    socket.run(...stale.map(removalOf));
    machine.fastPath.forgetFlows();
  }
}

export async function track(
  machine: Machine,
  scope: ConnectionScope,
  subnets: readonly string[],
): Promise<void> {
  const waking = wakeBothEnds(machine, scope, subnets);
  noteWaking(scope.netns, waking);
  await waking;
}

/** Returns whether the sandboxes have any connection into the subnets. */
async function wakeBothEnds(
  machine: Machine,
  { netns, sandboxes }: ConnectionScope,
  subnets: readonly string[],
): Promise<boolean> {
  let hasWoken = false;
  const prefixes = subnets.map((subnet) => cidr(subnet));
  const isInside = (end: SocketAddress): boolean =>
    prefixes.some((prefix) => contains(prefix, address(end.address)));
  for (const { path, addresses } of sandboxes) {
    using sandbox = machine.open(path);
    if (sandbox === undefined) continue;
    const listeners = await socketsOf(sandbox, 'tcp', [TCP.LISTEN]);
    const served = new Set(listeners.map(({ local }) => local.port));
    const isClient = (end: SocketAddress): boolean =>
      addresses.includes(end.address) && !served.has(end.port);
    await visitSockets(sandbox, 'tcp', [TCP.ESTABLISHED], async (batch) => {
      const wakings = batch
        .filter(({ local, remote }) => isClient(local) && isInside(remote))
        .flatMap(({ local, remote }): Waking[] => [
          { client: local, destination: remote },
          // Without an answer, the kernel would forget the connection after five minutes.
          { client: remote, destination: local },
        ]);
      hasWoken ||= batch.some(({ remote }) => isInside(remote));
      using namespace = machine.open(netns);
      if (namespace !== undefined) await wakeClients(machine.libc, namespace, wakings);
    });
  }
  return hasWoken;
}

class Judge {
  constructor(
    private readonly maps: LearnedMaps,
    private readonly ask: AskJudge,
  ) {}

  /** Returns the items that have only refused openings. */
  async refusedAmong<T>(items: readonly T[], openingsIn: (item: T) => Opening[]): Promise<T[]> {
    const ofItems = items.map(openingsIn);
    const refused = await this.#refused(ofItems.flat());
    return refused.size === 0
      ? []
      : items.filter((_, at) => ofItems[at]?.every((one) => refused.has(one)));
  }

  /** Only a refused opening is worth a request for its learned numbers. */
  async #refused(openings: readonly Opening[]): Promise<Set<Opening>> {
    const verdicts = openings.length === 0 ? [] : await this.ask(openings);
    const refused = new Set(openings.filter((_, at) => verdicts[at]));
    // The maps are read after the connection, since an address is learned before it.
    const pairs = new Map([...refused].map((one) => [pairKey(one), one] as const));
    const learned = new Map([...pairs].map(([key, pair]) => [key, this.maps.numbersOf(pair)]));
    const doubtful = [...refused].filter((one) => learned.get(pairKey(one))?.length);
    if (doubtful.length === 0) return refused;
    const again = await this.ask(
      doubtful.map((one) => ({ ...one, learned: learned.get(pairKey(one)) })),
    );
    for (const [at, one] of doubtful.entries()) if (!again[at]) refused.delete(one);
    return refused;
  }
}

/** Returns the `pairOf` of each socket in the sandboxes that is refused unless it is tracked. */
async function refusedSockets(
  machine: Machine,
  { sandboxes }: ConnectionScope,
  judge: Judge,
): Promise<Set<string>> {
  const pairs = new Set<string>();
  for (const { path, addresses } of sandboxes) {
    using sandbox = machine.open(path);
    if (sandbox === undefined) continue;
    await visitSockets(sandbox, 'tcp', [TCP.ESTABLISHED], async (batch) => {
      const own = batch.filter(
        ({ local, remote }) =>
          addresses.includes(local.address) && !addresses.includes(remote.address),
      );
      const refused = await judge.refusedAmong(own, ({ local, remote }) =>
        openingsByPorts(local, remote),
      );
      for (const { local, remote } of refused) pairs.add(pairOf(local, remote));
    });
  }
  return pairs;
}

function forgetSockets(pairs: Set<string>, tracked: Connection): void {
  const { protocol, client, source, destination, target: server = destination } = tracked;
  if (protocol !== 'tcp') return;
  pairs.delete(pairOf(client, destination));
  pairs.delete(pairOf(server, source));
}

function* wakingsOfPairs(pairs: Iterable<string>): Generator<Waking> {
  for (const pair of pairs) {
    const [local = '', localPort, remote = '', remotePort] = pair.split(' ');
    yield {
      client: { address: local, port: Number(localPort) },
      destination: { address: remote, port: Number(remotePort) },
    };
  }
}
