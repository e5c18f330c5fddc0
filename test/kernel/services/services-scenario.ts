// Service addresses on the real kernel. Prints the observations; services.test.ts checks them.

import { midwayMark } from '@skein/kernel';
import { NetlinkKernel } from '@skein/netlink';
import { eventually } from '@skein/waiting';
import { tryKernel } from '../../../apps/host-agent/src/underlay/kernel-abilities';
import {
  agentOf,
  forEach,
  observe,
  peers,
  program,
  restartAgents,
  service,
  silence,
  tcp,
  udp,
  vip4,
  vip6,
  type Observed,
} from '../support/services-world';
import { sh } from '../support/shell';

const { one, two, a } = peers;
const vip = { services: 'vip' } as const;
const ways = { tcp4: tcp(vip4), tcp6: tcp(vip6), udp4: udp(vip4), udp6: udp(vip6) };
const streams = { tcp4: ways.tcp4, tcp6: ways.tcp6 };
const all = { a: 'serving', b: 'serving', c: 'serving' } as const;

const ask = (times: number, peer = one) => forEach(ways, (to) => peer.run('ask', to, times));
const say = () => forEach(ways, (_, id) => one.run('say', id));
const open = () => forEach(ways, (to, id) => one.run('open', id, to)).then(say);
const pings = (): string[] =>
  [vip4, vip6].map((to) =>
    sh(`nsenter --net=/run/netns/one ping -c1 -W5 ${to} | grep -o 'from [^ ]*' || true`),
  );

/** Containers talk directly while the option is turned on and off. */
async function switching() {
  await program({});
  const direct = { local: udp('10.1.0.4'), remote: udp('fd00:1::5'), stream: tcp('10.1.0.5') };
  await forEach(direct, (to, id) => one.run('open', id, to).then(() => one.run('say', id)));
  const talking = forEach(direct, (_, id) => one.run('talk', id));
  for (const options of [vip, {}, vip, {}]) await program(options, service(all));
  await one.run('stopTalking');
  const left = `nft list tables | grep services; ip neigh show nud permanent | grep 16:53; bridge -d link | grep 'hairpin on'
    cat /proc/sys/net/bridge/bridge-nf-call-iptables`;
  return { answers: await talking, left: sh(`nsenter --net=/run/netns/sk-h1-100 sh -c "${left}"`) };
}

/** Idle connections are older than the first service address, and new ones have the same ports. */
async function firstAddress() {
  const inside = 'nsenter --net=/run/netns/sk-h1-100';
  const setting = '/proc/sys/net/bridge/bridge-nf-call-iptables';
  const switches = (): string => sh(`${inside} cat ${setting} ${setting.replace('-ip', '-ip6')}`);
  const older = {
    tcp4: { ...tcp('10.1.0.5'), fromPort: 40_004 },
    tcp6: { ...tcp('fd00:1::5'), fromPort: 40_006 },
  };
  await program(vip, service(all, { addresses: [] }));
  const before = switches();
  await forEach(older, (to, id) => one.run('open', id, to).then(() => one.run('say', id)));
  await program(vip, service({ b: 'serving' }));
  const after = switches();
  // Without the mark, a later policy would take the sender of the first packet for the client.
  const marked = `grep -E 'sport=4000[46] .* mark=${midwayMark} ' /proc/net/nf_conntrack`;
  const answered = `${marked} | grep -vc UNREPLIED`;
  await eventually(() => sh(`${inside} ${answered} | grep -x 2`));
  const fresh = await forEach(streams, (to, id) =>
    one.run('ask', { ...to, fromPort: older[id as keyof typeof older].fromPort }),
  );
  const kept = await forEach(older, (_, id) => one.run('say', id));
  sh(`${inside} tee ${setting} <<<0`);
  const { repairs } = await agentOf('h1').check();
  return { before, after, fresh, kept, repairs, repaired: switches() };
}

async function withoutBackends() {
  await program(vip, service({ b: 'draining' }));
  const refused = await ask(200);
  const flows = { udp4: ways.udp4, udp6: ways.udp6 };
  await open();
  const pinged = pings();
  await program(vip, service({ b: 'serving' }));
  return { refused, pinged, recovered: await forEach(flows, (_, id) => one.run('say', id)) };
}

async function balancing() {
  await program(vip, service(all));
  const spread = await ask(60);
  const otherPort = await one.run('ask', tcp(vip4, 81), 60);
  const fragments = await forEach({ vip4, vip6 }, (to) => one.run('ask', udp(to), 60, 5_000));
  await program(vip, service({ a: 'serving' }));
  return { spread, otherPort, fragments, pinged: pings(), own: await ask(1, a) };
}

/** Whether a container gets its own broadcast back. The answer of `one` shows that it has crossed the bridge. */
function reflections(): string {
  const inside = 'nsenter --net=/run/netns/a';
  const rule =
    'add chain netdev seen arriving { type filter hook ingress device eth0 priority 0; }; add rule netdev seen arriving ether saddr 02:42:0a:01:00:04 @ll,0,8 & 0x01 == 0x01 counter';
  return sh(`${inside} nft 'add table netdev seen; ${rule}'; ip -n a neigh flush dev eth0
    ${inside} ping -c1 -W5 10.1.0.2 >/dev/null; ${inside} nft list table netdev seen | grep -o 'packets [0-9]*'`);
}

async function changes() {
  await program(vip, service({ b: 'serving' }));
  await open();
  await program(vip, service(all));
  const othersAdded = await say();
  await program(vip, service({ a: 'serving', b: 'draining' }));
  return { othersAdded, drained: await say(), fresh: await ask(20) };
}

let lastClientPort = 5_000;

/**
 * Clients that send nothing more: one waits for an answer, one has also closed its side, one has
 * had to repeat its FIN, and one is still connecting.
 */
async function losing(backend: 'a' | 'b', change: () => Promise<void>) {
  const fromPort = ++lastClientPort;
  await program(vip, service({ [backend]: 'serving' }));
  await open();
  await one.run('open', 'half', ways.tcp4);
  await one.run('say', 'half');
  await one.run('open', 'repeating', { ...ways.tcp4, fromPort });
  await one.run('say', 'repeating');
  await forEach(streams, (_, id) => one.run('send', id, 'wait'));
  await one.run('end', 'half');
  // Its answer comes after the acknowledgements of the others, so they have nothing to send again.
  await one.run('ask', ways.tcp4);
  silence(backend, true);
  await one.run('end', 'repeating');
  const repeated = `grep 'LAST_ACK .* sport=${fromPort} ' /proc/net/nf_conntrack`;
  await eventually(() => sh(`nsenter --net=/run/netns/sk-h1-100 ${repeated}`));
  await one.run('open', 'connecting', ways.tcp4);
  await one.run('send', 'connecting', 'who');
  await change();
  const waiting = await forEach({ ...streams, connecting: null }, (_, id) => one.run('next', id));
  const flows = await forEach({ udp4: null, udp6: null }, (_, id) => one.run('say', id));
  const half = await one.run('next', 'half');
  const repeating = await one.run('next', 'repeating');
  silence(backend, false);
  return { ...waiting, half, repeating, ...flows };
}

/** Clients use their ports again, and move to a backend that still has its sockets for those. */
async function samePorts() {
  const fixed = {
    tcp4: { ...ways.tcp4, fromPort: 4_004 },
    tcp6: { ...ways.tcp6, fromPort: 4_006 },
  };
  const move = async (from: 'b' | 'c', to: 'b' | 'c') => {
    await program(vip, service({ [from]: 'serving' }));
    await forEach(fixed, (target, id) =>
      one.run('open', id, target).then(() => one.run('say', id)),
    );
    await program(vip, service({ [to]: 'serving' }));
    return forEach(fixed, (_, id) => one.run('next', id));
  };
  await move('c', 'b');
  return move('b', 'c');
}

/** The repair of br_netfilter wakes the clients, which then ignore wakings for half a second. */
function lostAfterRepair() {
  return losing('b', async () => {
    sh('nsenter --net=/run/netns/sk-h1-100 tee /proc/sys/net/bridge/bridge-nf-call-iptables <<<0');
    await agentOf('h1').check();
    await program(vip, onlyC);
  });
}

async function options() {
  const affinity = { options: { affinity: 'client' } } as const;
  await program(vip, service(all, affinity));
  const sticky = await ask(20, two);
  await program(vip, service(all, { options: { prefersLocal: true } }));
  const local = await ask(20);
  await program(vip, service({ a: 'draining', b: 'serving' }, { options: { prefersLocal: true } }));
  return { sticky, local, noLocal: await ask(5) };
}

/** A flow that a damaged firewall has sent to a wrong backend. */
async function strayFlow() {
  await program(vip, service({ b: 'serving' }));
  const element = `element inet skein-services sk-slots-ipv4 { ${vip4} . 0`;
  sh(`nsenter --net=/run/netns/sk-h1-100 nft 'delete ${element} }; add ${element} : 10.1.0.6 }'`);
  await one.run('open', 'stray', ways.udp4);
  const before = await one.run('say', 'stray');
  const { repairs } = await agentOf('h1').check();
  const { changes: left } = await agentOf('h1').check();
  return { before, repairs, after: await one.run('say', 'stray'), left };
}

/** The timeout of an idle connection, and whether it outlives a restart of the agents. */
async function idling() {
  await program(vip, service({ b: 'serving' }));
  await open();
  const inside = 'nsenter --net=/run/netns/sk-h1-100';
  const days =
    Number(sh(`${inside} cat /proc/sys/net/netfilter/nf_conntrack_tcp_timeout_established`)) /
    86_400;
  restartAgents();
  await program(vip, service({ b: 'serving', c: 'serving' }));
  return { days, afterRestart: await say() };
}

function abilities() {
  const settings = { self: 'h9', vtep: '192.0.2.9', vxlanPort: 4_789, netnsPrefix: 'sk-h9-' };
  return tryKernel(new NetlinkKernel({ netnsDir: '/run/netns', ...settings }), settings);
}

const onlyC = service({ c: 'serving' });
const steps = {
  abilities,
  switching,
  firstAddress,
  withoutBackends,
  balancing,
  reflections,
  changes,
  gone: () => losing('b', () => program(vip, service({ b: 'gone', c: 'serving' }))),
  removed: () => losing('a', () => program(vip, onlyC)),
  restarted: () =>
    losing('b', () => {
      restartAgents();
      return program(vip, onlyC);
    }),
  afterRepair: lostAfterRepair,
  deleted: () => losing('b', () => program(vip)),
  samePorts,
  options,
  strayFlow,
  idling,
};
export type Observations = Observed<typeof steps>;

await observe(steps);
