// Containers and programs that send VXLAN frames under the address of a member host: through NAT, from a socket, or with a forged source.
// Used by closed-scenario.ts, where h1 and h2 are members and h3 is not. Each frame contains a datagram from b to a, with the name of its case.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { nft, vxlanPayload } from './forged-frames';
import { heard, hello } from './greetings';
import { sh } from '../support/shell';

/** The addresses of one family. */
export interface Underlay {
  readonly header: 'ip' | 'ip6';
  /** Followed by a host's number. */
  readonly hosts: string;
  /** The bridge for a host's local containers, like Docker's. Followed by 1 for the host and 2 for its container. */
  readonly bridge: string;
  readonly prefixLength: number;
}

export const underlay4: Underlay = {
  header: 'ip',
  hosts: '192.0.2.',
  bridge: '172.17.0.',
  prefixLength: 24,
};
export const underlay6: Underlay = {
  header: 'ip6',
  hosts: '2001:db8::',
  bridge: 'fd00:17::',
  prefixLength: 64,
};

interface Sender {
  /** A namespace. `on-h1` and `on-h2` are containers on the bridges of these hosts. */
  readonly from: string;
  /** Last part of the destination. h1 has 1, its VTEP, and 11. */
  readonly to?: number;
  readonly port?: number;
  /** Uses the VTEP of h2 as its source. */
  readonly isForged?: true;
  /** Sends one packet that the kernel splits into a frame of another VNI and the real one. */
  readonly isHidden?: true;
}

const senders: Readonly<Record<string, Sender>> = {
  'a masqueraded container': { from: 'on-h2' },
  'a masqueraded container, to another address of the host': { from: 'on-h2', to: 11 },
  'a container whose host rewrites the port': { from: 'on-h2', port: 5000 },
  'a container whose receiver rewrites the port': { from: 'on-h2', port: 5001 },
  'a container with the address of its host': { from: 'on-h2', isForged: true },
  'a container of the receiver, with the address of a member': { from: 'on-h1', isForged: true },
  'a program of a member, such as a proxy': { from: 'h2' },
  'a program whose host rewrites the port': { from: 'h2', port: 5000 },
  'a program of the receiver, with the address of a member': { from: 'h1', isForged: true },
  'behind another VNI: a masqueraded container': { from: 'on-h2', isHidden: true },
  'behind another VNI: to a rewritten port': { from: 'on-h2', port: 5001, isHidden: true },
  'behind another VNI: a container of the receiver': { from: 'on-h1', isHidden: true },
  'behind another VNI: a program of a member': { from: 'h2', isHidden: true },
  'behind another VNI: a host outside the network': { from: 'h3', isHidden: true },
};

/** Perl program that sends one packet from a UDP socket. The options are IP_TRANSPARENT, IPV6_TRANSPARENT and UDP_SEGMENT. */
const udpSender = `my($to,$port,$source,$segment,$hex)=@ARGV;my $six=$to=~/:/;my $family=$six?AF_INET6:AF_INET;
  sub place{my $ip=Socket::inet_pton($family,$_[1]);$six?pack_sockaddr_in6($_[0],$ip):pack_sockaddr_in($_[0],$ip)}
  socket(S,$family,SOCK_DGRAM,0)||die;setsockopt(S,17,103,0+$segment)||die;
  if($source){setsockopt(S,$six?41:0,$six?75:19,1)||die;bind(S,place(0,$source))||die}
  send(S,pack('H*',$hex),0,place($port,$to))`;

/** Containers have a neighbor entry for it, so that no packet waits for one. */
const bridgeMac = '02:00:00:00:00:17';

/** Gives h1 and h2 a bridge with a container, and NAT. Returns a function that removes them. */
function addContainers({ header, hosts, bridge, prefixLength }: Underlay): () => void {
  const length = `/${prefixLength}${header === 'ip6' ? ' nodad' : ''}`;
  const vtep = header === 'ip6' ? `[${hosts}1]` : `${hosts}1`;
  const forward = header === 'ip6' ? 'ipv6/conf/all/forwarding' : 'ipv4/ip_forward';
  sh(`for h in h1 h2; do
      ip netns exec $h sh -ec 'cd /proc/sys/net; echo 1 >${forward}; echo 1 >ipv4/conf/all/accept_local
        echo 0 | tee ipv4/conf/*/rp_filter ipv6/conf/default/accept_dad'
      ip netns add on-$h; ip -n $h link add docker0 type bridge; ip -n $h link add guest type veth peer name eth0 netns on-$h
      ip -n $h link set guest master docker0 up; ip -n $h link set docker0 address ${bridgeMac} up; ip -n on-$h link set eth0 up
      ip -n $h addr add ${bridge}1${length} dev docker0; ip -n on-$h addr add ${bridge}2${length} dev eth0
      ip -n on-$h route add default via ${bridge}1; ip -n on-$h neigh add ${bridge}1 lladdr ${bridgeMac} dev eth0
      # Makes the kernel process the link's event now, so that the bridge forwards.
      ip -n $h link show guest; ip -n on-$h link show eth0
    done
    ip -n h1 addr add ${hosts}11${length} dev eth0 preferred_lft 0`);
  const rewrite = (hook: string, port: number) =>
    `chain ${hook} { type nat hook ${hook} priority -100; udp dport ${port} dnat to ${vtep}:4789; }`;
  const masquerade = `chain postrouting { type nat hook postrouting priority 100; ${header} saddr ${bridge}2 masquerade; }`;
  const table = (...chains: string[]) => `table ${header} engine {\n${chains.join('\n')}\n}\n`;
  nft('h1', ['-f', '-'], table(rewrite('prerouting', 5001), masquerade));
  nft('h2', ['-f', '-'], table(rewrite('prerouting', 5000), rewrite('output', 5000), masquerade));
  return () =>
    sh(`for h in h1 h2; do
        ip netns exec $h nft delete table ${header} engine; ip -n $h link del guest; ip -n $h link del docker0; ip netns del on-$h
      done
      ip -n h1 addr del ${hosts}11/${prefixLength} dev eth0`);
}

function send(name: string, sender: Sender, { hosts }: Underlay): void {
  const { from, to = 1, port = 4789, isForged, isHidden } = sender;
  const frame = vxlanPayload(100, name);
  const packet = isHidden ? Buffer.concat([vxlanPayload(200, name), frame]) : frame;
  const words = [`${hosts}${to}`, port, isForged ? `${hosts}2` : '', isHidden ? frame.length : 0];
  const perl = ['perl', '-MSocket', '-e', udpSender, ...words.map(String), packet.toString('hex')];
  execFileSync('nsenter', [`--net=/run/netns/${from}`, ...perl]);
}

/** Which senders reach a. */
async function reachers(underlay: Underlay): Promise<Record<string, boolean>> {
  const program = `const s=require('dgram').createSocket('udp4');s.on('message',(m)=>{console.log(''+m);if(m=='hello')process.exit()});
    s.bind(9,()=>console.log('ready'));setTimeout(()=>process.exit(),30000);`;
  const listener = spawn('nsenter', ['--net=/run/netns/a', process.execPath, '-e', program]);
  let text = '';
  listener.stdout.on('data', (chunk: Buffer) => (text += String(chunk)));
  await once(listener.stdout, 'data');
  const closed = once(listener, 'close');
  for (const [name, sender] of Object.entries(senders)) send(name, sender, underlay);
  // The real b sends last, which ends the listener.
  execFileSync('nsenter', ['--net=/run/netns/b', process.execPath, '-e', hello('10.1.0.5')]);
  await closed;
  const lines = text.split('\n');
  const names = Object.keys(senders).map((name): [string, boolean] => [name, lines.includes(name)]);
  return { ...Object.fromEntries(names), 'the real endpoint': lines.includes('hello') };
}

/** Whether a datagram passes a tunnel of another product on the same port. */
async function passesOtherTunnel(from: string, to: number, { hosts }: Underlay): Promise<boolean> {
  const device = `link add other type vxlan id 7 dstport 4789`;
  sh(`ip -n ${from} ${device} remote ${hosts}${to}; ip -n h${to} ${device} local ${hosts}${to}
    ip -n ${from} link set other up; ip -n h${to} link set other address 02:00:00:00:00:07 up
    ip -n ${from} addr add 10.7.0.1/24 dev other; ip -n h${to} addr add 10.7.0.2/24 dev other
    ip -n ${from} neigh add 10.7.0.2 lladdr 02:00:00:00:00:07 dev other`);
  const isHeard = await heard({ from, to: `h${to}` }, hello('10.7.0.2'));
  sh(`ip -n ${from} link del other; ip -n h${to} link del other`);
  return isHeard;
}

/** Leaves h1 and h2 without their filters of members. */
export async function borrowers(underlay: Underlay) {
  const remove = addContainers(underlay);
  const others = {
    'between members': await passesOtherTunnel('h2', 1, underlay),
    'from a masqueraded container to another host': await passesOtherTunnel('on-h2', 3, underlay),
  };
  const filtered = await reachers(underlay);
  for (const host of ['h1', 'h2']) nft(host, ['delete', 'table', 'inet', `sk-${host}-members`]);
  const unfiltered = await reachers(underlay);
  remove();
  return { filtered, others, unfiltered };
}
