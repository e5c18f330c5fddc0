// The machines of the uplink's scenarios. Importing this file creates them, so it must run in private namespaces.
//
//   back ── h1 ──┬── h2        containers on h1: a in web, t in twin
//          lan ──┴── net       on h2: b and c in web; c has another default route
//
// `net` is the router of the LAN, and has addresses on the "internet". It knows no route to any container.

import { execFileSync } from 'node:child_process';
import { uplinkOf, type OverlayEndpoint, type OverlayShare } from '@skein/dataplane';
import { sh } from '../support/shell';

export const inside = (netns: string, script: string): string =>
  execFileSync('nsenter', [`--net=/run/netns/${netns}`, 'sh', '-ec', script], {
    encoding: 'utf8',
  }).trim();

export const internet = { ipv4: '198.51.100.1', ipv6: '2001:db8:ff::1' };

// A new namespace copies the machine's IPv4 settings.
sh(`mount -t tmpfs tmpfs /run; mkdir -p /run/netns; ip link set lo up
  ip link add lan type bridge mcast_snooping 0; ip link set lan up
  for n in h1 h2 lan net back a b c t; do
    ip netns add $n; ip -n $n link set lo up
    nsenter --net=/run/netns/$n sh -c 'cd /proc/sys/net; echo 0 >ipv4/ip_forward; echo 0 >ipv6/conf/default/accept_dad
      echo 1 >ipv4/conf/all/rp_filter'
  done
  address() { ip -n $1 link set $2 up; ip -n $1 addr add $3/24 dev $2; ip -n $1 addr add $4/64 dev $2; }
  for pair in h1:1 h2:2 lan:50 net:254; do
    n=\${pair%:*}; ip link add to-$n type veth peer name eth0 netns $n; ip link set to-$n master lan up
    address $n eth0 192.0.2.\${pair#*:} 2001:db8::\${pair#*:}
  done
  ip -n net addr add ${internet.ipv4}/32 dev lo; ip -n net addr add ${internet.ipv6}/128 dev lo
  nsenter --net=/run/netns/net sh -c 'echo 1 >/proc/sys/net/ipv6/conf/eth0/forwarding'
  ip -n h1 link add eth1 type veth peer name eth0 netns back
  address h1 eth1 203.0.113.1 2001:db8:b::1; address back eth0 203.0.113.9 2001:db8:b::9
  via() { ip -n $1 route add default via $2; ip -n $1 route add default via $3; }
  ip -n h1 route add default via 192.0.2.254; via h2 192.0.2.254 2001:db8::254
  via lan 192.0.2.1 2001:db8::1; via back 203.0.113.1 2001:db8:b::1
  ip -n c link add other type veth peer name nowhere; ip -n c link set nowhere up
  address c other 172.30.0.2 fd30::2; via c 172.30.0.1 fd30::1
  nsenter --net=/run/netns/c sh -c 'echo 0 >/proc/sys/net/ipv4/conf/all/rp_filter'`);

/** `net` offers itself as the IPv6 router for this time. It is h1's only one. */
export function advertise(lifetimeSeconds: number): void {
  const send = `socket(S,AF_INET6,SOCK_RAW,58)||die;setsockopt(S,41,18,255)||die;
    send(S,pack("CCnCCnNN",134,0,0,64,0,${lifetimeSeconds},0,0),0,
      Socket::pack_sockaddr_in6(0,Socket::inet_pton(AF_INET6,"ff02::1"),0+\`ip -o link show eth0\`))||die`;
  inside('net', `perl -MSocket -e '${send}'`);
}

const subnets = [
  { cidr: '10.1.0.0/24', gateway: '10.1.0.1' },
  { cidr: 'fd00:1::/64', gateway: 'fd00:1::1' },
];

function endpoint(id: string, number: number, networkId: string, host: string): OverlayEndpoint {
  return {
    id,
    networkId,
    host,
    mac: `02:42:0a:01:00:0${number}`,
    addresses: [`10.1.0.${number}/24`, `fd00:1::${number}/64`],
    sandbox: { netns: `/run/netns/${id}` },
  };
}

type Network = OverlayShare['networks'][number];
export type Options = Partial<Network>;

/** The networks have the same subnets, and a and t the same addresses. */
export function shareWith(web: Options, twin: Options = {}): OverlayShare {
  const defaultRoutes = web.outbound && !web.internal ? (['ipv4', 'ipv6'] as const) : [];
  return {
    hosts: [1, 2].map((at) => ({ id: `h${at}`, vtep: `192.0.2.${at}` })),
    networks: [
      { id: 'web', vni: 100, mtu: 1450, subnets, ...web },
      { id: 'twin', vni: 200, mtu: 1450, subnets, ...twin },
    ],
    endpoints: [
      { ...endpoint('a', 5, 'web', 'h1'), defaultRoutes },
      { ...endpoint('b', 6, 'web', 'h2'), defaultRoutes },
      endpoint('c', 7, 'web', 'h2'),
      endpoint('t', 5, 'twin', 'h1'),
    ],
  };
}

/** Leads port 80 of h1 to b in the way of a published port, in tables named `test`. */
export function publishByHand(): void {
  const { hostDevice, families } = uplinkOf(shareWith({}).networks[0] as Network, {
    vtep: '192.0.2.1',
  });
  const dnat = (hook: string, rules: string[]): string =>
    `nft 'add table inet test; add chain inet test ${hook} { type nat hook ${hook} priority -100; }; ${rules.map((rule) => `add rule inet test ${hook} ${rule}`).join(';')}'`;
  const [entry4, entry6] = ['240.0.0.1', 'fd53:6b65:6970:e::1'];
  const toEntry = [
    `meta nfproto ipv4 tcp dport 80 dnat ip to ${entry4}:9`,
    `meta nfproto ipv6 tcp dport 80 dnat ip6 to [${entry6}]:9`,
  ];
  inside(
    'h1',
    `${dnat('prerouting', toEntry)}; ${dnat('output', toEntry)}
    ip route add ${entry4} via ${families[0]?.inner} dev ${hostDevice}; ip route add ${entry6} via ${families[1]?.inner} dev ${hostDevice}`,
  );
  inside(
    'sk-h1-100',
    dnat('prerouting', [
      `ip daddr ${entry4} dnat ip to 10.1.0.6`,
      `ip6 daddr ${entry6} dnat ip6 to fd00:1::6`,
    ]),
  );
}
