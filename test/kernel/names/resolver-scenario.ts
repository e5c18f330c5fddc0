// Runs the resolver process in private namespaces, fed by the agent's own class, through restarts, upgrades and its end. Prints the
// observations; resolver.test.ts checks them.

import { once } from 'node:events';
import { existsSync, rmSync } from 'node:fs';
import { createConnection, Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import type { Share, ShareEndpoint } from '@skein/contracts';
import { silentLogger } from '@skein/messaging';
import { resolverAddress, resolverSocket, type ResolverStatus } from '@skein/names';
import packet from 'dns-packet';
import { hostAgentConfigSchema } from '../../../apps/host-agent/src/host-agent.config';
import { inNamespace, loadLibc } from '@skein/netlink';
import { eventually } from '@skein/waiting';
import { bindSockets, clientSocket } from '../../../libs/host/resolver/src/bind-sockets';
import { withLength } from '../../../libs/host/resolver/src/forwarder';
import { NameFeed } from '../../../libs/host/resolver/src/name-feed';
import { installResolver } from './resolver-program';
import { kernelLimits } from '../support/kernel-limits';
import { sh } from '../support/shell';

// `member` is on the network. `bridged` is on a bridge of the host. `docker` has Docker's rules
// for its resolver, and a user namespace of its own, as with `userns-remap`.
sh(`mount -t tmpfs tmpfs /run; mkdir -p /run/netns; ip link set lo up
  for name in skein-100 member bridged; do ip netns add $name; ip -n $name link set lo up; done
  unshare --user --net sleep 600 >/dev/null 2>&1 &
  while [ /proc/$!/ns/net -ef /proc/self/ns/net ]; do sleep 0.01; done
  ip netns attach docker $!; ip -n docker link set lo up
  ip -n skein-100 link add br0 type veth peer name eth0 netns member; ip -n skein-100 link set br0 up
  ip -n skein-100 addr add 10.1.0.1/16 dev br0; ip -n member addr add 10.1.0.2/16 dev eth0; ip -n member link set eth0 up
  ip link add docker0 type veth peer name eth0 netns bridged; ip link set docker0 up; ip addr add 172.17.0.1/16 dev docker0
  ip -n bridged addr add 172.17.0.2/16 dev eth0; ip -n bridged link set eth0 up; ip -n bridged route add default via 172.17.0.1
  ip netns exec docker nft 'add table ip nat; add chain ip nat out { type nat hook output priority -100; }
    add rule ip nat out ip daddr 127.0.0.11 udp dport 53 dnat to 127.0.0.11:40000
    add rule ip nat out ip daddr 127.0.0.11 tcp dport 53 dnat to 127.0.0.11:40000'
  ip -n skein-100 addr add 246.0.0.2/32 dev lo
  mkdir -p /run/systemd/resolve; echo nameserver 127.0.0.54 > /run/systemd/resolve/resolv.conf
  echo nameserver 127.0.0.53 > /run/resolv.conf`);

const libc = await loadLibc();
const ownNetns = '/proc/self/ns/net';

/** By the last label of the name. */
const delaysMs: Readonly<Record<string, number>> = { slow: 1_000, late: 2_600 };

/** A name server that has one address for all names. */
async function serve(netns: string, address: string, port: number, data: string): Promise<void> {
  const answer = (message: Buffer): Buffer => {
    const { id = 0, questions = [] } = packet.decode(message);
    const answers = questions.map(({ name }) => ({ type: 'A' as const, name, data }));
    return packet.encode({ type: 'response', id, questions, answers });
  };
  const { datagrams, streams } = await bindSockets({ netns, addresses: [address], port });
  for (const socket of datagrams) {
    socket.on('message', (message, from) => {
      const label = packet.decode(message).questions?.[0]?.name.split('.').at(-1) ?? '';
      setTimeout(() => socket.send(answer(message), from.port, from.address), delaysMs[label] ?? 0);
    });
  }
  for (const server of streams) {
    server.on('connection', (stream) =>
      stream.on('data', (chunk: Buffer) => stream.end(withLength(answer(chunk.subarray(2))))),
    );
  }
}

const answerText = (message: Buffer): string =>
  (packet.decode(message).answers ?? []).map((each) => (each as { data: string }).data).join();
const query = (name: string): Buffer =>
  packet.encode({ type: 'query', id: 7, questions: [{ type: 'A', name }] });

/** Keeps one socket, as nginx does. Asks once, and resolves with the addresses or with `nothing`. */
async function client(netns: string, own: string, server: string) {
  const [socket] = (await bindSockets({ netns, addresses: [own], port: 0 })).datagrams;
  if (socket === undefined) throw new Error('no socket');
  return (name: string): Promise<string> => {
    socket.send(query(name), 53, server);
    return once(socket, 'message', { signal: AbortSignal.timeout(10_000) }).then(
      ([message]) => answerText(message as Buffer),
      () => 'nothing',
    );
  };
}

/** Asks for all names within half a second. Returns how many have got an address. */
async function burst(
  netns: string,
  own: string,
  server: string,
  names: readonly string[],
): Promise<number> {
  const [socket] = (await bindSockets({ netns, addresses: [own], port: 0 })).datagrams;
  const answers: string[] = [];
  socket?.on('message', (message) => answers.push(answerText(message)));
  for (const [at, name] of names.entries()) {
    socket?.send(query(name), 53, server);
    // Without the privilege for larger buffers, the sockets of this scenario hold about 250 queries.
    if (at % 50 === 49) await delay(25);
  }
  await eventually(() => answers.length === names.length, 10_000).catch(() => undefined);
  socket?.close();
  return answers.filter((text) => text !== '').length;
}

async function overTcp(
  name: string,
  netns = '/run/netns/docker',
  address = '127.0.0.11',
): Promise<string> {
  const open = (): number => clientSocket(libc, 'stream', '0.0.0.0', { address, port: 53 });
  const stream = new Socket({ fd: inNamespace(libc, netns, open) });
  stream.write(withLength(query(name)));
  const [chunk] = (await once(stream, 'data')) as [Buffer];
  stream.destroy();
  return answerText(chunk.subarray(2));
}

async function status(): Promise<ResolverStatus> {
  const socket = createConnection(resolverSocket());
  const [line] = (await once(socket, 'data')) as [Buffer];
  socket.destroy();
  return JSON.parse(String(line)) as ResolverStatus;
}

const hasEnded = (pid: number) => (): boolean =>
  !existsSync(`/proc/${pid}`) || sh(`cut -d' ' -f3 /proc/${pid}/stat || echo Z`) === 'Z';

function shareOf(count: number): Share {
  const endpoints = Array.from({ length: count }, (_, at): ShareEndpoint => {
    const addresses = [`10.1.${1 + (at >> 8)}.${at & 255}/16`];
    const mac = '02:00:00:00:00:01';
    return {
      id: `e${at}`,
      networkId: 'n',
      host: at === 1 ? 'h1' : 'h2',
      name: `c${at}`,
      aliases: [],
      addresses,
      mac,
    };
  });
  const subnets = [{ cidr: '10.1.0.0/16', gateway: '10.1.0.1', reserved: {} }];
  return {
    // This host still counts as down, as after a long stop of its agent.
    hosts: [
      { id: 'h1', vtep: '192.0.2.1', live: false },
      { id: 'h2', vtep: '192.0.2.2', live: true },
    ],
    networks: [{ id: 'n', name: 'web', vni: 100, mtu: 1_450, internal: false, subnets }],
    endpoints,
  };
}

/** `c1` belongs to the service `api`, which has an address whatever the network's option says. */
function withService(share: Share, services: 'vip' | 'dns'): Share {
  return {
    ...share,
    networks: share.networks.map((network) => ({ ...network, services })),
    endpoints: share.endpoints.map((each) =>
      each.name === 'c1' ? { ...each, service: 'api' } : each,
    ),
    services: [
      { id: 'n/api', networkId: 'n', name: 'api', addresses: ['10.1.255.254'], backends: [] },
    ],
  };
}

const sandbox = (key: string) => ({ key, endpoints: [{ id: key, engineId: key, networkId: 'n' }] });
const sandboxes = [sandbox('/run/netns/docker')];

async function startAgent(): Promise<NameFeed> {
  const settings = { hostId: 'h1', hostName: 'h1', vtep: '192.0.2.1', hostResolver: 'true' };
  const config = hostAgentConfigSchema.parse({ ...settings, resolvConf: '/run/resolv.conf' });
  const feed = new NameFeed(config, silentLogger);
  await Promise.all([feed.start(), feed.serveSandboxes(sandboxes)]);
  return feed;
}

async function program(feed: NameFeed, share: Share): Promise<void> {
  feed.withdraw(share);
  feed.prepare(share);
  await feed.open('skein-100');
  feed.announce(share);
  await feed.openAll();
}

await serve(ownNetns, '127.0.0.53', 53, '198.51.100.1');
await serve('/run/netns/docker', '127.0.0.11', 40_000, '198.51.100.11');
const member = await client('/run/netns/member', '10.1.0.2', '10.1.0.1');
const bridged = await client('/run/netns/bridged', '172.17.0.2', resolverAddress);
const docker = await client('/run/netns/docker', '127.0.0.1', '127.0.0.11');
const observed: Record<string, unknown> = { 'before Skein': await docker('c1') };

const answers = async () => ({
  member: [await member('c1'), await member('example.com')],
  docker: [await docker('c1'), await docker('example.com')],
  bridged: [await bridged('c1.web'), await bridged('example.com')],
});

/** All different answers that the clients get during `work`, which ask without a pause. */
async function during(work: () => Promise<unknown>): Promise<unknown[]> {
  const seen = new Set<string>();
  let isDone = false;
  const done = work().finally(() => (isDone = true));
  while (!isDone) seen.add(JSON.stringify(await answers()));
  await done;
  return [...seen].map((text) => JSON.parse(text) as unknown);
}

installResolver(1);
let agent = await startAgent();
for (const services of ['vip', 'dns'] as const) {
  await program(agent, withService(shareOf(2), services));
  observed[services] = await member('api');
}
await program(agent, shareOf(20_000));
const first = await status();
await serve(ownNetns, '127.0.0.54', 53, '198.51.100.54');
const uplink = await client('/run/netns/skein-100', '246.0.0.2', '10.1.0.1');
observed['through the uplink'] = [await uplink('c1.web'), await uplink('other.web')];
observed['serving'] = await answers();
observed['last name'] = await member('c19999');
const slowNames = [
  ...Array.from({ length: 600 }, (_, at) => `n${at}.slow`),
  ...Array<string>(100).fill('one.slow'),
];
observed['bursts'] = await Promise.all([
  burst('/run/netns/member', '10.1.0.2', '10.1.0.1', slowNames),
  burst('/run/netns/docker', '127.0.0.1', '127.0.0.11', slowNames),
  burst('/run/netns/bridged', '172.17.0.2', resolverAddress, ['other.late']),
]);
observed['over TCP'] = [await overTcp('c1'), await overTcp('example.com')];

observed['port 53 of the host'] = sh('ss -Hlntu sport = 53').includes(resolverAddress);
const hostTables = (): string[] => sh('nft list tables').match(/skein-names\S*/g) ?? [];
/** Each socket is new, so that no tracked connection decides where its query goes. */
async function atHostAddress(): Promise<string[]> {
  const ofHost = await client(ownNetns, resolverAddress, resolverAddress);
  const ofBridge = await client('/run/netns/bridged', '172.17.0.2', resolverAddress);
  return [
    await ofHost('c1.web'),
    await overTcp('c1.web', ownNetns, resolverAddress),
    await ofBridge('c1.web'),
    await overTcp('c1.web', '/run/netns/bridged', resolverAddress),
  ];
}
// The rules of `-p 53:53`, and a firewall that admits only new connections to port 53.
await serve('/run/netns/bridged', '172.17.0.2', 53, '198.51.100.53');
const mapping =
  'fib daddr type local ip daddr != 127.0.0.0/8 meta l4proto { tcp, udp } th dport 53 dnat to 172.17.0.2';
// Without header writes, it sees the resolver's own port.
const admitted = kernelLimits().lacksHeaderWrites ? '{ 53, 293 }' : '53';
const admitting = `policy drop; ct state established accept; ct state new th dport ${admitted} accept`;
sh(`nft 'table ip host {
  chain mapped-in { type nat hook prerouting priority -100; ${mapping}; }
  chain mapped-out { type nat hook output priority -100; ${mapping}; }
  chain in { type filter hook input priority 10; ${admitting}; }
  chain out { type filter hook output priority 10; ${admitting}; }
}'`);
observed['mapped port 53'] = await overTcp('c1.web', ownNetns, '172.17.0.1');
observed['beside -p 53:53'] = await atHostAddress();
sh('(echo flush ruleset; nft list ruleset) >/run/saved.nft; nft -f /run/saved.nft');
observed['with a saved ruleset'] = await atHostAddress();
sh('nft flush ruleset');
await eventually(() => hostTables().length > 0, 40_000);
observed['after a flush'] = await atHostAddress();

await agent.serveSandboxes([...sandboxes, sandbox('/run/netns/late')]);
const waiting = (await status()).engineEndpoints;
sh('ip netns add late');
await eventually(() => sh('ip netns exec late nft list tables').includes('skein-names'), 40_000);
await agent.serveSandboxes(sandboxes);
await eventually(() => sh('ip netns exec late nft list tables') === '', 40_000);
observed['late sandbox'] = { waiting, sockets: sh('ip netns exec late ss -Hlntu') };

observed['restart'] = await during(async () => {
  agent.stop();
  agent = await startAgent();
  await program(agent, shareOf(2));
});
observed['after the restart'] = {
  isSame: (await status()).pid === first.pid,
  removed: await member('c2'),
};

observed['upgrade'] = await during(async () => {
  agent.stop();
  installResolver(2);
  agent = await startAgent();
  await program(agent, shareOf(2));
  await eventually(hasEnded(first.pid), 40_000);
});
const second = await status();
observed['after the upgrade'] = [await overTcp('c1'), second.faults];

process.kill(second.pid, 'SIGKILL');
await eventually(async () => (await status().catch(() => second)).pid !== second.pid, 40_000);
await agent.openAll();
await eventually(async () => (await docker('c1')) === '10.1.1.1', 40_000);
observed['killed'] = await answers();
observed['tables after the kill'] = hostTables().length;

const leftovers = async () => ({
  docker: await docker('c1'),
  address: sh('ip addr show dev lo').includes(resolverAddress),
  socket: existsSync(resolverSocket()),
  tables: hostTables(),
});
const third = await status();
agent.stop();
rmSync(resolverSocket());
await eventually(hasEnded(third.pid), 40_000);
observed['ended'] = await leftovers();

// This successor listens on port 53 itself, so it gets queries only if the host's table has gone.
agent = await startAgent();
const replaced = await status();
agent.stop();
await serve(ownNetns, resolverAddress, 53, '198.51.100.5');
sh(`touch /run/successor; mv /run/successor ${resolverSocket()}`);
await eventually(hasEnded(replaced.pid), 40_000);
observed['replaced'] = await bridged('example.com');

process.stdout.write(JSON.stringify(observed));
process.exit(0);
