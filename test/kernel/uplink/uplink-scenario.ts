// Outbound traffic, the return path and access from the host on the real kernel. Prints the observations; uplink.test.ts checks them.

import type { OverlayShare } from '@skein/dataplane';
import { HostProcess } from '../support/host-process';
import { Peer, type Call } from './peer';
import {
  advertise,
  inside,
  internet,
  publishByHand,
  shareWith,
  type Options,
} from './uplink-world';
import { sh } from '../support/shell';

const names = ['h1', 'h2', 'lan', 'net', 'back', 'a', 'b', 'c', 't'] as const;
type Name = (typeof names)[number];
const peers = Object.fromEntries(names.map((name) => [name, new Peer(name)])) as Record<Name, Peer>;
const { a, b, c, t, h1, h2, lan, net } = peers;

/** Not the usual port, so that a peer can listen on it where no VXLAN device does. */
const vxlanPort = 4790;
const agentOf = (at: number) => new HostProcess(`h${at}`, `192.0.2.${at}`, [String(vxlanPort)]);
let agents = [1, 2].map(agentOf);
const faults: string[] = [];
const observed: Record<string, unknown> = { faults };

async function program(share: OverlayShare): Promise<void> {
  for (const outcome of await Promise.all(agents.map((agent) => agent.program(share))))
    faults.push(...outcome.faults);
}
const use = (web: Options, twin?: Options) => program(shareWith(web, twin));
const check = async () =>
  (await Promise.all(agents.map((agent) => agent.check()))).flatMap(({ changes }) => changes);

async function all(calls: Record<string, Promise<unknown>>): Promise<Record<string, unknown>> {
  return Object.fromEntries(
    await Promise.all(Object.entries(calls).map(async ([name, call]) => [name, await call])),
  );
}

type Attempt = readonly [from: Name, to: Name, address: string, more?: Omit<Call, 'to'>];
let round = 0;

/** The names of the attempts whose datagram arrived, answered or not. */
async function arrived(attempts: Record<string, Attempt>): Promise<string[]> {
  round += 1;
  const entries = Object.entries(attempts);
  await Promise.all(
    entries.map(([name, [from, , to, more]]) =>
      peers[from].call(to, { isUdp: true, text: `${round} ${name}`, waitMs: 350, ...more }),
    ),
  );
  const heard = await Promise.all(entries.map(([, [, to]]) => peers[to].heard()));
  return entries
    .map(([name]) => name)
    .filter((name, at) => heard[at]?.includes(`${round} ${name}`));
}

const large = { bytes: 200_000 };
const fragments = { isUdp: true, bytes: 5_000 };
const defaultsOf = (netns: string): string[] =>
  sh(`ip -n ${netns} route show default; ip -n ${netns} -6 route show default`).match(/via \S+/g) ??
  [];
const forwarding = (): string =>
  inside(
    'h1',
    'cd /proc/sys/net; cat ipv4/ip_forward ipv4/conf/eth0/forwarding ipv6/conf/all/forwarding',
  ).replaceAll('\n', ' ');
const leftOnHost = (): string =>
  inside(
    'h1',
    'nft list tables; ip -o link | grep -o skup.... || true; ip route show proto 83; ip -6 route show proto 83',
  );
const both = { outbound: true };

async function outbound(): Promise<void> {
  await use({});
  const routers = (): number => defaultsOf('h1').filter((via) => via.includes('fe80')).length;
  // The link-local addresses of new links come a moment later.
  while (routers() === 0) advertise(1_000);
  observed['off'] = {
    call: await a.call(internet.ipv4),
    host: leftOnHost(),
    forwarding: forwarding(),
  };
  await use(both, both);
  const samePort = { isUdp: true, fromPort: 5_000 };
  observed['outbound'] = await all({
    tcp4: a.call(internet.ipv4, large),
    tcp6: a.call(internet.ipv6, large),
    udp4: b.call('192.0.2.254', fragments),
    udp6: b.call('2001:db8::254', fragments),
    web: a.call('192.0.2.254', { ...samePort, bytes: 30 }),
    twin: t.call('192.0.2.254', { ...samePort, bytes: 40 }),
    overlay: a.call('10.1.0.6'),
  });
  observed['default routes'] = {
    a: defaultsOf('a'),
    c: defaultsOf('c'),
    taken: sh(`ip -n c route get ${internet.ipv4}; ip -n c route get ${internet.ipv6}`).match(
      /dev \S+/g,
    ),
  };
  observed['settled'] = await check();
  const kept = routers();
  advertise(0);
  await lan.call('2001:db8::1');
  const withdrawn = routers();
  advertise(1_000);
  await lan.call('2001:db8::1');
  observed['advertised routers'] = [kept, withdrawn, routers()];
  // A way out that is narrower than the network, and says nothing about it.
  inside(
    'h2',
    `ip route replace default via 192.0.2.254 mtu lock 1300
    nft 'add table ip quiet; add chain ip quiet sent { type filter hook output priority 0; }; add rule ip quiet sent ip protocol icmp drop'`,
  );
  observed['narrow'] = await b.call(internet.ipv4, large);
  inside('h2', 'ip route replace default via 192.0.2.254; nft delete table ip quiet');
}

/** `back` is one router away from `a`, and so it would be from a container on a bridge of h1. */
async function hops(): Promise<void> {
  await use({ ...both, hostAccess: true, services: 'vip' });
  const setLimit = (netns: Name, limit: number): string =>
    inside(
      netns,
      `cd /proc/sys/net; echo ${limit} | tee ipv4/ip_default_ttl ipv6/conf/eth0/hop_limit`,
    );
  /** The hop limit of each answer at its arrival. */
  const ping = (from: Name, addresses: string[], options = ''): string[] =>
    addresses.map((to) => {
      const printed = inside(from, `ping -n -c 1 -W 5 ${options} ${to} || true`);
      return /ttl=\d+|exceeded/.exec(printed)?.[0] ?? 'nothing';
    });
  const server = ['203.0.113.9', '2001:db8:b::9'];
  const seen: Record<string, string[]> = {};
  for (const limit of [30, 2]) {
    setLimit('back', limit);
    seen[`answered with ${limit}`] = ping('a', server);
  }
  for (const limit of [2, 1]) seen[`sent with ${limit}`] = ping('a', server, `-t ${limit}`);
  setLimit('back', 1);
  seen['answered with 1'] = await Promise.all(
    server.map((to) => a.call(to, { isUdp: true, waitMs: 350 })),
  );
  setLimit('a', 1);
  seen['from the host'] = ping('h1', ['10.1.0.5', 'fd00:1::5'], '-t 1');
  seen['within the network'] = ping('b', ['10.1.0.5', 'fd00:1::5'], '-t 1');
  for (const netns of ['a', 'back'] as const) setLimit(netns, 64);
  observed['hops'] = seen;
}

const throughHost: Record<string, Attempt> = {
  'lan to back, IPv4': ['lan', 'back', '203.0.113.9'],
  'lan to back, IPv6': ['lan', 'back', '2001:db8:b::9'],
  'lan to internet': ['lan', 'net', internet.ipv4],
};

/** Each guard on its own, with the other side's rules taken away. */
async function guards(): Promise<void> {
  await use({ ...both, hostAccess: true }, both);
  // t would look for the addresses of web on its own link.
  sh('ip -n t route add 10.1.0.6 via 10.1.0.1; ip -n t route add fd00:1::6 via fd00:1::1');
  inside(
    'sk-h1-200',
    `ip route add 10.1.0.6 dev up0 via $(ip route show default | cut -d' ' -f3)
    ip route add fd00:1::6 dev up0 via $(ip -6 route show default | cut -d' ' -f3)`,
  );
  const intoWeb: Record<string, Attempt> = {
    'twin to web, IPv4': ['t', 'b', '10.1.0.6'],
    'twin to web, IPv6': ['t', 'b', 'fd00:1::6'],
    'lan to web, IPv4': ['lan', 'a', '10.1.0.5'],
    'lan to web, IPv6': ['lan', 'a', 'fd00:1::5'],
  };
  const toPort: Record<string, Attempt> = {
    'web to the VXLAN port': ['a', 'lan', '192.0.2.50', { port: vxlanPort }],
  };
  const attempts = {
    ...intoWeb,
    ...toPort,
    ...throughHost,
    control: ['a', 'lan', '192.0.2.50'] as const,
  };
  observed['all guards'] = await arrived(attempts);

  const [entering, leaving] = ['entering', 'leaving'].map(
    (chain) => `flush chain inet skein-uplink sk-${chain}`,
  );
  inside('sk-h1-100', `nft '${entering}; ${leaving}'`);
  inside('h1', 'nft flush table inet sk-h1-members');
  observed["host's guards"] = await arrived(attempts);
  await check();

  // Without its masquerading too, which would give everything the host's own address.
  const table = 'inet sk-h1-uplinks';
  inside(
    'h1',
    `nft 'flush chain ${table} prerouting; flush chain ${table} forward; flush chain ${table} postrouting'
    nft 'add rule ${table} postrouting oifname eth0 masquerade; flush table inet sk-h1-members'`,
  );
  observed["network's guards"] = await arrived({ ...intoWeb, ...toPort });
  inside('sk-h1-100', `nft '${entering}; ${leaving}'`);
  observed['no guards'] = await arrived(attempts);
  await check();

  inside(
    'h1',
    'echo 1 >/proc/sys/net/ipv4/ip_forward; echo 1 >/proc/sys/net/ipv6/conf/all/forwarding',
  );
  await check();
  observed['a router by choice'] = await arrived({ ...intoWeb, ...throughHost });
  inside(
    'h1',
    'echo 0 >/proc/sys/net/ipv4/ip_forward; echo 0 >/proc/sys/net/ipv6/conf/all/forwarding',
  );
  await check();
  observed['no router again'] = await arrived(attempts);
}

const accessCalls = () =>
  all({
    local4: h1.call('10.1.0.5', large),
    local6: h1.call('fd00:1::5', large),
    remote4: h1.call('10.1.0.6', large),
    remote6: h1.call('fd00:1::6', large),
    fragments4: h1.call('10.1.0.6', fragments),
    fragments6: h1.call('fd00:1::6', fragments),
    'other route4': h1.call('10.1.0.7'),
    'other route6': h1.call('fd00:1::7'),
    'other route, same host': h2.call('10.1.0.7'),
    'bound elsewhere': h1.call('10.1.0.6', { from: '192.0.2.1' }),
    'from the second host': h2.call('10.1.0.5'),
  });

async function hostAccess(): Promise<void> {
  await use({ ...both, hostAccess: true }, { hostAccess: true });
  observed['host access'] = await accessCalls();
  for (const netns of ['sk-h1-100', 'sk-h2-100'])
    inside(netns, 'ip link set br0 type bridge nf_call_iptables 1 nf_call_ip6tables 1');
  observed['host access with br_netfilter'] = await accessCalls();
  await use(both, { hostAccess: true });
  observed['next network'] = await h1.call('10.1.0.5');
}

async function entries(): Promise<void> {
  await use({ ...both, entryHosts: ['h1'] });
  publishByHand();
  const port = { port: 80, ...large };
  observed['entry'] = await all({
    ipv4: net.call('192.0.2.1', { ...port, from: internet.ipv4 }),
    ipv6: net.call('2001:db8::1', { ...port, from: internet.ipv6 }),
    loopback: h1.call('127.0.0.1', port),
    'same network': a.call('192.0.2.1', port),
  });
  observed['no host access'] = await arrived({ host: ['h1', 'a', '10.1.0.5'] });

  await use({ ...both, internal: true, entryHosts: ['h1'] });
  const routes = defaultsOf('a');
  sh('ip -n a route add default via 10.1.0.1');
  observed['internal'] = {
    routes,
    out: await arrived({ internet: ['a', 'net', internet.ipv4], host: ['a', 'h1', '192.0.2.1'] }),
    refusal: await a.call(internet.ipv4),
    entry: await net.call('192.0.2.1', port),
  };
  sh('ip -n a route del default');
  for (const netns of ['h1', 'sk-h1-100']) inside(netns, 'nft delete table inet test');
}

/** h2 does not fence, so only the guard of h1 is in the way. It stays closed, since nothing renews it. */
async function fencing(): Promise<void> {
  observed['fenced, service addresses only'] = await beforeAndAfterFence({ services: 'vip' });
  observed['fenced'] = await beforeAndAfterFence(both);
}

async function beforeAndAfterFence(options: Options): Promise<string[][]> {
  await use(options);
  sh('ip -n a route add 10.1.0.6 via 10.1.0.1');
  const attempts = { routed: ['a', 'b', '10.1.0.6'], outside: ['a', 'lan', '192.0.2.50'] } as const;
  const before = await arrived(attempts);
  await agents[0]?.program(shareWith({ ...options, onHostLoss: 'fence' }));
  const after = await arrived(attempts);
  sh('ip -n a route del 10.1.0.6');
  return [before, after];
}

async function lifeCycle(): Promise<void> {
  await use({ ...both, hostAccess: true, mtu: 1_400 });
  for (const agent of agents) agent.stop();
  observed['agents dead'] = await all({
    out: b.call(internet.ipv6, large),
    in: h1.call('10.1.0.6', large),
  });
  agents = [1, 2].map(agentOf);
  await use({});
  observed['off again'] = {
    call: await a.call(internet.ipv4),
    host: leftOnHost(),
    forwarding: forwarding(),
  };
  observed['left in the network'] = {
    c: defaultsOf('c'),
    marked: inside(
      'sk-h1-100',
      'ip route show table all proto 83; ip rule | grep 83 || true; nft list tables',
    ),
    overlay: await c.call('10.1.0.5'),
    changes: await check(),
  };
}

for (const step of [outbound, guards, hostAccess, hops, entries, fencing, lifeCycle]) await step();
for (const each of [...agents, ...Object.values(peers)]) each.stop();
process.stdout.write(JSON.stringify(observed));
