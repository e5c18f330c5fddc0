// Changes or deletes one object of Skein's at random with `ip`, `bridge` or `nft`, again and again, and lets the reconciler check each time.
// The same tools then judge whether all is as before. Prints the rounds; drift.test.ts checks them. With TUNNEL set, the network is
// half way to encryption, and only the objects of that are damaged.

import { execFileSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { hostNetns, keyOf, tunnelNetns, type KernelObject } from '@skein/kernel';
import { NetlinkKernel } from '@skein/netlink';
import { parseRule } from '@skein/share';
import { seededRandom, shuffle } from '@skein/swim';
import type { OverlayService, OverlayShare, TunnelPlan } from '@skein/dataplane';
import { makeKey, privateKeys, wg } from '../../support/wireguard';
import { damagesOf } from './damages';
import { ReconciledHost } from '../support/reconciled-host';

export interface Round {
  readonly kind: string;
  readonly damage: string;
  readonly object: string;
  /** Whether the tools showed the damage. */
  readonly wasVisible: boolean;
  readonly repairs: readonly string[];
  readonly faults: readonly string[];
  /** Changes of the next check, and lines that the tools show differently than before. */
  readonly left: readonly string[];
}

const sh = (script: string): string =>
  execFileSync('/bin/bash', ['--norc', '-ec', script], { encoding: 'utf8' });

sh(`mount -t tmpfs tmpfs /run; mkdir -p /run/netns; ip link set lo up
  ip link add eth0 type bridge; ip link set eth0 up; ip addr add 192.0.2.1/24 dev eth0
  ip route add default via 192.0.2.254; echo 0 >/proc/sys/net/ipv4/ip_forward
  ip netns add c5; ip netns add c6`);

const netns = 'sk-100';
const tunnel = process.env['TUNNEL'] === undefined ? undefined : tunnelNetns('sk-');
const subnets = [
  { cidr: '10.1.0.0/24', gateway: '10.1.0.1' },
  { cidr: '10.2.0.0/24', gateway: '10.2.0.1' },
  { cidr: 'fd00:1::/64', gateway: 'fd00:1::1' },
];
const service: OverlayService = {
  id: 'web/app',
  networkId: 'web',
  name: 'app',
  addresses: ['10.1.0.254', 'fd00:1::fe'],
  ports: [{ protocol: 'tcp', port: 8080, targetPort: 80 }],
  backends: [
    {
      endpointId: 'web-0',
      host: 'h1',
      mac: '02:42:0a:01:00:05',
      addresses: ['10.1.0.5', 'fd00:1::5'],
      state: 'serving',
    },
  ],
};
const share: OverlayShare = {
  services: [service],
  hosts: [1, 2, 3].map((number) => ({ id: `h${number}`, vtep: `192.0.2.${number}` })),
  networks: [
    {
      id: 'web',
      vni: 100,
      mtu: 1450,
      subnets,
      multicast: true,
      onHostLoss: 'fence',
      outbound: true,
      hostAccess: true,
      services: 'vip',
      entryHosts: ['h1'],
      ...(tunnel === undefined ? { policy: 'deny', flows: true } : { encryptionStage: 'moving' }),
    },
  ],
  rules: ['app', 'outside=203.0.113.0/24'].map((from) => ({
    ...parseRule({ from, to: 'app', ports: ['80-96', 'icmp'] }),
    id: `web/${from}`,
    networkId: 'web',
    name: from,
  })),
  endpoints: ['h1', 'h1', 'h2', 'h3'].map((host, at) => ({
    id: `web-${at}`,
    networkId: 'web',
    host,
    mac: `02:42:0a:01:00:0${at + 5}`,
    addresses: [`10.1.0.${at + 5}/24`, `fd00:1::${at + 5}/64`],
    selectors: ['service=app'],
    ...(host === 'h1' ? { sandbox: { netns: `/run/netns/c${at + 5}`, interface: 'eth0' } } : {}),
  })),
};

/** h3 is the relay for h2. Neither answers. */
function tunnelPlan(): TunnelPlan {
  const ownKey = makeKey();
  const peers = [2, 3].map((number) => {
    const key = { publicKey: makeKey(), slot: 0, endpoint: `192.0.2.${number}:51830` } as const;
    const send = { ownKey, peerKey: key.publicKey };
    return { host: `h${number}`, keys: [key], send, ...(number === 2 && { relay: 'h3' }) };
  });
  return { keys: [{ publicKey: ownKey, slot: 0, port: 51_830 }], peers };
}

type Item = Record<string, unknown>;

/** What `ip` and `bridge` tell of an object, without what differs when it is created again, such as indexes. */
const fields =
  `ifname flags mtu master linkinfo info_kind info_data id port local info_slave_data learning flood neigh_suppress hairpin isolated addr_info
  prefixlen dst dev lladdr mac state gateway table fwmark`.split(/\s+/);

/** `ip netns exec` also mounts /sys again, which takes most of the time on a busy machine. */
function enter(namespace: string): string {
  return `nsenter --net=/run/netns/${namespace}`;
}

function shownIn(namespace: string): string[] {
  const script = `ip -j -d -batch - <<< $'addr show scope global\\nlink\\nroute show table all type unicast\\nneigh show nud permanent\nrule'`;
  const items = sh(`${enter(namespace)} ${script}; ${enter(namespace)} bridge -j fdb`)
    .trim()
    .split('\n')
    .flatMap((line) => JSON.parse(line) as Item[])
    .filter(
      (item) => item['dst'] !== 'fe80::/64' && (item['state'] !== 'permanent' || 'dst' in item),
    );
  return items.map((item) => {
    (item['addr_info'] as Item[] | undefined)?.sort((one, other) =>
      String(one['local']).localeCompare(String(other['local'])),
    );
    // The kernel updates this flag up to a second late. `LOWER_UP` tells the same.
    item['flags'] = (item['flags'] as string[] | undefined)?.filter(
      (flag) => flag !== 'NO-CARRIER',
    );
    // The other links have random MACs.
    const mac = ['br0', 'eth0', 'probe1', 'vxlan0', 'vxlan1'].includes(String(item['ifname']))
      ? item['address']
      : '';
    return `${namespace} ${JSON.stringify(item, fields)} ${String(mac)}`;
  });
}

/** Rules with their position in their chain, and elements in order. */
function rulesIn(prefix: string): string[] {
  const { nftables } = JSON.parse(sh(`${prefix} nft -j list ruleset`)) as { nftables: Item[] };
  const positions = new Map<string, number>();
  return nftables.map((item) => {
    const { family, table, chain } = (item['rule'] ?? {}) as Item;
    const place = `${String(family)} ${String(table)} ${String(chain)}`;
    const position = chain === undefined ? 0 : (positions.get(place) ?? 0) + 1;
    positions.set(place, position);
    const text = JSON.stringify(item, (key, value: unknown) => {
      if (key === 'elem' && Array.isArray(value))
        return value.map((each) => JSON.stringify(each)).sort();
      return ['handle', 'packets', 'bytes'].includes(key) ? undefined : value;
    });
    return `${position} ${text}`;
  });
}

function shownOfTunnel(name: string): string[] {
  if (!existsSync(`/run/netns/${name}`)) return [];
  // Without handshakes and bytes.
  const devices = ['wg0', 'wgr0'].map(
    (device) =>
      `${wg('show', name, device)} dump 2>&1 | cut -f 1-4,8 | tr , '\\t' | sed 's/^/${device} /'`,
  );
  const settings = `${enter(name)} sh -c 'cd /proc/sys/net/ipv4; grep . ip_forward conf/*/rp_filter conf/*/send* ../netfilter/nf_conntrack_udp_timeout'`;
  const lines = sh([...devices, settings].join('\n')).split('\n');
  const inOrder = lines.map((line) => line.split('\t').sort().join(' '));
  return [...[netns, name].flatMap(shownIn), ...rulesIn(enter(name)), ...inOrder].sort();
}

function shown(): string[] {
  if (!existsSync(`/run/netns/${netns}`)) return [];
  if (tunnel !== undefined) return shownOfTunnel(tunnel);
  const inside = enter(netns);
  const settings =
    'bridge/bridge-nf-call-* netfilter/*_tcp_* ipv4/icmp_ratemask ipv6/icmp/ratemask ipv[46]/conf/*/forwarding ipv4/conf/*/r* ipv4/conf/*/send* ipv6/conf/*/[ad]*';
  const others = `cd /proc/sys/net; grep -s . ${settings} | grep -E "^(bridge|netfilter)|ratemask|/(all|br0|eth0|skup100)/" | sort
    ip -6 rule; ip route show proto 83; ip -6 route show proto 83`;
  return [
    ...[netns, 'c5', 'c6'].flatMap(shownIn),
    ...['', inside].flatMap(rulesIn),
    ...['', inside].flatMap((prefix) => sh(`${prefix} sh -c '${others}'`).split('\n')),
  ].sort();
}

const random = seededRandom(Number(process.env['SEED']));
const privateKeyOf = (publicKey: string) => privateKeys.get(publicKey);
const host = new ReconciledHost(
  { self: 'h1', vtep: '192.0.2.1', vxlanPort: 4789, netnsPrefix: 'sk-', hasProbes: true },
  new NetlinkKernel({ netnsDir: '/run/netns', netnsPrefix: 'sk-', privateKeyOf }),
  // Otherwise a repaired guard would be opened, and so differ from the first.
  { hasLease: false },
);
if (tunnel !== undefined) host.reconciler.tunnelPlan = tunnelPlan();
const { faults: firstFaults } = await host.program(share);
if (firstFaults.length > 0) throw new Error(firstFaults.join());
const before = shown();

/** Each way to damage each kind, with the objects to which it applies. */
const choices = new Map<string, { object: KernelObject; damage: string; command: string }[]>();
const found = [
  ...(await host.reconciler.read(tunnel ?? hostNetns)),
  ...(await host.reconciler.read(netns)),
];
/** Its firewall is written like any other. */
const isOfTunnel = (object: KernelObject): boolean =>
  object.netns === tunnel
    ? !('table' in object) || object.kind === 'table'
    : JSON.stringify(object).includes('"vxlan1"');
for (const object of tunnel === undefined ? found : found.filter(isOfTunnel)) {
  for (const [damage, command] of Object.entries(damagesOf(object))) {
    const name = `${object.kind} ${damage}`;
    choices.set(name, [...(choices.get(name) ?? []), { object, damage, command }]);
  }
}

const rounds: Round[] = [];
const order = [...choices.values()];
shuffle(random, order);
for (const candidates of order) {
  shuffle(random, candidates);
  const [chosen] = candidates;
  if (chosen === undefined) continue;
  const { object, damage, command } = chosen;
  sh(command);
  const wasVisible = shown().join() !== before.join();
  const { repairs, faults } = await host.check();
  const { changes } = await host.check();
  const after = shown();
  const differences = [
    ...before.filter((line) => !after.includes(line)).map((line) => `- ${line}`),
    ...after.filter((line) => !before.includes(line)).map((line) => `+ ${line}`),
  ];
  rounds.push({
    kind: object.kind,
    damage,
    object: keyOf(object),
    wasVisible,
    repairs,
    faults,
    left: [...changes, ...differences],
  });
  // Later rounds would start from a damaged kernel.
  if (differences.length > 0) break;
}
process.stdout.write(JSON.stringify(rounds));
