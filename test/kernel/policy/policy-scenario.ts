// Policies on the real kernel, in the world of services. Prints the observations; policy.test.ts checks them.

import { NetlinkKernel } from '@skein/netlink';
import { parseRule } from '@skein/share';
import type { OverlayShare } from '@skein/dataplane';
import { tryKernel } from '../../../apps/host-agent/src/underlay/kernel-abilities';
import { afterMove, fromOnePort } from '../support/entry-hosts';
import {
  agentOf,
  agents,
  forEach,
  observe,
  peers,
  restartAgents,
  service,
  shareOf,
  tcp,
  udp,
  vip4,
  vip6,
  type Observed,
  type Options,
} from '../support/services-world';
import type { Talker } from '../support/talker';
import type { Target } from '../support/talker-program';
import { sh } from '../support/shell';

const { one, two, a, b, c, lan, h1 } = peers;
const services = { one: 'client', two: 'client', a: 'app', b: 'app', c: 'other' };
const selectorsOf = (id: string) => [`name=${id}`, `service=${services[id as 'a']}`];
const floating = '10.1.0.200';
const ports = (['tcp', 'udp'] as const).map((protocol) => ({
  protocol,
  port: 8080,
  targetPort: 80,
}));
/** For an answer that must not come. */
const briefMs = 200;

interface Setup extends Options {
  readonly backend?: 'a' | 'b';
  readonly only?: string;
}

/** A rule is `FROM TO [PORTS]`. */
async function program({ backend = 'a', only, ...options }: Setup, ...texts: string[]) {
  const rules = texts.map((text) => {
    const [from = '', to = '', ...given] = text.split(' ');
    const rule = parseRule({ from, to, ...(given.length > 0 && { ports: given }) });
    return { ...rule, name: text, id: `web/${text}`, networkId: 'web' };
  });
  const app = service({ [backend]: 'serving' }, { ports });
  const backends = app.backends.map((each) => ({ ...each, selectors: selectorsOf(backend) }));
  const programming = [...agents].flatMap(([id, agent]) => {
    const share = shareOf(id, options, [{ ...app, backends }]);
    const endpoints = share.endpoints.map((each): OverlayShare['endpoints'][number] => ({
      ...each,
      selectors: selectorsOf(each.id),
      ...(options.hasFloatingAddresses &&
        ['b', 'c'].includes(each.id) && { allowedAddresses: [floating, '172.20.0.0/16'] }),
    }));
    return (only ?? id) === id ? agent.program({ ...share, endpoints, rules }) : [];
  });
  const outcomes = await Promise.all(programming);
  const faults = outcomes.flatMap((each) => each.faults);
  if (faults.length > 0) throw new Error(faults.join('\n'));
  return outcomes.flatMap(({ changes }) => changes);
}

const deny = { policy: 'deny' } as const;
const routed: Setup = {
  ...deny,
  services: 'vip',
  outbound: true,
  hostAccess: true,
  entryHosts: ['h1', 'h3'],
};

const waysTo = (ip4: string, ip6: string, port = 80) => ({
  tcp4: tcp(ip4, port),
  tcp6: tcp(ip6, port),
  udp4: udp(ip4, port),
  udp6: udp(ip6, port),
});
const at = (last: number, port = 80) => waysTo(`10.1.0.${last}`, `fd00:1::${last}`, port);
const [toOne, toA, toB, toC] = [at(2), at(4), at(5), at(6)];
const host = (last: number, port = 8080) => waysTo(`192.0.2.${last}`, `fd99::${last}`, port);

/** The server's name or the error, if it is the same in all ways. */
function summary(answers: Record<string, string>): string {
  const names = Object.values(answers).map((answer) => answer.split(' ')[0]);
  return new Set(names).size === 1 ? String(names[0]) : JSON.stringify(answers);
}

async function ask(peer: Talker, ways: Record<string, Target>, bytes = 3, limitMs = 5_000) {
  const first = async (to: Target) => Object.keys(await peer.run('ask', to, 1, bytes, limitMs));
  return summary(await forEach(ways, async (to) => String(await first(to))));
}

const inside = (netns: string, script: string): string =>
  sh(`nsenter --net=/run/netns/${netns} ${script}`);
const pings = (from: string, ...targets: string[]): boolean[] =>
  targets.map((to) => inside(from, `ping -c1 -W1 ${to} >/dev/null && echo yes || true`) === 'yes');

function flowsOn(name: string): string[] {
  const table = inside(`sk-${name}-100`, 'nft -p list table inet skein-policy');
  return [...table.matchAll(/set sk-flows-(\w+)-[^}]*?elements = \{([^}]*)\}/g)]
    .flatMap(([, verdict, list = '']) =>
      list.split(',').map((each) => {
        const key = each.trim().replace(/ (counter|expires|timeout) .*/s, '');
        return `${verdict} ${key} ${/packets (\d+)/.exec(each)?.[1]}`;
      }),
    )
    .sort();
}

/** Connections begin before anything is tracked. The server of `pushed` speaks first afterwards. */
async function switching() {
  await one.run('listen', 80);
  await b.run('listen', 50_051);
  await program({});
  const kept = { local: toA.tcp4, remote: toB.tcp6, flow: toB.udp4 };
  const pushed = { pushed: toA.tcp6, high: tcp('10.1.0.5', 50_051) };
  const open = (peer: Talker, targets: Record<string, Target>) =>
    forEach(targets, (to, id) => peer.run('open', id, to).then(() => peer.run('say', id)));
  await open(one, kept);
  await open(two, pushed);
  await open(a, { idle: toOne.tcp4 });
  await open(c, { idle: toOne.tcp6 });
  const talking = forEach(kept, (_, id) => one.run('talk', id));
  const rules = ['service=client service=app'];
  await program({ policy: 'audit' }, ...rules);
  await program(deny, ...rules);
  const idle = [await a.run('next', 'idle'), await c.run('next', 'idle')];
  await Promise.all([a, b].map((server) => server.run('push', ['fd00:1::3', '10.1.0.3'])));
  const heard = await forEach(pushed, (_, id) => two.run('next', id));
  await program(deny, ...rules, 'name=c outside=10.0.0.0/8 1-1000');
  await program(deny, 'name=one any 80 80/udp');
  await program({});
  await program(deny, 'name=one any 80 80/udp');
  await program({});
  await one.run('stopTalking');
  const left = inside('sk-h1-100', 'nft list tables | grep -c policy || true');
  return { answers: await talking, idle, heard, left };
}

async function pairs() {
  await b.run('listen', 1_234);
  await b.run('listen', 9_000);
  await program(deny, 'name=one service=app 80 80/udp icmp', 'name=two name=b 81-8999 81-8999/udp');
  return {
    allowed: [await ask(one, toA), await ask(one, toB), await ask(two, at(5, 1_234))],
    otherPort: [await ask(one, at(4, 81)), await ask(two, toB), await ask(two, at(5, 9_000))],
    otherPair: [await ask(one, toC), await ask(two, toA), await ask(a, toOne), await ask(b, toOne)],
    fragments: await forEach({ b: toB, c: toC }, ({ udp4, udp6 }) =>
      ask(one, { udp4, udp6 }, 5_000),
    ),
    pings: pings('one', '10.1.0.5', 'fd00:1::4', '10.1.0.6', 'fd00:1::6', '10.1.0.1', 'fd00:1::1'),
    fromNamespace: pings('sk-h1-100', '10.1.0.4', 'fd00:1::4'),
  };
}

async function translated() {
  const toVip = waysTo(vip4, vip6);
  await lan.run('listen', 80);
  const all = async () => ({
    vip: [await ask(one, toVip), await ask(two, toVip)],
    hairpin: await ask(a, toVip),
    published: [await ask(lan, host(1)), await ask(lan, host(3))],
    loopback: await ask(h1, { tcp: tcp('127.0.0.1', 8080) }),
    host: [await ask(h1, toA), await ask(h1, toB)],
    outbound: await ask(two, host(4, 80)),
  });
  const rules = (list: string) =>
    [
      ...['service=client service=app', 'service=app service=app', 'host service=app'],
      ...['outside=192.0.2.4/32 service=app', 'outside=fd99::/64 service=app', 'name=two outside'],
    ].map((sides) => `${sides} ${list} ${list}/udp`);
  await program(routed, ...rules('80'));
  const allowed = await all();
  await program({ ...routed, backend: 'b' }, ...rules('80'));
  const client = await lan.run('ask', host(3).tcp4);
  const severalHosts = [await fromOnePort(1, 3), await afterMove(1, 3)];
  sh('ip -n lan addr add 10.1.0.2/32 dev eth0; ip -n h1 route add 10.1.0.2 via 192.0.2.4');
  await lan.run('shout', host(1).udp4, 'impostor', '10.1.0.2');
  await ask(lan, host(1));
  const hasImpostor = (await b.run('received')).includes('impostor');
  await program(routed, ...rules('8080'), 'outside=192.0.2.128/25 any');
  const refused = await all();
  await program(routed, 'outside any', 'any outside');
  return {
    allowed,
    client,
    severalHosts,
    hasImpostor,
    refused,
    notOutside: [await ask(one, toB), await ask(h1, toA)],
  };
}

async function ending() {
  const rules = ['service=client service=app', 'outside service=app', 'service=client outside'];
  const setup = { ...routed, backend: 'b' } as const;
  await program(setup, ...rules, 'name=one name=c');
  const connections = {
    local: [one, toA.tcp4],
    remote: [one, toB.tcp6],
    vip4: [one, tcp(vip4)],
    vip6: [two, tcp(vip6)],
    published: [lan, host(3).tcp4],
    entered: [lan, host(1).tcp6],
    outbound: [one, host(4, 80).tcp4],
  } satisfies Record<string, [Talker, Target]>;
  await forEach(
    { ...connections, flow: [one, toB.udp4], kept: [one, toC.tcp4] } as typeof connections,
    async ([peer, to], id) => {
      await peer.run('open', id, to);
      return peer.run('say', id);
    },
  );
  await Promise.all([a, b].map((server) => server.run('takeResets')));
  await program(setup, 'name=one name=c');
  const clients = await forEach(connections, ([peer], id) => peer.run('next', id));
  const [flow, kept] = [await one.run('say', 'flow'), await one.run('say', 'kept')];
  return {
    clients,
    flow,
    kept,
    servers: [await a.run('takeResets', 1), await b.run('takeResets', 5)],
  };
}

/** By its ports, this connection could be one that the remaining rule allows. */
async function endingFromLowPort() {
  const setPorts = (range: string) =>
    inside('one', `sh -c 'echo ${range} >/proc/sys/net/ipv4/ip_local_port_range'`);
  const servers = { a, b };
  await forEach(servers, (server) => server.run('listen', 40_080));
  await program(deny, 'name=one service=app 40080', 'service=app name=one');
  const ways = { lowLocal: at(4, 40_080).tcp4, lowRemote: at(5, 40_080).tcp6 };
  setPorts('2000 2019');
  await forEach(ways, (to, id) => one.run('open', id, to).then(() => one.run('say', id)));
  setPorts('32768 60999');
  await program(deny, 'service=app name=one');
  const clients = await forEach(ways, (_, id) => one.run('next', id));
  return { clients, servers: await forEach(servers, (server) => server.run('takeResets', 1)) };
}

/** An end answers only one stray segment in half a second, so the host that gets a change first must reset both ends. */
async function endingAtOneHost() {
  const setup = { ...routed, backend: 'b' } as const;
  const ways = { ipv4: host(3).tcp4, ipv6: host(3).tcp6 };
  const endAt = async (only: string) => {
    await program(setup, 'outside service=app');
    await forEach(ways, (to, id) => lan.run('open', id, to).then(() => lan.run('say', id)));
    await program({ ...setup, only });
    const clients = await forEach(ways, (_, id) => lan.run('next', id));
    return { clients, servers: await b.run('takeResets', 2) };
  };
  return { entry: await endAt('h3'), backend: await endAt('h2') };
}

async function staleHost() {
  await program(deny, 'any any');
  await program({ ...deny, only: 'h2' });
  const answers = [await ask(one, toB), await ask(b, toOne)];
  restartAgents();
  await program(deny, 'name=one name=b');
  restartAgents();
  const changes = await program(deny, 'name=one name=b');
  return { answers, elements: changes.filter((change) => change.includes('element')) };
}

/** Sends from `one`, and returns who got it. A later datagram that is allowed shows that the first had its time. */
async function shout(text: string): Promise<string[]> {
  for (const to of ['10.1.255.255', '224.0.0.1', 'ff02::1%eth0'])
    await one.run('shout', udp(to), `${text} ${to}`, to.includes(':') ? 'fd00:1::2' : '10.1.0.2');
  await Promise.all([toA, toB].map((to) => ask(one, to)));
  const got = await Promise.all([a, b].map((peer) => peer.run('received')));
  return got.flat().filter((each) => each.startsWith(text));
}

/** Whether `b` gets a packet of protocol 253 from `one`. The limit counts from when the packet is sent. */
function otherProtocol(limitMs = 5_000): boolean {
  const perl = (code: string) => `perl -MSocket -e 'socket(S,AF_INET,SOCK_RAW,253)||die;${code}'`;
  // The listener opens its socket, runs the sender to its end, and only then starts to wait.
  const listen = perl(
    `system(@ARGV)==0||die;vec($r,fileno(S),1)=1;print scalar select($r,undef,undef,${limitMs / 1_000})`,
  );
  const send = perl('send(S,"x",0,pack_sockaddr_in(0,inet_aton("10.1.0.5")))');
  return inside('b', `${listen} nsenter --net=/run/netns/one ${send}`) === '1';
}

async function groups() {
  const setup = { ...deny, multicast: true, outbound: true };
  await program(setup, 'name=one service=app 80 80/udp', 'name=one outside');
  const refused = { heard: await shout('first'), other: otherProtocol(briefMs) };
  await program(setup, 'name=one any');
  return { refused, allowed: { heard: (await shout('second')).length, other: otherProtocol() } };
}

async function furtherAddresses() {
  const setup = { ...deny, hasFloatingAddresses: true } as const;
  await program(setup);
  sh(`ip -n b addr add ${floating}/16 dev eth0; ip -n b addr add 172.20.0.1/32 dev lo
    ip -n a addr add 172.20.0.2/32 dev lo
    ip -n one route add 172.20.0.1 via 10.1.0.5; ip -n one route add 172.20.0.2 via 10.1.0.4`);
  const all = () =>
    forEach({ floating, routed: '172.20.0.1', foreign: '172.20.0.2' }, (to) =>
      ask(one, { tcp: tcp(to) }),
    );
  await program(setup, 'name=one name=b');
  const oneHolder = await all();
  await program(setup, 'name=one any', 'name=one outside=172.20.0.0/24');
  return { oneHolder, allHolders: await all() };
}

async function damaged() {
  await program(deny, 'name=one name=a');
  const forbidden = { tcp: toOne.tcp4, udp: toOne.udp6 };
  inside('sk-h1-100', 'tee /proc/sys/net/bridge/bridge-nf-call-ip{,6}tables <<<0');
  const withoutNetfilter = await ask(a, forbidden, 3, briefMs);
  await agentOf('h1').check();
  inside('h1', 'nft flush ruleset');
  const hostFlushed = await ask(a, forbidden);
  await agentOf('h1').check();
  inside('sk-h1-100', 'nft flush ruleset');
  await a.run('open', 'gap', toOne.tcp4);
  const flushed = [await a.run('say', 'gap'), await ask(b, toOne)];
  await agentOf('h1').check();
  const repaired = [await a.run('next', 'gap'), await ask(a, forbidden), await ask(one, toA)];
  for (const agent of agents.values()) agent.stop();
  const withoutAgents = [await ask(a, forbidden), await ask(one, toA)];
  restartAgents();
  return { withoutNetfilter, hostFlushed, flushed, repaired, withoutAgents };
}

async function flows() {
  const counted = async (setup: Setup) => {
    await program({});
    await program(setup, 'name=one name=a');
    const answers = [await one.run('ask', toA.tcp4, 3), await one.run('ask', toC.udp6, 2)];
    const { repairs } = await agentOf('h1').check();
    return { answers: answers.flatMap(Object.keys), repairs, flows: flowsOn('h1') };
  };
  return {
    allow: await counted({ flows: true }),
    audit: await counted({ policy: 'audit' }),
    deny: await counted(deny),
  };
}

function abilities() {
  const settings = { self: 'h9', vtep: '192.0.2.9', vxlanPort: 4_789, netnsPrefix: 'sk-h9-' };
  const kernel = new NetlinkKernel({ netnsDir: '/run/netns', ...settings });
  return tryKernel(kernel, settings);
}

const steps = {
  abilities,
  switching,
  pairs,
  translated,
  ending,
  endingFromLowPort,
  endingAtOneHost,
  staleHost,
  groups,
  furtherAddresses,
  damaged,
  flows,
};
export type Observations = Observed<typeof steps>;
await observe(steps);
