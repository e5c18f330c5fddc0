// Ends the connections of a network that a judge refuses. It reads their direction as the firewall
// does (libs/host/dataplane/src/policy/policy.ts). It takes a few at a time and keeps none that is
// allowed, so its memory does not grow with the traffic.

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
import { NETLINK, type NetlinkSocket } from './netlink-socket';
import type { OpenNamespace } from './open-namespace';
import { TCP, visitSockets } from './socket-messages';
import { wakeClients, type Waking } from './wake-clients';

/** Returns for each opening whether it is refused. */
export type AskJudge = (openings: readonly Opening[]) => Promise<readonly boolean[]>;

/** A sweep remembers this many verdicts, since most connections share their opening with others. */
const maxVerdicts = 1_024;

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

function openingsOf(connection: Connection): Opening[] {
  const { protocol, client, destination, target: server = destination } = connection;
  if (connection.isMidway) return openingsByPorts(client, server);
  const mayBeReversed = connection.isAnswered && !isClientPort(client) && isClientPort(server);
  return [
    opening(protocol, client, server),
    ...(mayBeReversed ? [opening(protocol, server, client)] : []),
  ];
}

/**
 * The first passes as a reply, and is translated like one. The second is invalid, so it passes as
 * it is.
 */
function wakingsOf({ source, destination, target: server = destination }: Connection): Waking[] {
  return [
    { client: source, destination: server },
    { client: server, destination: source },
  ];
}

export async function endRefused(
  machine: Machine,
  scope: ConnectionScope,
  ask: AskJudge,
): Promise<void> {
  await inside(machine, scope.netns, (namespace) =>
    namespace.withSocket(NETLINK.NETFILTER, async (socket) => {
      const verdicts = new Verdicts(socket, scope, ask);
      const untracked = await refusedSockets(machine, scope, verdicts);
      await namespace.withSocket(NETLINK.NETFILTER, async (listing) => {
        // With those that were just reset: one end may not know yet.
        const parse = (body: Buffer) => parseConnection(body, () => true, true);
        for await (const part of listing.parts(getConnections, parse)) {
          if (untracked.size > 0) for (const tracked of part) forgetSockets(untracked, tracked);
          const refused = await verdicts.refusedAmong(part, openingsOf);
          // An entry that stays would keep the other end from opening a flow with the same ports.
          socket.run(...refused.filter(({ protocol }) => protocol === 'udp').map(removalOf));
          const streams = refused.filter(({ protocol }) => protocol === 'tcp');
          await wakeClients(machine.libc, namespace, streams.flatMap(wakingsOf));
        }
      });
      await wakeClients(machine.libc, namespace, wakingsOfPairs(untracked));
    }),
  );
}

class Verdicts {
  /** Whether an opening is refused, by its text. */
  readonly #known = new Map<string, boolean>();

  constructor(
    private readonly socket: NetlinkSocket,
    private readonly scope: ConnectionScope,
    private readonly ask: AskJudge,
  ) {}

  /** Returns the items that have only refused openings. */
  async refusedAmong<T>(items: readonly T[], openingsIn: (item: T) => Opening[]): Promise<T[]> {
    if (this.#known.size > maxVerdicts) this.#known.clear();
    const unknown = new Map<string, Opening>();
    const texts = items.map((item) =>
      openingsIn(item).map((one) => {
        const text = textOf(one);
        if (!this.#known.has(text)) unknown.set(text, one);
        return text;
      }),
    );
    const refused = await this.#judge([...unknown.values()]);
    for (const [text, one] of unknown) this.#known.set(text, refused.has(one));
    return items.filter((_, at) => texts[at]?.every((text) => this.#known.get(text)));
  }

  /** Only a refused opening is worth a request for its learned numbers. */
  async #judge(openings: readonly Opening[]): Promise<Set<Opening>> {
    const verdicts = openings.length === 0 ? [] : await this.ask(openings);
    const refused = new Set(openings.filter((_, at) => verdicts[at]));
    // The maps are read after the connection, since an address is learned before it.
    const maps = new LearnedMaps(this.socket, this.scope.table);
    const pairs = new Map([...refused].map((one) => [pairKey(one), one] as const));
    const learned = new Map([...pairs].map(([key, pair]) => [key, maps.numbersOf(pair)]));
    const doubtful = [...refused].filter((one) => learned.get(pairKey(one))?.length);
    if (doubtful.length === 0) return refused;
    const again = await this.ask(
      doubtful.map((one) => ({ ...one, learned: learned.get(pairKey(one)) })),
    );
    for (const [at, one] of doubtful.entries()) if (!again[at]) refused.delete(one);
    return refused;
  }
}

async function inside<T>(
  { open }: Machine,
  netns: string,
  work: (namespace: OpenNamespace) => Promise<T>,
): Promise<T | undefined> {
  const namespace = open(netns);
  return namespace && work(namespace).finally(() => namespace.close());
}

/** Returns the `pairOf` of each socket in the sandboxes that is refused unless it is tracked. */
async function refusedSockets(
  machine: Machine,
  { sandboxes }: ConnectionScope,
  verdicts: Verdicts,
): Promise<Set<string>> {
  const pairs = new Set<string>();
  for (const { path, addresses } of sandboxes) {
    await inside(machine, path, (sandbox) =>
      visitSockets(sandbox, 'tcp', [TCP.ESTABLISHED], async (part) => {
        const own = part.filter(
          ({ local, remote }) =>
            addresses.includes(local.address) && !addresses.includes(remote.address),
        );
        const refused = await verdicts.refusedAmong(own, ({ local, remote }) =>
          openingsByPorts(local, remote),
        );
        for (const { local, remote } of refused) pairs.add(pairOf(local, remote));
      }),
    );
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
