// Endpoints and hosts that send frames into networks that they do not belong to, on the real kernel in private namespaces: three hosts on
// an underlay with both families, of which the third is in no network. Prints the observations; closed.test.ts checks them.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { promisify } from 'node:util';
import { vethName, type OverlayShare } from '@skein/dataplane';
import { eventually } from '@skein/waiting';
import { borrowers, underlay4, underlay6, type Underlay } from './borrowed-addresses';
import {
  forged,
  forgers,
  nft,
  sendWithoutAddress,
  trackConnections,
  trackedAt,
} from './forged-frames';
import { heard, hello, segment } from './greetings';
import { HostProcess } from '../support/host-process';
import type { Outcome } from '../support/reconciled-host';
import { sh } from '../support/shell';

const run = promisify(execFile);

sh(`mount -t tmpfs tmpfs /run; mkdir -p /run/netns; ip link set lo up
  ip link add underlay type bridge; ip link set underlay up
  for h in 1 2 3; do
    ip netns add h$h; ip link add u$h type veth peer name eth0 netns h$h
    ip link set u$h master underlay up; ip -n h$h link set lo up; ip -n h$h link set eth0 up
    ip -n h$h addr add 192.0.2.$h/24 dev eth0; ip -n h$h addr add 2001:db8::$h/64 dev eth0 nodad
  done
  for c in a b c d e f; do ip netns add $c; done`);

const subnets = [
  { cidr: '10.1.0.0/24', gateway: '10.1.0.1' },
  { cidr: 'fd00:1::/64', gateway: 'fd00:1::1' },
];
const web = { id: 'web', vni: 100, mtu: 1450, subnets };

function endpoint(name: string, number: number, host: string, networkId = 'web') {
  return {
    id: `${networkId}-${name}`,
    networkId,
    host,
    addresses: [`10.1.0.${number}/24`, `fd00:1::${number}/64`],
    mac: `02:42:0a:01:00:0${number}`,
    sandbox: { netns: `/run/netns/${name}` },
  };
}

const v4 = [1, 2].map((number) => ({ id: `h${number}`, vtep: `192.0.2.${number}` }));
const v6 = [1, 2].map((number) => ({ id: `h${number}`, vtep: `2001:db8::${number}` }));
const a = endpoint('a', 5, 'h1');
const b = endpoint('b', 6, 'h2');
const c = endpoint('c', 7, 'h1');

/** The share of a host: it has sandboxes only for the host's own endpoints. */
function shareOf(
  self: string,
  hosts: OverlayShare['hosts'],
  endpoints: readonly ReturnType<typeof endpoint>[],
  network: OverlayShare['networks'][number] = web,
): OverlayShare {
  return {
    hosts,
    networks: [network],
    endpoints: endpoints.map(({ sandbox, ...rest }) =>
      rest.host === self ? { ...rest, sandbox } : rest,
    ),
  };
}

/** Whether a still answers when c checks its known address with a unicast request. */
async function askedAgain(): Promise<boolean> {
  const row = 'fd00:1::5 dev eth0';
  sh(`ip -n c neigh replace ${row} lladdr ${a.mac} nud probe`);
  const isReachable = () => /REACHABLE/.test(sh(`ip -n c neigh show ${row}`));
  return eventually(isReachable, 5_000).catch(() => false);
}

async function impostors(h1: HostProcess) {
  const drops = async () => (await h1.check()).dropped['sk-h1-100'] ?? 0;
  const before = await drops();
  sendWithoutAddress();
  const observed: Record<string, unknown> = {
    'nothing dropped before': before,
    'own address': await heard({ from: 'a', to: 'c' }, hello('10.1.0.7')),
    'own address, v6': await heard({ from: 'a', to: 'c', at: '::' }, hello('fd00:1::7')),
    'asked again': await askedAgain(),
    'nothing dropped after': await drops(),
  };
  sh(`ip -n a addr add 10.1.0.66/24 dev eth0; ip -n a addr add fd00:1::66/64 dev eth0 nodad`);
  observed['other address'] = await heard({ from: 'a', to: 'c' }, hello('10.1.0.7', '10.1.0.66'));
  observed['other address to the host elsewhere'] = await heard(
    { from: 'a', to: 'b' },
    hello('10.1.0.6', '10.1.0.66'),
  );
  observed['other address, v6'] = await heard(
    { from: 'a', to: 'c', at: '::' },
    hello('fd00:1::7', 'fd00:1::66'),
  );
  const counted = await drops();
  observed['counted'] = counted > before;
  // Container c on the same host asks for addresses that a has added but does not own. The answers must be dropped.
  await heard({ from: 'c', to: 'a' }, hello('10.1.0.66'));
  await heard({ from: 'c', to: 'a', at: '::' }, hello('fd00:1::66'));
  const known = (text: string) => /lladdr/.test(sh(`ip -n c neigh show ${text}`));
  observed['forged by arp'] = known('10.1.0.66');
  observed['forged by advertisement'] = known('fd00:1::66');
  observed['forgeries counted'] = (await drops()) > counted;
  sh(`ip -n a addr del 10.1.0.66/24 dev eth0; ip -n a addr del fd00:1::66/64 dev eth0
    ip -n a link set eth0 address 02:42:0a:01:00:07`);
  observed['other mac'] = await heard({ from: 'a', to: 'b' }, hello('10.1.0.6'));
  sh('ip -n a link set eth0 address 02:42:0a:01:00:05');
  await h1.check();
  observed['own again'] = await heard({ from: 'a', to: 'b' }, hello('10.1.0.6'));
  sh(`nsenter --net=/run/netns/sk-h1-100 nft delete table netdev skein-sources
    ip -n a addr add 10.1.0.66/24 dev eth0`);
  observed['other address without the filter'] = await heard(
    { from: 'a', to: 'c' },
    hello('10.1.0.7', '10.1.0.66'),
  );
  sh('ip -n a addr del 10.1.0.66/24 dev eth0');
  await h1.check();
  return observed;
}

async function rulesDrift(h1: HostProcess) {
  const enter = 'nsenter --net=/run/netns/sk-h1-100';
  const inside = `${enter} nft`;
  const host = 'nsenter --net=/run/netns/h1 nft';
  const table = 'netdev skein-sources';
  const port = vethName(a.id);
  const chain = `sk-${port}`;
  const foreign = 'foreign0';
  const steps: [string, string][] = [
    ['table', `${inside} delete table ${table}`],
    ['shared rules', `${inside} flush chain ${table} sk-version4`],
    ['rules of a port', `${inside} flush chain ${table} ${chain}`],
    [
      'one rule of a port',
      `${inside} delete rule ${table} ${chain} handle $(${lastHandle(chain)})`,
    ],
    ['chain', `${inside} flush chain ${table} ${chain}; ${inside} delete chain ${table} ${chain}`],
    [
      'foreign chain',
      `${enter} ip link add ${foreign} type bridge
      ${inside} list chain ${table} ${chain} | sed s/${port}/${foreign}/ | ${inside} -f -`,
    ],
    ['port', `${host} delete table inet sk-h1-members`],
    ['port rules', `${host} flush chain inet sk-h1-members sk-vxlan`],
    ['port tracking', `${host} flush chain inet sk-h1-members prerouting`],
    [
      'member',
      `${host} delete element inet sk-h1-members sk-version4-100 '{ 192.0.2.2 : "sk-from-100-c0000202" }'`,
    ],
    [
      'stranger',
      `${host} add counter inet sk-h1-members sk-from-100-c0000203
      ${host} add element inet sk-h1-members sk-version4-100 '{ 192.0.2.3 : "sk-from-100-c0000203" }'`,
    ],
    ['peer', `${host} delete element inet sk-h1-members sk-peers4 '{ 192.0.2.2 }'`],
    ['rules for senders', `${host} flush chain inet sk-h1-members sk-leaving`],
    ['rules of the tunnel', `${inside} flush chain ${table} sk-vxlan0`],
    ['vni', `${host} flush chain inet sk-h1-members sk-vni100`],
  ];
  const observed: Record<string, unknown> = {};
  for (const [name, script] of steps) {
    sh(script);
    const { repairs, faults } = await h1.check();
    const { changes } = await h1.check();
    observed[name] = { repairs, faults, left: changes };
  }
  return observed;
}

/** Two ports get their filter at once, and one of them fails because a chain with its name is in use. */
async function oneUnfiltered(h1: HostProcess, members: readonly ReturnType<typeof endpoint>[]) {
  const [unfit, fit] = [endpoint('d', 8, 'h1'), endpoint('e', 9, 'h1')];
  const table = 'netdev skein-sources';
  const obstacle = `add chain ${table} sk-${vethName(unfit.id)}
    add map ${table} jumps { type mark : verdict; elements = { 1 : jump sk-${vethName(unfit.id)} }; }\n`;
  nft('sk-h1-100', ['-f', '-'], obstacle);
  const { faults } = await h1.program(shareOf('h1', v4, [...members, unfit, fit]));
  const isUp = [unfit, fit].map(
    ({ id }) => sh(`ip -n sk-h1-100 link show ${vethName(id)} up`) !== '',
  );
  const later = (await h1.check()).faults;
  await h1.program(shareOf('h1', v4, members));
  return { faults, isUp, later };
}

/** Prints the handle of a chain's last rule. */
function lastHandle(chain: string): string {
  const listed = `nsenter --net=/run/netns/sk-h1-100 nft -a list chain netdev skein-sources ${chain}`;
  return `${listed} | sed -n 's/.*# handle //p' | tail -1`;
}

async function outsider(h1: HostProcess, outer: { from: string; to: string }) {
  const device = `ip -n h3 link add vx type vxlan id 100 local ${outer.from} remote ${outer.to} dstport 4789
    ip -n h3 link set vx address 02:42:0a:01:00:06 up; ip -n h3 addr add 10.1.0.6/24 dev vx
    ip -n h3 neigh add 10.1.0.5 lladdr ${a.mac} dev vx`;
  sh(device);
  const say = () => heard({ from: 'h3', to: 'a' }, hello('10.1.0.5', '10.1.0.6'));
  const isHeard = await say();
  const { dropped } = await h1.check();
  sh('nsenter --net=/run/netns/h1 nft delete table inet sk-h1-members');
  const withoutFilter = await say();
  await h1.check();
  const refused = await withRefusedFilter(h1, say);
  sh('ip -n h3 link del vx');
  return {
    heard: isHeard,
    counted: (dropped['port'] ?? 0) > 0,
    'heard without the filter': withoutFilter,
    'with a refused filter': refused,
  };
}

/** Another program owns a table with the name of the member filter, so the kernel refuses every change of it. */
async function withRefusedFilter(h1: HostProcess, say: () => Promise<boolean>) {
  const table = 'inet sk-h1-members';
  sh(`nsenter --net=/run/netns/h1 nft delete table ${table}`);
  const owner = spawn('nsenter', ['--net=/run/netns/h1', 'nft', '--interactive']);
  owner.stdin.write(`add table ${table} { flags owner; }\n`);
  await eventually(() => nft('h1', ['list', 'tables']).includes(table));
  const state = async ({ faults }: Outcome) => ({
    faults: faults.length,
    isUp: sh('ip -n sk-h1-100 link show vxlan0 up') !== '',
    heard: await say(),
  });
  const running = await state(await h1.check());
  sh('ip -n sk-h1-100 link del vxlan0');
  const created = await state(await h1.check());
  owner.kill('SIGKILL');
  await once(owner, 'exit');
  return { running, created, afterwards: await state(await h1.check()) };
}

/** Tests with connection tracking on both hosts, as it is where Docker translates addresses. */
async function tracking(h1: HostProcess) {
  const say = () => heard({ from: 'a', to: 'b' }, hello('10.1.0.6'));
  const members = () => nft('h1', ['list', 'counters', 'table', 'inet', 'sk-h1-members']);
  const strangers = async () => (await h1.check()).dropped['port'] ?? 0;
  const first = await strangers();
  const forgedBefore = await forgers();
  const second = await strangers();
  for (const host of ['h1', 'h2']) trackConnections(host);
  const forgedThen = await forgers();
  const third = await strangers();
  for (const host of ['h1', 'h2']) trackedAt(host);
  const way = await say();
  const back = await heard({ from: 'b', to: 'a' }, hello('10.1.0.5'));
  const [at1, at2] = [trackedAt('h1'), trackedAt('h2')];
  const counted = /from-100-c0000202 \{\s*packets [1-9]/.test(members());
  sh(`nsenter --net=/run/netns/h1 sh -c 'echo 1 >/proc/sys/net/ipv4/ip_forward'
    ip -n h3 route add 198.51.100.9 via 192.0.2.1; ip -n h1 route add 198.51.100.9 dev eth0`);
  await run('nsenter', [
    '--net=/run/netns/h3',
    process.execPath,
    '-e',
    forged({ to: '198.51.100.9' }),
  ]);
  const passing = trackedAt('h1')['forward'];
  sh('nsenter --net=/run/netns/h1 nft delete table inet sk-h1-members');
  await say();
  const withoutFilter = trackedAt('h1')['output'];
  const forgedWithout = await forgers();
  await h1.check();
  for (const host of ['h1', 'h2'])
    nft(host, ['-f', '-'], 'delete table ip nat\ndelete table inet watch\n');
  return {
    heard: { before: forgedBefore, then: forgedThen, 'without the filter': forgedWithout },
    'strangers counted': { before: second - first, then: third - second },
    way,
    back,
    'member counted': counted,
    at1,
    at2,
    passing,
    'output without the filter': withoutFilter,
  };
}

async function multicast(
  h1: HostProcess,
  h2: HostProcess,
  members: readonly ReturnType<typeof endpoint>[],
) {
  const loud = { ...web, multicast: true as const };
  const say = (to: string, address: string) => heard({ from: 'a', to }, hello(address, '10.1.0.5'));
  const quiet = { here: await say('c', '10.1.0.255'), elsewhere: await say('b', '10.1.0.255') };
  const on = await h1.program(shareOf('h1', v4, members, loud));
  await h2.program(shareOf('h2', v4, members, loud));
  const aloud = { here: await say('c', '10.1.0.255'), elsewhere: await say('b', '10.1.0.255') };
  const way = await heard({ from: 'a', to: 'b' }, hello('10.1.0.6'));
  const again = await h1.check();
  const alone = await h1.program(shareOf('h1', v4, [a, c], loud));
  const rows = sh('bridge -n sk-h1-100 fdb show dev vxlan0 | grep 00:00:00:00:00:00 || true');
  await h1.program(shareOf('h1', v4, members));
  const off = await h1.check();
  return {
    quiet,
    on: on.changes,
    aloud,
    way,
    again: again.changes,
    alone: alone.changes,
    rows,
    off: off.changes,
  };
}

/** Other agents take over with the rules for a kernel without `fib`. */
async function withoutFib(underlay: Underlay, hosts: OverlayShare['hosts'], network = web) {
  for (const { id, vtep } of hosts) {
    const limits = JSON.stringify({ lacksFib: true, underlayVeth: 'eth0' });
    const host = new HostProcess(id, vtep, ['4789', `sk-${id}-`, limits]);
    await host.program(shareOf(id, hosts, [a, b, c], network));
    host.stop();
    if (nft(id, ['list', 'ruleset']).includes('fib ')) throw new Error(`${id} still uses fib`);
  }
  return borrowers(underlay);
}

async function observe() {
  const observed: Record<string, unknown> = {};
  const all = [a, b, c];
  const onH1 = shareOf('h1', v4, all);
  const onH2 = shareOf('h2', v4, all);
  const h1 = new HostProcess('h1', '192.0.2.1');
  const h2 = new HostProcess('h2', '192.0.2.2');
  const faults = [...(await h1.program(onH1)).faults, ...(await h2.program(onH2)).faults];
  observed['faults'] = faults;
  observed['impostors'] = await impostors(h1);
  observed['drifts'] = await rulesDrift(h1);
  observed['one unfiltered'] = await oneUnfiltered(h1, all);
  observed['outsider'] = await outsider(h1, { from: '192.0.2.3', to: '192.0.2.1' });
  observed['tracking'] = await tracking(h1);
  observed['borrowers'] = await borrowers(underlay4);
  observed['without fib'] = await withoutFib(underlay4, v4);
  await Promise.all([h1.check(), h2.check()]);
  observed['multicast'] = await multicast(h1, h2, all);
  await h2.program(onH2);
  observed['segment'] = await segment();
  await h1.check();

  // Another cluster on the same hosts with another port, the same VNI and the same addresses.
  const other = [endpoint('d', 5, 'h1'), endpoint('e', 6, 'h2')];
  const other1 = new HostProcess('h1', '192.0.2.1', ['4790', 'ot-h1-']);
  const other2 = new HostProcess('h2', '192.0.2.2', ['4790', 'ot-h2-']);
  const second = [
    ...(await other1.program(shareOf('h1', v4, other))).faults,
    ...(await other2.program(shareOf('h2', v4, other))).faults,
  ];
  observed['another port'] = {
    faults: second,
    way: await heard({ from: 'd', to: 'e' }, hello('10.1.0.6')),
    mixed: await heard({ from: 'd', to: 'b' }, hello('10.1.0.6')),
    first: await heard({ from: 'a', to: 'b' }, hello('10.1.0.6')),
  };
  const none: OverlayShare = { hosts: [], networks: [], endpoints: [] };
  for (const host of [other1, other2]) await host.program(none);
  observed['the first is left alone'] = (await h1.check()).changes;
  for (const host of [h1, h2]) await host.program(none);
  observed['gone'] = {
    rules: sh('for h in 1 2; do nsenter --net=/run/netns/h$h nft list tables; done'),
    namespaces: sh('ls /run/netns'),
  };
  for (const host of [h1, h2, other1, other2]) host.stop();

  const loud = { ...web, mtu: 1430, multicast: true as const };
  const w1 = new HostProcess('h1', '2001:db8::1');
  const w2 = new HostProcess('h2', '2001:db8::2');
  const wide = [
    ...(await w1.program(shareOf('h1', v6, all, loud))).faults,
    ...(await w2.program(shareOf('h2', v6, all, loud))).faults,
  ];
  observed['wide underlay'] = {
    faults: wide,
    again: (await w1.check()).changes,
    way: await heard({ from: 'a', to: 'b' }, hello('10.1.0.6')),
    version6: await heard({ from: 'a', to: 'b', at: '::' }, hello('fd00:1::6')),
    everybody: await heard({ from: 'a', to: 'b' }, hello('10.1.0.255', '10.1.0.5')),
    outsider: await outsider(w1, {
      from: '2001:db8::3',
      to: '2001:db8::1',
    }),
  };
  observed['borrowers, v6'] = await borrowers(underlay6);
  observed['without fib, v6'] = await withoutFib(underlay6, v6, loud);
  for (const host of [w1, w2]) {
    await host.program(none);
    host.stop();
  }
  return observed;
}

process.stdout.write(JSON.stringify(await observe()));
process.exit(0);
