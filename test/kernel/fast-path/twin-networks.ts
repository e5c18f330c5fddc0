// Two equal networks on the hosts h1 and h2, of which only one has the fast path. Each has its own
// containers, and its own machine outside. Importing this file creates the namespaces.

import { gatewayMac, type OverlayShare } from '@skein/dataplane';
import { parseRule } from '@skein/share';
import { HostProcess } from '../support/host-process';
import { sh } from '../support/shell';

export const containers = ['a', 'b', 'c', 'd'] as const;
export type Container = (typeof containers)[number];
export type Place = Container | 'outside';

export const twins = [
  { id: 'fast', vni: 100, publishedPort: 8_080, outsideNumber: 3 },
  { id: 'plain', vni: 200, publishedPort: 8_081, outsideNumber: 4 },
] as const;
export type Twin = (typeof twins)[number];

/** The state of both networks. */
export interface Setup {
  mtu: number;
  policy: 'allow' | 'deny';
  outbound: boolean;
  /** The only egress host. Absent: each container leaves through its own host. */
  egress?: { host: string; only?: Container | undefined } | undefined;
  /** `FROM TO [PORT]`. */
  rules: string[];
  backends: Container[];
  /** Without a service address or a policy, the bridge does not call netfilter. */
  hasServiceAddress: boolean;
  /** A container that is absent is detached. Its addresses end with `number`. */
  attached: Partial<Record<Container, { host: string; number: number }>>;
}

export const macOf = (container: Container): string => `02:42:00:00:00:0${container}`;
export const lanMac = (number: number): string => `02:00:00:00:00:0${number}`;
export const lanAddress = (number: number, isIpv6: boolean): string =>
  isIpv6 ? `fd99::${number}` : `192.0.2.${number}`;
export const ownAddress = (number: number, isIpv6: boolean): string =>
  isIpv6 ? `fd00:1::${number}` : `10.1.0.${number}`;
export const serviceNumber = 99;
export const netnsOf = ({ id }: Twin, place: Place): string => `${id}-${place}`;

const machines = ['h1', 'h2', ...twins.map((twin) => netnsOf(twin, 'outside'))];
const sandboxes = twins.flatMap((twin) => containers.map((name) => netnsOf(twin, name)));

// The path from h1 to h2 is narrower than the networks' larger MTU.
sh(`mount -t tmpfs tmpfs /run; mkdir -p /run/netns; ip link set lo up
  ip link add lan type bridge nf_call_iptables 0; ip link set lan up
  n=0; for m in ${machines.join(' ')}; do n=$((n + 1))
    ip netns add $m; ip link add u$n type veth peer name eth0 address 02:00:00:00:00:0$n netns $m
    ip link set u$n master lan up; bridge fdb add 02:00:00:00:00:0$n dev u$n master static
    { echo "link set lo up
      link set eth0 up
      addr add 192.0.2.$n/24 dev eth0
      addr add fd99::$n/64 dev eth0 nodad"
      for other in 1 2 3 4; do for prefix in 192.0.2. fd99::; do
        echo "neigh add $prefix$other lladdr 02:00:00:00:00:0$other dev eth0"
      done; done; } | ip -n $m -batch -
    nsenter --net=/run/netns/$m sysctl -qw net.ipv4.icmp_ratemask=0 net.ipv6.icmp.ratemask=0
  done
  ip -n h1 route add 192.0.2.2 dev eth0 mtu 1420
  for c in ${sandboxes.join(' ')}; do ip netns add $c; done`);

const hosts = [1, 2].map((number) => ({ id: `h${number}`, vtep: lanAddress(number, false) }));
export const agents = hosts.map(({ id, vtep }) => new HostProcess(id, vtep));

const subnets = [
  { cidr: '10.1.0.0/24', gateway: '10.1.0.1' },
  { cidr: 'fd00:1::/64', gateway: 'fd00:1::1' },
];
const addressesOf = (number: number): string[] => [false, true].map((v6) => ownAddress(number, v6));

function shareOf(twin: Twin, setup: Setup): Required<Omit<OverlayShare, 'hosts' | 'members'>> {
  const { id: networkId, vni, publishedPort: port } = twin;
  const { mtu, policy, outbound, egress } = setup;
  const route = egress && { hosts: [egress.host], from: egress.only && [`name=${egress.only}`] };
  const attached = containers.flatMap((name) => {
    const { host, number = 0 } = setup.attached[name] ?? {};
    const own = { mac: macOf(name), selectors: [`name=${name}`], addresses: addressesOf(number) };
    return host === undefined ? [] : { name, host, id: `${networkId}-${name}-${number}`, ...own };
  });
  const options = {
    mtu,
    policy,
    outbound,
    egressRoutes: outbound ? route && { '0.0.0.0/0': route, '::/0': route } : undefined,
    services: 'vip',
    fastPath: networkId === 'fast',
  } as const;
  const named = (name: string) => ({ id: `${networkId}/${name}`, networkId, name });
  const addresses = setup.hasServiceAddress ? addressesOf(serviceNumber) : [];
  const ports = (['tcp', 'udp'] as const).map((protocol) => ({ protocol, port, targetPort: 80 }));
  const backends = attached
    .filter(({ name }) => setup.backends.includes(name))
    .map(({ id, ...backend }) => ({ ...backend, endpointId: id, state: 'serving' as const }));
  return {
    networks: [{ id: networkId, vni, subnets, entryHosts: ['h1'], ...options }],
    endpoints: attached.map(({ name, addresses: [ipv4, ipv6], ...endpoint }) => ({
      ...endpoint,
      networkId,
      addresses: [`${ipv4}/24`, `${ipv6}/64`],
      sandbox: { netns: `/run/netns/${netnsOf(twin, name)}`, interface: 'eth0' },
      defaultRoutes: ['ipv4', 'ipv6'],
    })),
    // Both networks must choose the same backend, also for clients outside, which differ.
    services: [
      { ...named('app'), addresses, options: { affinity: 'client' }, backends },
      { ...named('web'), addresses: [], ports, backends: backends.slice(-1) },
    ],
    rules: setup.rules.map((name) => {
      const [from = '', to = '', onlyPort] = name.split(' ');
      return { ...parseRule({ from, to, ...(onlyPort && { ports: [onlyPort] }) }), ...named(name) };
    }),
  };
}

export async function program(setup: Setup): Promise<void> {
  const [one, other] = [shareOf(twins[0], setup), shareOf(twins[1], setup)];
  const share = {
    hosts,
    networks: [...one.networks, ...other.networks],
    endpoints: [...one.endpoints, ...other.endpoints],
    services: [...(one.services ?? []), ...(other.services ?? [])],
    rules: [...(one.rules ?? []), ...(other.rules ?? [])],
  };
  const faults = async (): Promise<string[]> =>
    (await Promise.all(agents.map((agent) => agent.program(share)))).flatMap((own) => own.faults);
  // A container that moves may not have left its former host at the first attempt.
  const left = (await faults()).length > 0 ? await faults() : [];
  if (left.length > 0) throw new Error(left.join('\n'));
}

/** Replaces in a text all that the two networks are meant to differ in. */
export function neutral({ id, publishedPort, outsideNumber }: Twin, text: string): string {
  return text
    .replaceAll(gatewayMac(id), 'gateway')
    .replaceAll(`port ${publishedPort}`, 'published port')
    .replaceAll(lanMac(outsideNumber), 'outside')
    .replaceAll(`${lanAddress(outsideNumber, false)} `, 'outside ')
    .replaceAll(`${lanAddress(outsideNumber, true)} `, 'outside ')
    .replaceAll(/(24[0-7](\.\d+){3}|fd53:[\w:]+) /g, 'uplink ');
}
