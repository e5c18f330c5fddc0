// An overlay on the real kernel in private namespaces: two hosts on an underlay, with bare namespaces as containers. Prints the
// observations; overlay.test.ts checks them.

import { vethName, type OverlayShare } from '@skein/dataplane';
import { HostProcess } from '../support/host-process';
import { sh } from '../support/shell';

const containers = ['a', 'b', 'c', 'd'];
sh(`mount -t tmpfs tmpfs /run; mkdir -p /run/netns; ip link set lo up
  ip link add underlay type bridge; ip link set underlay up
  for h in 1 2; do
    ip netns add h$h; ip link add u$h type veth peer name eth0 netns h$h
    ip link set u$h master underlay up; ip -n h$h link set lo up; ip -n h$h link set eth0 up
    ip -n h$h addr add 192.0.2.$h/24 dev eth0
  done
  for c in ${containers.join(' ')}; do ip netns add $c; done`);

const hosts = [
  { id: 'h1', vtep: '192.0.2.1' },
  { id: 'h2', vtep: '192.0.2.2' },
];
const subnets = [
  { cidr: '10.1.0.0/24', gateway: '10.1.0.1' },
  { cidr: '10.2.0.0/24', gateway: '10.2.0.1' },
  { cidr: 'fd00:1::/64', gateway: 'fd00:1::1' },
];
const web = { id: 'web', vni: 100, mtu: 1450, subnets };
/** Another network with the same addresses, which must stay separate. */
const twin = { id: 'twin', vni: 101, mtu: 1450, subnets };

function endpoint(number: number, networkId: string, host: string, sandbox?: string, net = 1) {
  return {
    id: `${networkId}-${number}`,
    networkId,
    host,
    addresses: [`10.${net}.0.${number}/24`, `fd00:1::${number}/64`],
    mac: `02:42:0a:0${net}:00:0${number}`,
    ...(sandbox === undefined ? {} : { sandbox: { netns: `/run/netns/${sandbox}` } }),
  };
}

const a = endpoint(5, 'web', 'h1', 'a');
const b = endpoint(6, 'web', 'h2', 'b', 2);
const c = endpoint(5, 'twin', 'h2', 'c');
const d = endpoint(6, 'twin', 'h1', 'd', 2);
const shareOf = (endpoints: OverlayShare['endpoints']): OverlayShare => ({
  hosts,
  networks: [web, twin].filter(({ id }) => endpoints.some((item) => item.networkId === id)),
  endpoints,
});

/** Sends a datagram from one container to another and waits for the answer. */
function roundTrip(from: string, to: string, address: string, bytes: number): string {
  const type = address.includes(':') ? 'udp6' : 'udp4';
  const echo = `const s=require('dgram').createSocket('${type}');
    s.on('message',(m,r)=>s.send(Buffer.concat([Buffer.from('${to}'),m]),r.port,r.address));
    s.bind(9,()=>console.log('ready'));`;
  const client = `const s=require('dgram').createSocket('${type}');
    s.on('message',(m)=>{console.log(String(m[0]===undefined?'':String.fromCharCode(m[0])),m.length);process.exit()});
    const send=()=>s.send(Buffer.alloc(${bytes}),9,'${address}');
    send();setInterval(send,300);setTimeout(()=>{console.log('nothing');process.exit()},2500);`;
  const inside = (container: string, program: string) =>
    `nsenter --net=/run/netns/${container} ${process.execPath} -e "${program}"`;
  return sh(`exec 3< <(${inside(to, echo)} & echo $!; wait)
    read -u 3 pid; read -u 3 ready
    ${inside(from, client)} || true
    kill $pid`);
}

async function drifts(host: HostProcess) {
  const inside = 'sk-h1-100';
  const row = b.mac;
  const steps: [string, string][] = [
    ['forwarding row', `bridge -n ${inside} fdb del ${row} dev vxlan0 self`],
    ['bridge row', `bridge -n ${inside} fdb del ${row} dev vxlan0 master`],
    ['neighbor', `ip -n ${inside} neigh del 10.2.0.6 dev br0`],
    [
      'foreign row',
      `bridge -n ${inside} fdb del ${row} dev vxlan0 self; bridge -n ${inside} fdb add ${row} dev vxlan0 self static dst 192.0.2.9`,
    ],
    [
      'row of a group',
      `bridge -n ${inside} fdb del ${row} dev vxlan0 self; ip -n h1 nexthop add id 7 via 192.0.2.2 fdb; ip -n h1 nexthop add id 8 group 7 fdb; bridge -n ${inside} fdb add ${row} dev vxlan0 self static nhid 8`,
    ],
    ['flood row', `bridge -n ${inside} fdb add 00:00:00:00:00:00 dev vxlan0 self dst 192.0.2.9`],
    ['gateway', `ip -n ${inside} addr del 10.1.0.1/24 dev br0`],
    ['port', `ip -n ${inside} link set vxlan0 nomaster`],
    ['device down', `ip -n ${inside} link set vxlan0 down`],
    ['device', `ip -n ${inside} link del vxlan0`],
    ['bridge', `ip -n ${inside} link del br0`],
    ['interface', `ip -n a link set eth0 down`],
    ['address', `ip -n a addr flush dev eth0`],
    ['veth', `ip -n a link del eth0`],
    ['namespace', `nsenter --net=/run/netns/${inside} ip link del vxlan0; ip netns del ${inside}`],
  ];
  const observed: Record<string, unknown> = {};
  for (const [name, script] of steps) {
    sh(script);
    const repaired = await host.check();
    const after = await host.check();
    observed[name] = {
      repairs: repaired.repairs,
      faults: repaired.faults,
      left: after.changes,
      way: roundTrip('a', 'b', '10.2.0.6', 8),
    };
  }
  return observed;
}

/** Whether bridged frames pass the IP hooks: at first, and after a manual change was repaired. Null if the kernel has no such setting. */
async function detour(host: HostProcess) {
  const inside = (command: string) =>
    sh(`nsenter --net=/run/netns/sk-h1-100 sh -c 'cd /proc/sys/net/bridge && ${command}'`);
  if (sh('[ -w /proc/sys/net/bridge/bridge-nf-call-iptables ] || echo none') === 'none')
    return null;
  const read = () => inside('cat bridge-nf-call-iptables bridge-nf-call-ip6tables').split('\n');
  const made = read();
  inside('echo 1 > bridge-nf-call-iptables');
  const { repairs } = await host.check();
  return { made, repairs, repaired: read() };
}

/** Makes the next devices in both namespaces get the same index. */
function alignIndexes(one: string, other: string): void {
  sh(`next() { ip -n $1 link add aside type bridge; ip -n $1 -o link show aside | cut -d: -f1; ip -n $1 link del aside; }
    p=$(next ${one}); q=$(next ${other})
    while [ $p -lt $q ]; do p=$(next ${one}); done
    while [ $q -lt $p ]; do q=$(next ${other}); done`);
}

/** The state of an endpoint's port right after it was plugged in. */
async function freshPort(host: HostProcess, share: OverlayShare, id: string) {
  alignIndexes('sk-h1-100', 'd');
  const { faults } = await host.program(share);
  const port = sh(`bridge -n sk-h1-100 -j link show dev ${vethName(id)}`);
  const inside = sh('ip -n d -j link show dev eth0');
  const [{ state, ifindex }] = JSON.parse(port) as [{ state: string; ifindex: number }];
  const [{ ifindex: other }] = JSON.parse(inside) as [{ ifindex: number }];
  return { faults, state, sameIndex: ifindex === other };
}

async function observe() {
  const observed: Record<string, unknown> = {};
  const h1 = new HostProcess('h1', '192.0.2.1');
  const h2 = new HostProcess('h2', '192.0.2.2');
  const onlyA = shareOf([a]);
  const { sandbox: _, ...aSeen } = a;
  const { sandbox: __, ...bSeen } = b;
  const onH1 = shareOf([a, bSeen]);
  const onH2 = shareOf([aSeen, b]);

  const cold = await h1.program(onlyA);
  const ofH2 = await h2.program(onH2);
  const warm = await h1.program(onH1);
  const again = await h1.check();
  observed['attach'] = {
    faults: [...cold.faults, ...ofH2.faults, ...warm.faults],
    warm: warm.changes,
    again: again.changes,
    others: sh('ls /run/netns'),
  };
  observed['ways'] = {
    small: roundTrip('a', 'b', '10.2.0.6', 8),
    fullSize: roundTrip('a', 'b', '10.2.0.6', 1422),
    version6: roundTrip('a', 'b', 'fd00:1::6', 1402),
    back: roundTrip('b', 'a', '10.1.0.5', 8),
  };
  const neighborsOfA = sh('ip -n a neigh show 10.2.0.6');
  observed['neighbor'] = neighborsOfA.includes(b.mac);

  await h1.program(shareOf([a, bSeen, endpoint(5, 'twin', 'h2'), d]));
  await h2.program(shareOf([aSeen, b, c, endpoint(6, 'twin', 'h1', undefined, 2)]));
  observed['twins'] = {
    web: roundTrip('a', 'b', '10.2.0.6', 8),
    twin: roundTrip('c', 'd', '10.2.0.6', 8),
  };
  const left = await h1.program(onH1);
  await h2.program(onH2);
  observed['twin gone'] = {
    faults: left.faults,
    namespaces: sh('ls /run/netns'),
    d: sh('ip -n d -br link'),
  };

  const e = endpoint(9, 'web', 'h1', 'd');
  observed['fresh port'] = await freshPort(h1, shareOf([a, bSeen, e]), e.id);
  await h1.program(onH1);

  observed['detour'] = await detour(h1);
  observed['drifts'] = await drifts(h1);

  h1.stop();
  const reborn = new HostProcess('h1', '192.0.2.1');
  const adopted = await reborn.program(onH1);
  observed['adopted'] = adopted.changes;
  const renumbered = { ...onH1, networks: [{ ...web, vni: 100, mtu: 1400 }] };
  observed['other mtu'] = (await reborn.program(renumbered)).changes;
  observed['other mtu again'] = (await reborn.check()).changes;

  const lost = { ...endpoint(7, 'web', 'h1'), sandbox: { netns: '/run/netns/nowhere' } };
  const taken = {
    ...endpoint(8, 'web', 'h1'),
    sandbox: { netns: '/run/netns/c', interface: 'lo' },
  };
  const showC = 'ip -n c addr; ip -n c route';
  const before = sh(showC);
  const partly = await reborn.program(shareOf([a, bSeen, lost, taken]));
  observed['partly'] = { faults: partly.faults, way: roundTrip('a', 'b', '10.2.0.6', 8) };
  observed['name taken'] = { before, after: sh(showC) };

  const nothing: OverlayShare = { hosts: [], networks: [], endpoints: [] };
  const gone = [await reborn.program(nothing), await h2.program(nothing)];
  observed['gone'] = {
    faults: gone.flatMap(({ faults }) => faults),
    namespaces: sh('ls /run/netns'),
    links: sh('for c in a b; do ip -n $c -br link; done'),
  };
  reborn.stop();
  h2.stop();
  return observed;
}

process.stdout.write(JSON.stringify(await observe()));
