// Egress hosts on the real kernel. Prints the observations; egress.test.ts checks them.
//
// `lan` is a third host here, without containers. h1 has a, and h2 has b and t.

import { parseRule, type EgressRoutes } from '@skein/share';
import type { EgressState, OverlayShare } from '@skein/dataplane';
import { eventually } from '@skein/waiting';
import { HostProcess } from '../support/host-process';
import { sh } from '../support/shell';
import { Peer } from './peer';
import { inside, internet, publishByHand, shareWith, type Options } from './uplink-world';

const floating = '192.0.2.100';
/** The addresses from which `net` answers datagrams. */
const router = { ipv4: '192.0.2.254', ipv6: '2001:db8::254' };
const linkLocal = '169.254.7.7';
sh(`ip -n h1 route add default via 2001:db8::254; ip -n net addr add ${linkLocal}/32 dev lo
  for gateway in 192.0.2.254 2001:db8::254; do ip -n lan route replace default via $gateway; done`);

const names = ['h2', 'net', 'back', 'a', 'b', 't'] as const;
const peers = Object.fromEntries(names.map((name) => [name, new Peer(name)]));
const { a, b, t, net } = peers as Record<(typeof names)[number], Peer>;
const vteps = { h1: '192.0.2.1', h2: '192.0.2.2', lan: '192.0.2.50' };
const agentOf = (id: keyof typeof vteps) => new HostProcess(id, vteps[id]);
const agents = { h1: agentOf('h1'), h2: agentOf('h2'), lan: agentOf('lan') };
const faults: string[] = [];
const observed: Record<string, unknown> = { faults };

const everything = (route: EgressRoutes[string]): EgressRoutes => ({
  '0.0.0.0/0': route,
  '::/0': { hosts: route.hosts },
});

async function use(egressRoutes: EgressRoutes | undefined, more: Options = {}): Promise<void> {
  const base = shareWith({ outbound: true, services: 'vip', egressRoutes, ...more });
  const [web] = base.networks as [OverlayShare['networks'][number]];
  const [ofA, ofB, ofC] = base.endpoints as OverlayShare['endpoints'][number][];
  const ofT = {
    ...ofC!,
    id: 't',
    sandbox: { netns: '/run/netns/t' },
    selectors: ['service=backup'],
  };
  const hosts = Object.entries(vteps).map(([id, vtep]) => ({ id, vtep }));
  const rule = parseRule({ from: 'backup', to: internet.ipv4, ports: ['9'] });
  const rules = [{ ...rule, id: 'web/out', networkId: 'web', name: 'out' }];
  const whole = { hosts, networks: [web], endpoints: [ofA!, ofB!, ofT], rules };
  const served = Object.entries(egressRoutes ?? {}).filter(([, to]) => to.hosts.includes('lan'));
  const { id, vni, mtu, subnets } = web;
  const bare = { id, vni, mtu, subnets, outbound: true, egressClients: ['h1', 'h2'] };
  const networks =
    served.length === 0 ? [] : [{ ...bare, egressRoutes: Object.fromEntries(served) }];
  // The egress hosts come first, since a client doubts a host that cannot answer its first check.
  const outcomes = [
    await agents.lan.program({ hosts, networks, endpoints: [] }),
    await agents.h1.program(whole),
    await agents.h2.program(whole),
  ];
  faults.push(...outcomes.flatMap((outcome) => outcome.faults));
}

/** Waits until h2 has come to this view of the hosts, for IPv4. */
function untilSeen(wanted: Record<string, EgressState>, target = 'ipv4'): Promise<void> {
  return eventually(async () => {
    const states = await agents.h2.egressStates();
    for (const [host, state] of Object.entries(wanted)) {
      const found = states[`web ${host} ${target}`] ?? 'ready';
      if (found !== state) throw new Error(`${host} is not ${state}: ${JSON.stringify(states)}`);
    }
    // The change of the kernel comes before this request.
    await agents.h2.egressStates();
  }, 30_000);
}

async function all(calls: Record<string, Promise<unknown>>): Promise<Record<string, unknown>> {
  const answers = await Promise.all(Object.values(calls));
  return Object.fromEntries(Object.keys(calls).map((name, at) => [name, answers[at]]));
}

/** Resolves when the server has the connection. */
async function hold(): Promise<() => Promise<string>> {
  const answer = b.call(internet.ipv4, { isHeld: true, waitMs: 60_000 });
  await eventually(
    async () => inside('net', 'ss -Htn state established sport = 9 | grep .'),
    30_000,
  );
  return () => b.release().then(() => answer);
}

const outside = () => b.call(internet.ipv4);
/** It keeps its port, and so its tracked connection. */
const flow = () => b.call(router.ipv4, { isUdp: true, fromPort: 40_000 });
const large = { bytes: 200_000 };
const fragments = { isUdp: true, bytes: 5_000 };
const setCable = (host: string, state: 'up' | 'down') =>
  sh(`ip link set to-${host} ${state === 'up' ? 'master lan' : 'nomaster'}`);

await use(undefined);
observed['before'] = await flow();
const openedBefore = await hold();
await use(everything({ hosts: ['lan', 'h1'] }));
observed['opened before'] = { udp: await flow(), tcp: await openedBefore() };
observed['settled'] = (
  await Promise.all(Object.values(agents).map((agent) => agent.check()))
).flatMap(({ changes }) => changes);
observed['through a host without containers'] = await all({
  tcp4: b.call(internet.ipv4, large),
  tcp6: b.call(internet.ipv6, large),
  udp4: b.call(router.ipv4, fragments),
  udp6: b.call(router.ipv6, fragments),
  'same port on h1': a.call(router.ipv4, { isUdp: true, fromPort: 41_000, bytes: 30 }),
  'same port on h2': b.call(router.ipv4, { isUdp: true, fromPort: 41_000, bytes: 40 }),
});
observed['local'] = await all({
  overlay: b.call('10.1.0.5'),
  'own host': b.call(vteps.h2).then((answer) => answer.split(' ')[0]),
  'link-local': b.call(linkLocal),
});

await use(everything({ hosts: ['lan', 'h1'] }), { entryHosts: ['h1'] });
publishByHand();
observed['published'] = await net.call(vteps.h1, { port: 80, ...large });
sh(`for netns in h1 sk-h1-100; do ip netns exec $netns nft delete table inet test; done`);

// With a second host, one late answer to a check would send the connection there.
await use(everything({ hosts: ['lan'] }), { policy: 'deny' });
const denying = () => all({ allowed: t.call(internet.ipv4, large), other: outside() });
observed['deny'] = await denying();
await use(everything({ hosts: ['h1'] }), { policy: 'deny' });
observed['deny through a host with containers'] = await denying();

await use(everything({ hosts: ['lan', 'h1'] }));
await flow();
const throughLost = await hold();
setCable('lan', 'down');
await untilSeen({ lan: 'lost' });
observed['first is lost'] = await all({ tcp: outside(), udp: flow(), open: throughLost() });
const throughSecond = await hold();
setCable('lan', 'up');
await untilSeen({ lan: 'ready' });
observed['first is back'] = await all({ tcp: outside(), udp: flow(), open: throughSecond() });

const throughDrained = await hold();
await use(everything({ hosts: ['lan', 'h1'] }), { drainedHosts: ['lan'] });
observed['first is drained'] = await all({ tcp: outside(), open: throughDrained() });

await use(everything({ hosts: ['lan', 'h1'] }));
const throughClosing = await hold();
await agents.lan.withdraw();
await untilSeen({ lan: 'doubt' });
observed['first shuts down'] = await all({ tcp: outside(), open: throughClosing() });
agents.lan.stop();
agents.lan = agentOf('lan');
await use(everything({ hosts: ['lan', 'h1'] }));

for (const host of ['lan', 'h1']) setCable(host, 'down');
await untilSeen({ lan: 'lost', h1: 'lost' });
observed['all are lost'] = await outside();
for (const host of ['lan', 'h1']) setCable(host, 'up');
await untilSeen({ lan: 'ready', h1: 'ready' });

await use(everything({ hosts: ['lan', 'h2'], source: floating }));
await untilSeen({ lan: 'lost', h2: 'lost' }, floating);
const sources = [await outside()];
for (const holder of ['h2', 'lan']) {
  sh(`ip -n ${holder} addr add ${floating}/32 dev eth0; ip -n net neigh flush to ${floating}`);
  await untilSeen({ lan: 'lost', h2: 'lost', [holder]: 'ready' }, floating);
  sources.push(await outside(), await flow());
  sh(`ip -n ${holder} addr del ${floating}/32 dev eth0`);
}
observed['source'] = sources;

await use({ '203.0.113.0/24': { hosts: ['h1'], from: ['service=backup'] } });
observed['only for one service'] = await all({
  backup: t.call('203.0.113.9'),
  other: b.call('203.0.113.9', { waitMs: 500 }).then((answer) => answer.startsWith('back')),
  elsewhere: t.call(internet.ipv4),
  udp: flow(),
});

await use(everything({ hosts: ['lan'] }));
await flow();
await use(undefined);
observed['after'] = await all({ tcp: outside(), udp: flow() });
observed['left'] = inside('lan', 'nft list tables; ip route | grep -c skup || true');

await use(everything({ hosts: ['lan'] }));
for (const agent of Object.values(agents)) agent.stop();
observed['without agents'] = await outside();
inside(
  'net',
  `nft 'add table ip seen; add counter ip seen sent; add chain ip seen in { type filter hook prerouting priority 0; }; add rule ip seen in ip daddr ${internet.ipv4} counter name sent'`,
);
// Another program of the host masquerades all that it forwards.
sh(`for netns in h2 sk-h2-100; do ip netns exec $netns nft flush ruleset; done`);
inside(
  'h2',
  `nft 'add table ip other; add chain ip other out { type nat hook postrouting priority 100; }; add rule ip other out masquerade'`,
);
observed['flushed'] = {
  tcp: await outside(),
  packets: /packets (\d+)/.exec(inside('net', 'nft list counter ip seen sent'))?.[1],
};

console.log(JSON.stringify(observed));
for (const peer of Object.values(peers)) peer.stop();
