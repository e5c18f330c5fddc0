// Sends the same random packets through two networks, of which one has the fast path, and changes
// both in the same random ways. Prints where they differ; comparison.test.ts checks that.

import { setTimeout as delay } from 'node:timers/promises';
import { gatewayMac, serviceMac } from '@skein/dataplane';
import { seededRandom } from '@skein/swim';
import { frameOf, inVxlan, protocols, readFrame, tcpFlags, type End, type Packet } from './packets';
import {
  comparedTracking,
  endings,
  openings,
  requestSegments,
  type Segment,
} from './short-connection';
import { packetBarrier, Tap } from './tap';
import * as world from './twin-networks';
import {
  containers,
  twins,
  type Container,
  type Place,
  type Setup,
  type Twin,
} from './twin-networks';

export interface Comparison {
  /** The first step after which other packets have arrived with the cache than without it. */
  readonly difference?: { steps: string[]; fast: string[]; plain: string[] };
  readonly arrived: number;
  readonly damaged: number;
  /** How often the cache has forwarded a packet, and how often it has taken one from a card. */
  readonly cached: number;
  readonly fromCard: number;
  /**
   * How many packets of short connections have arrived, and how often the cache has forwarded one.
   * `untracked`: how many of the connections it has taken past the tracking of the server's host.
   */
  readonly short: { arrived: number; cached: number; untracked: number };
}

const seed = Number(process.env['SEED']);
const rounds = Number(process.env['ROUNDS']);
const packetsOfBatch = 40;
const connectionsOfBatch = 6;
/** The first fits both MTUs, and the rules lower the last for both. */
const segmentSizes = [1_200, 1_380, 1_460];
/** An entry counts from the next tick of the kernel's clock on, which ticks at least this often. */
const tickMs = 11;

/** Some rules allow only the port 80. */
const otherPort = 81;

const random = seededRandom(seed);
const below = (limit: number): number => Math.floor(random() * limit);
const pick = <T>(choices: readonly T[]): T => choices[below(choices.length)] as T;
const seldom = <T>(odd: readonly T[], usual: T): T => (below(25) === 0 ? pick(odd) : usual);
const toggled = <T>(list: readonly T[], item: T): T[] =>
  list.includes(item) ? list.filter((other) => other !== item) : [...list, item];

const setup: Setup = {
  mtu: 1_450,
  policy: 'allow',
  outbound: true,
  rules: ['any name=a', 'name=a any', 'name=b name=c 80', 'name=d any 80'],
  backends: ['b', 'c'],
  hasServiceAddress: true,
  attached: Object.fromEntries(
    containers.map((name, at) => [name, { host: at < 2 ? 'h1' : 'h2', number: 10 + at }]),
  ),
};

const changes: Record<string, (container: Container) => unknown> = {
  policy: () => (setup.policy = setup.policy === 'deny' ? 'allow' : 'deny'),
  rule: (name) => {
    const other = pick(['any', 'outside=192.0.2.0/24', ...containers.map((to) => `name=${to}`)]);
    const ends = pick([`name=${name} ${other}`, `${other} name=${name}`]);
    const added = pick([ends, `${ends} 80`]);
    return (setup.rules = toggled(setup.rules, pick([added, pick([added, ...setup.rules])])));
  },
  backend: (name) => (setup.backends = toggled(setup.backends, name)),
  address: () => (setup.hasServiceAddress = !setup.hasServiceAddress),
  mtu: () => (setup.mtu = pick([1_300, 1_450])),
  outbound: () => (setup.outbound = below(3) > 0),
  egress: (name) => {
    const only = pick([undefined, undefined, name]);
    return (setup.egress = pick([undefined, { host: 'h1', only }, { host: 'h2', only }]));
  },
  move: (name) => {
    const taken = Object.entries(setup.attached).filter(([other]) => other !== name);
    const free = [10, 11, 12, 13, 14].filter((n) => taken.every(([, { number }]) => number !== n));
    return (setup.attached[name] = { host: pick(['h1', 'h2']), number: pick(free) });
  },
  detach: (name) => below(3) === 0 && delete setup.attached[name],
};

/** Where a packet is sent, and its ends. */
type Route = { place: Place } & Pick<Packet, 'from' | 'to'>;

interface Conversation {
  readonly protocol: number;
  /** The client's. */
  readonly port: number;
  readonly request: (twin: Twin) => Route;
  /** By twin: the reverse of the last request that has arrived. */
  readonly replies: Map<Twin, Route>;
  readonly sent: [client: number, server: number];
}

let lastPort = 40_000;

/** Its ends stay as they are, so after a change they are outdated or forged. */
function newConversation(): Conversation {
  const isIpv6 = below(3) === 0;
  const port = (lastPort += 1);
  const endOf = (name: Container, port: number): End => {
    const address = world.ownAddress(setup.attached[name]?.number ?? 10, isIpv6);
    return { mac: world.macOf(name), address, port };
  };
  const onLan = (number: number, port: number): End => {
    return { mac: world.lanMac(number), address: world.lanAddress(number, isIpv6), port };
  };
  const place = pick(containers);
  const [from, to] = [endOf(place, port), endOf(pick(containers), 80)];
  const service = {
    ...to,
    mac: serviceMac,
    address: world.ownAddress(world.serviceNumber, isIpv6),
  };
  const request = pick<Conversation['request']>([
    () => ({ place, from, to }),
    () => ({ place, from, to }),
    () => ({ place, from, to: service }),
    ({ id, outsideNumber }) => {
      return { place, from, to: { ...onLan(outsideNumber, 80), mac: gatewayMac(id) } };
    },
    ({ outsideNumber, publishedPort }) => {
      return { place: 'outside', from: onLan(outsideNumber, port), to: onLan(1, publishedPort) };
    },
  ]);
  return {
    protocol: pick(Object.values(protocols)),
    port,
    request,
    replies: new Map(),
    sent: [0, 0],
  };
}

const places = [...containers, 'outside'] as const;
const taps = new Map(
  twins.map((twin) => [twin, new Map(places.map((at) => [at, new Tap(world.netnsOf(twin, at))]))]),
);
const tapOf = (twin: Twin, place: Place): Tap => taps.get(twin)?.get(place) as Tap;
const barrier = await packetBarrier();
const conversations = Array.from({ length: 10 }, newConversation);
const steps: string[] = [];
const short = { arrived: 0, cached: 0, untracked: 0 };
const result = { arrived: 0, damaged: 0, short };

const anySize = (): number => pick([200, 200, 200, below(200), 1_200 + below(260)]);

function randomSegment({ replies, sent }: Conversation): Segment {
  const side = replies.size > 0 && below(2) === 0 ? 1 : 0;
  const { SYN, ACK, FIN, RST } = tcpFlags;
  const isFirst = sent[side] === 0;
  const flags = isFirst
    ? SYN | (side * ACK)
    : seldom([ACK | FIN, ACK | RST, ACK, ACK, ACK, ACK], ACK);
  return { side, flags, size: isFirst ? 0 : anySize() };
}

/** Sends one packet of a conversation in both networks, and returns what has arrived in each. */
async function exchange(conversation: Conversation, segment: Segment): Promise<string[][]> {
  const { protocol, request, replies, sent } = conversation;
  const { side, flags, size } = segment;
  if (segment.isRepeated) sent[side] -= 1;
  const fields = {
    protocol,
    flags,
    ttl: segment.ttl ?? seldom([1, 2, 3], 64),
    tos: seldom([1, 2, 3, 0xb8], 0),
    sequence: sent[side],
    acknowledged: sent[1 - side] ?? 0,
    segmentSize: flags & tcpFlags.SYN ? seldom([undefined, ...segmentSizes], 1_200) : undefined,
    payload: Buffer.alloc(size, below(256)),
  };
  const forger = seldom<Place | undefined>(places, undefined);
  const innerPort = 49_152 + below(16_384);
  sent[side] += size + (flags & (tcpFlags.SYN | tcpFlags.FIN) ? 1 : 0);
  for (const twin of twins) {
    const { place, ...ends } = (side === 1 && replies.get(twin)) || request(twin);
    const frame = frameOf({ ...ends, ...fields });
    if (twin.id === 'fast')
      steps.push(
        `${forger ?? place} sends ${JSON.stringify({ ...ends, ...fields, payload: size })}`,
      );
    if (forger !== 'outside') tapOf(twin, forger ?? place).send(frame);
    for (const host of forger === 'outside' ? [1, 2] : []) {
      const [from, to] = [twin.outsideNumber, host].map((number, at): End => {
        const address = world.lanAddress(number, false);
        return { mac: world.lanMac(number), address, port: at === 0 ? innerPort : 4_789 };
      });
      tapOf(twin, 'outside').send(inVxlan(frame, twin.vni, from as End, to as End));
    }
  }
  await barrier();
  return twins.map((twin) => arrivals(twin, side === 0 ? replies : undefined));
}

function arrivals(twin: Twin, replies?: Conversation['replies']): string[] {
  // NAT chooses a random port for a connection that would look like another.
  const known = [
    0,
    80,
    otherPort,
    twin.publishedPort,
    lastPort,
    ...conversations.map(({ port }) => port),
  ];
  const endText = ({ mac, address, port }: End): string =>
    `${mac} ${address} port ${known.includes(port) ? port : 'of NAT'}`;
  return places.flatMap((place) =>
    tapOf(twin, place)
      .take()
      .flatMap((frame) => readFrame(frame) ?? [])
      .map(({ from, to, protocol, details }) => {
        if (details.endsWith('sound')) replies?.set(twin, { place, from: to, to: from });
        const text = `${place} gets ${protocol} ${endText(from)} > ${endText(to)} ${details}`;
        return world.neutral(twin, text);
      }),
  );
}

function judge([fast = [], plain = []]: string[][]): Comparison['difference'] {
  // The ordinary path translates the VXLAN device's "packet too big" as it did the packet. The
  // error is then lost, or comes from the address to which it goes.
  const isMistranslated = (text: string): boolean =>
    /(\S+) port 0 > \S+ \1 port 0 error/.test(text);
  const isOnlyTooBig = plain.every(isMistranslated) && /^[^,]* error 0(304|200)$/.test(fast.join());
  result.arrived += fast.length;
  result.damaged += fast.filter((text) => text.endsWith('damaged')).length;
  if (fast.join() === plain.join() || isOnlyTooBig) return undefined;
  return { steps: steps.slice(-60), fast, plain };
}

async function cachedPackets(isFromCard = false): Promise<number> {
  const counts = (await Promise.all(world.agents.map((agent) => agent.fastCounts()))).flat();
  const counted = counts.filter(({ vtep }) => !isFromCard || vtep !== undefined);
  return counted.reduce((sum, { packets }) => sum + packets, 0);
}

/** Right after a connection, its server calls the client, and the client calls another port. */
async function strayCalls({ request, replies }: Conversation): Promise<Comparison['difference']> {
  const port = (lastPort += 1);
  const callBack = (twin: Twin): Route => {
    const route = replies.get(twin) ?? request(twin);
    return { ...route, to: { ...route.to, port } };
  };
  const callOtherPort = (twin: Twin): Route => {
    const { place, from, to } = request(twin);
    return { place, from: { ...from, port }, to: { ...to, port: otherPort } };
  };
  for (const route of [callBack, callOtherPort]) {
    const call: Conversation = {
      protocol: protocols.tcp,
      port,
      request: route,
      replies: new Map(),
      sent: [0, 0],
    };
    const difference = judge(await exchange(call, { side: 0, flags: tcpFlags.SYN, size: 0 }));
    if (difference !== undefined) return difference;
  }
  lastPort += 1;
  return undefined;
}

/** Returns the host of the server, if the client is a container of the other host. */
function remoteServerHost({ request, replies }: Conversation): string | undefined {
  const [client, server] = [request(twins[0]), replies.get(twins[0])].map((route) =>
    route === undefined || route.place === 'outside'
      ? undefined
      : setup.attached[route.place]?.host,
  );
  return client === undefined || client === server ? undefined : server;
}

/** One client opens several connections to one server, without a pause. Some reuse a port. */
async function shortConnections(): Promise<Comparison['difference']> {
  const before = { arrived: result.arrived, cached: await cachedPackets() };
  let first = newConversation();
  const ports = new Map<number, { hasEnded: boolean }>();
  let answered: Conversation | undefined;
  for (let count = 0; count < connectionsOfBatch; count += 1) {
    // A server that has not answered two attempts is not worth more.
    if (count > 0 && count % 2 === 0 && answered === undefined) first = newConversation();
    const port = lastPort;
    const start = count * 1_000_000;
    const { request } = first;
    const conversation: Conversation = {
      protocol: protocols.tcp,
      port,
      request: (twin) => {
        const route = request(twin);
        return { ...route, from: { ...route.from, port } };
      },
      replies: new Map(),
      sent: [start, start],
    };
    const ending = pick(endings);
    let hasLoss = false;
    for (const segment of [
      ...pick(openings),
      ...requestSegments(anySize(), anySize()),
      ...ending,
    ]) {
      if (segment.side === 1 && conversation.replies.size === 0) break;
      const arrived = await exchange(conversation, segment);
      const difference = judge(arrived);
      if (difference !== undefined) return difference;
      hasLoss ||= arrived[0]?.some((text) => text.endsWith('sound')) !== true;
    }
    if (conversation.replies.size > 0) answered = conversation;
    // After a loss, the ordinary path distrusts a reset and keeps the connection. The cache ends
    // it.
    const isResetInDoubt = hasLoss && ending.some(({ flags }) => flags & tcpFlags.RST);
    if (isResetInDoubt) ports.delete(port);
    else ports.set(port, { hasEnded: ending.length > 0 });
    if (isResetInDoubt || ending.length === 0 || below(3) > 0) lastPort += 1;
  }
  short.arrived += result.arrived - before.arrived;
  short.cached += (await cachedPackets()) - before.cached;
  answered ??= first;
  const difference = await strayCalls(answered);
  if (difference !== undefined) return difference;
  const { fast, plain, untracked } = comparedTracking(ports, remoteServerHost(answered));
  short.untracked += untracked;
  return fast.join() === plain.join() ? undefined : { steps: steps.slice(-60), fast, plain };
}

async function batch(): Promise<Comparison['difference']> {
  for (let count = 0; count < packetsOfBatch; count += 1) {
    const chosen = below(conversations.length);
    const conversation = conversations[chosen] as Conversation;
    const arrived = await exchange(conversation, randomSegment(conversation));
    const difference = judge(arrived);
    if (difference !== undefined) return difference;
    if (arrived[0]?.some((text) => text.endsWith('reset')))
      conversations[chosen] = newConversation();
  }
  return undefined;
}

async function compare(): Promise<Comparison['difference']> {
  for (let round = 0; round < rounds; round += 1) {
    await world.program(setup);
    // A change makes the hosts wake the clients of the connections that it ends.
    await delay(tickMs).then(barrier);
    for (const twin of twins) arrivals(twin);
    for (let count = 0; count < 3; count += 1) {
      const difference = await batch();
      if (difference !== undefined) return difference;
      await delay(tickMs);
    }
    const difference = await shortConnections();
    if (difference !== undefined) return difference;
    const [name, change] = pick(Object.entries(changes));
    change(pick(containers));
    steps.push(`${name}: ${JSON.stringify(setup)}`);
    conversations[below(conversations.length)] = newConversation();
    conversations[below(conversations.length)] = newConversation();
  }
  return undefined;
}

const difference = await compare();
const cached = await cachedPackets();
const fromCard = await cachedPackets(true);
for (const agent of world.agents) agent.stop();
const comparison: Comparison = { ...result, cached, fromCard, ...(difference && { difference }) };
process.stdout.write(JSON.stringify(comparison));
