// Gives the netlink adapter changes of every kind, and compares what it reads with what `ip`, `bridge` and `nft` show. Prints the
// observations; netlink.test.ts checks them.

import { closeSync, openSync } from 'node:fs';
import {
  commandOf,
  keyOf,
  type Chain,
  type Change,
  type ForwardingRow,
  type KernelObject,
} from '@skein/kernel';
import { hostRoutes, interfacesOf, NetlinkKernel, underlayLinkOf } from '@skein/netlink';
import { sh } from '../support/shell';

sh(`mount -t tmpfs tmpfs /run; mkdir -p /run/netns; ip link set lo up
  ip link add eth0 mtu 1400 type bridge; ip link set eth0 up; ip addr add 192.0.2.1/24 dev eth0
  ip route add default via 192.0.2.254; ip route add blackhole 10.9.0.0/16; ip route add fd12:0::/48 dev eth0
  ip netns add a; ip netns add b; ip -n a link add eth0 type bridge; mkfifo /run/pipe`);

const kernel = new NetlinkKernel({ netnsDir: '/run/netns', netnsPrefix: 'sk-' });
const [netns, sandbox, table] = ['sk-1', '/run/netns/a', 'netdev skein-test'];
const [mac, remoteMac] = ['02:00:00:00:00:01', '02:00:00:00:00:02'];
const flags = { isUp: true, isLearning: false, isFlooding: false, suppressesNeighbors: false };
const link = { kind: 'link', netns, mtu: 1350 } as const;
const tunnel = { device: 'vxlan0', destination: '192.0.2.2' };

const veth = (name: string, peerNetns: string, peerName = 'eth%d'): KernelObject => ({
  ...link,
  type: 'veth',
  name,
  peer: { netns: peerNetns, name: peerName, mac },
});
const port = (device: string): KernelObject => ({
  kind: 'port',
  netns,
  device,
  bridge: 'br0',
  ...flags,
});
const chain = (
  device: string,
  rules = ['ip saddr { 10.1.0.5, 10.1.0.6 } accept', 'goto shared'],
): Chain => {
  const hook = { type: 'filter', name: 'ingress', priority: -200, policy: 'accept', device };
  return { kind: 'chain', netns, table, name: device, hook, rules };
};
const end = {
  ...({ kind: 'interface', netns, device: 'v1', sandbox, mac, mtu: 1350, isUp: true } as const),
  addresses: ['10.1.0.5/24', 'fd00:1::5/64'],
  routes: [{ prefix: '10.2.0.0/24' }, { prefix: 'fd00:2::/64' }],
};
const vxlan: KernelObject = {
  ...link,
  type: 'vxlan',
  name: 'vxlan0',
  vni: 1,
  local: '192.0.2.1',
  udpPort: 4789,
  isLearning: false,
};
const remoteRow: KernelObject = { kind: 'fdb', netns, mac: remoteMac, port: 'vxlan0', tunnel };
const sysctls = [
  { name: 'net/ipv4/ip_default_ttl', value: '83' },
  { name: 'net/no/such-setting', value: '1' },
];
const removable: KernelObject[] = [
  { kind: 'address', netns, device: 'br0', address: 'fd00:1::1/64' },
  { kind: 'route', netns, device: 'br0', prefix: 'fd00:3::/64' },
  { kind: 'route', netns, device: 'br0', prefix: '10.3.0.0/24' },
  { kind: 'counter', netns, table, name: 'dropped' },
  { kind: 'set', netns, table, name: 'peers', type: 'ipv6_addr : counter' },
  { kind: 'element', netns, table, set: 'peers', key: 'fd00::1:0:0:1', counter: 'dropped' },
  { kind: 'chain', netns, table, name: 'shared', rules: ['counter name dropped drop'] },
  chain('v1'),
  { kind: 'neighbor', netns, device: 'br0', address: 'fd00:1::6', mac: remoteMac },
  { kind: 'neighbor', netns, device: 'br0', address: '10.1.0.6', mac: remoteMac },
  { kind: 'fdb', netns, mac, port: 'v1' },
  remoteRow,
  { kind: 'flood', netns, ...tunnel },
];
const network: KernelObject[] = [
  { kind: 'namespace', netns },
  ...sysctls.map((each): KernelObject => ({ kind: 'sysctl', netns, ...each })),
  { ...link, type: 'bridge', name: 'br0', mac: '0e:00:00:00:00:01', isUp: true },
  vxlan,
  veth('v1', sandbox, 'eth1'),
  ...removable.slice(0, 3),
  { kind: 'table', netns, table },
  ...removable.slice(3, 8),
  end,
  port('vxlan0'),
  port('v1'),
  ...removable.slice(8),
];

const put = (object: KernelObject, more: Partial<Change> = {}): Change => ({
  action: 'put',
  object,
  reason: '',
  ...more,
});
const remove = (object: KernelObject): Change => ({ action: 'remove', object, reason: '' });
const create = (objects = network): Promise<string[]> => apply(objects.map((each) => put(each)));

async function apply(changes: readonly Change[]): Promise<string[]> {
  const faults = await kernel.apply(changes);
  return faults.map(
    ({ at, code, message }) => `${keyOf((changes[at] as Change).object)}: ${code}: ${message}`,
  );
}

async function read(sandboxes = new Map([['v1', sandbox]])): Promise<Record<string, KernelObject>> {
  const objects = await kernel.read({ netns, tablePrefix: 'skein-', sysctls, sandboxes });
  return Object.fromEntries(objects.map((each) => [keyOf(each), each]));
}

const nft = (commands: string): string => sh(`ip netns exec ${netns} nft '${commands}'`);
const rulesOfPort = async (): Promise<readonly string[]> =>
  ((await read())[keyOf(chain('v1'))] as Chain).rules;

async function changedRules() {
  const replace = (list: string): void => {
    const handle = /accept # handle (\d+)/.exec(
      sh(`ip netns exec ${netns} nft -a list chain ${table} v1`),
    )?.[1];
    nft(`replace rule ${table} v1 handle ${handle} ip saddr { ${list} } accept`);
  };
  const written = chain('v1', ['ip saddr { 0x0a010005, 0x0a010006 } accept']);
  await apply([put(written, { found: chain('v1') })]);
  const untouched = await rulesOfPort();
  // The second list gets the name of the original one.
  replace('10.1.0.7, 10.1.0.8');
  replace('10.1.0.8, 10.1.0.9');
  const replaced = await rulesOfPort();
  nft(`add table ${table} { flags dormant; }`);
  const dormant = (await read())[`table ${table}`];
  const faults = await create([{ kind: 'table', netns, table }, chain('v1')]);
  return { untouched, replaced, dormant, faults, woken: (await read())[`table ${table}`] };
}

/** The test puts /run first in LD_LIBRARY_PATH. */
async function withoutLibrary(): Promise<string[]> {
  sh('touch /run/libnftables.so.1');
  const faults = await create([{ kind: 'table', netns: 'host', table }]);
  sh('rm /run/libnftables.so.1');
  return faults;
}

async function inPlace() {
  const smaller = { ...vxlan, mtu: 1300, gsoMaxBytes: 32_768 };
  const ownRoute = { kind: 'route', netns, device: 'br0', prefix: 'fd00:1::/64' } as const;
  const faults = await apply([
    put(smaller, { found: vxlan }),
    put(ownRoute),
    put({ ...end, mac: remoteMac }),
  ]);
  const found = await read();
  return {
    faults,
    found: ['link vxlan0', 'interface v1', keyOf(remoteRow)].map((key) => found[key]),
  };
}

async function foreignRows() {
  sh(`bridge -n ${netns} fdb append 00:00:00:00:00:00 dev vxlan0 dst 192.0.2.9 port 77 vni 5 self`);
  const floods = async (): Promise<KernelObject[]> =>
    Object.values(await read()).filter(({ kind }) => kind === 'flood');
  const found = (await floods()).map(keyOf).sort();
  const moved = { kind: 'fdb', netns, mac: remoteMac, port: 'v1' } as const;
  const faults = await apply([
    put(moved, { found: remoteRow, replaces: true }),
    ...(await floods()).map(remove),
  ]);
  return { found, faults, left: await floods(), moved: (await read())[keyOf(moved)] };
}

async function failures() {
  const before = sh('ip -n a -d addr show eth0; ip -n b addr');
  const faults = await create([
    veth('v2', sandbox, 'eth0'),
    veth('v3', '/run/pipe'),
    veth('v4', '/run/netns/b'),
    veth('v5', 'host', 's5'),
    { ...vxlan, name: 'vxlan1' } as KernelObject,
    chain('v2'),
    chain('v4', ['goto nowhere']),
    chain('v5'),
    { ...chain('v5'), name: 'x; flush ruleset', hook: { ...chain('v9').hook } } as Chain,
    { ...end, device: 'v5' },
    { ...end, device: 'v5', isOptional: true },
    ...['v2', 'v4', 'v5'].map(port),
  ]);
  const ports = Object.keys(await read()).filter((key) => key.startsWith('port'));
  faults.push(
    ...(await apply([
      remove({ kind: 'namespace', netns: 'host' }),
      remove(veth('lo', '')),
      remove(chain('v5')),
      remove(veth('v4', '')),
      remove(veth('v5', '')),
    ])),
  );
  return {
    faults,
    ports,
    areOthersUntouched: before === sh('ip -n a -d addr show eth0; ip -n b addr'),
  };
}

async function manyRows() {
  const hex = (number: number): string => number.toString(16).padStart(2, '0');
  const rows = Array.from({ length: 20_000 }, (_, at) => ({
    ...(remoteRow as ForwardingRow),
    mac: `02:01:00:00:${hex(at >> 8)}:${hex(at & 255)}`,
  }));
  const faults = await create(rows);
  const order: string[] = [];
  const [found] = await Promise.all([
    read().finally(() => order.push('read')),
    create([port('v1')]).finally(() => order.push('apply')),
  ]);
  const refused = await create(rows.slice(0, 1_000).map((row) => ({ ...row, port: 'br0' })));
  return {
    faults,
    order,
    found: rows.filter((row) => keyOf(row) in found).length,
    refused: refused.length,
  };
}

/** With all descriptors in use that `select` can take. */
async function replacedNamespace() {
  const files = Array.from({ length: 1_100 }, () => openSync('/dev/null', 'r'));
  sh(`ip -n ${netns} link del group 83; ip netns del ${netns}; ip netns add ${netns}`);
  const found = Object.keys(await read());
  const faults = await create();
  files.forEach((file) => closeSync(file));
  return { found, faults, tables: nft('list tables') };
}

const shown = (): string =>
  sh(`ip -n ${netns} -br addr | sed 's/@if[0-9]*//' | cut -c1-8,32-; ip -n a route; bridge -n ${netns} fdb | grep -E 'static|dst' | sort
    ip -n ${netns} neigh show nud permanent | sort; ip netns exec ${netns} nft list ruleset | grep -v packets`);
const gone = [remove({ kind: 'namespace', netns })];
const observed = {
  wanted: Object.fromEntries(network.map((object) => [keyOf(object), object])),
  withoutLibrary: await withoutLibrary(),
  made: await create(),
  found: await read(),
  shown: shown(),
  elsewhere: (await read(new Map([['v1', '/run/netns/b']])))['link v1'],
  interfaces: await interfacesOf(sandbox),
  host: {
    routes: await hostRoutes(),
    mtus: [(await underlayLinkOf('192.0.2.1'))?.mtu, await underlayLinkOf('192.0.2.7')],
  },
  rules: await changedRules(),
  inPlace: await inPlace(),
  foreign: await foreignRows(),
  failures: await failures(),
  removed: [...(await apply(removable.map(remove))), ...(await apply(removable.map(remove)))],
  afterRemoval: Object.keys(await read()),
  many: await manyRows(),
  replaced: await replacedNamespace(),
  again: [
    ...(await apply(gone)),
    ...(await create()),
    ...(await apply(gone)),
    ...(await apply(gone)),
  ],
  left: await kernel.namespaces(),
};
await kernel.close();
const commands = network
  .map((each) => commandOf(put(each)))
  .filter((each) => !each.includes('such-setting'));
sh(commands.join('\n').replaceAll('<peer of v1>', 'eth1'));
const all = { ...observed, byCommands: shown(), closed: await apply(gone) };
process.stdout.write(JSON.stringify(all));

export type Observations = typeof all;
