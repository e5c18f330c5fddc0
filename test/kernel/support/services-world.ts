// The world of the scenario for services: three hosts and the machine `lan` on one link. The clients `one` and `two` are on h1 and h2, the
// backend `a` on h1, and `b` and `c` on h2. h3 has no endpoints.

import type { OverlayService, OverlayShare } from '@skein/dataplane';
import { HostProcess } from './host-process';
import { Talker } from './talker';
import { sh } from './shell';

const places = { one: 'h1', two: 'h2', a: 'h1', b: 'h2', c: 'h2' } as const;
export type Container = keyof typeof places;
type Backends = Partial<Record<Container, OverlayService['backends'][number]['state']>>;

sh(`mount -t tmpfs tmpfs /run; mkdir -p /run/netns; ip link set lo up
  ip link add underlay type bridge; ip link set underlay up
  n=0; for h in h1 h2 h3 lan; do n=$((n + 1))
    ip netns add $h; ip link add u$n type veth peer name eth0 netns $h; ip link set u$n master underlay up
    ip -n $h -batch - <<< "link set lo up
      link set eth0 addrgenmode none
      link set eth0 up
      addr add fe80::$n/64 dev eth0 nodad
      addr add 192.0.2.$n/24 dev eth0
      addr add 192.0.2.1$n/24 dev eth0
      addr add fd99::$n/64 dev eth0 nodad"
  done
  for c in ${Object.keys(places).join(' ')}; do ip netns add $c; done`);

const hosts = [1, 2, 3].map((number) => ({ id: `h${number}`, vtep: `192.0.2.${number}` }));
const subnets = [
  { cidr: '10.1.0.0/16', gateway: '10.1.0.1' },
  { cidr: 'fd00:1::/64', gateway: 'fd00:1::1' },
];
/** Their addresses end with 2 to 6. */
const endpoints = Object.entries(places).map(([id, host], at) => ({
  id,
  networkId: 'web',
  host,
  mac: `02:42:0a:01:00:0${at + 2}`,
  addresses: [`10.1.0.${at + 2}/16`, `fd00:1::${at + 2}/64`],
  sandbox: { netns: `/run/netns/${id}` },
  defaultRoutes: ['ipv4', 'ipv6'] as const,
}));

export const [vip4, vip6] = ['10.1.0.254', 'fd00:1::fe'];

export function service(states: Backends, more: Partial<OverlayService> = {}): OverlayService {
  const backends = endpoints.flatMap(({ id, host, mac, addresses }) => {
    const state = states[id as Container];
    const bare = addresses.map((each) => each.replace(/\/.*/, ''));
    return state === undefined ? [] : { endpointId: id, host, mac, addresses: bare, state };
  });
  return {
    id: 'web/app',
    networkId: 'web',
    name: 'app',
    addresses: [vip4, vip6],
    backends,
    ...more,
  };
}

export const agents = new Map(hosts.map(({ id, vtep }) => [id, new HostProcess(id, vtep)]));
export const agentOf = (id: string): HostProcess => agents.get(id) as HostProcess;
export const peers = {
  one: new Talker('one'),
  two: new Talker('two'),
  lan: new Talker('lan'),
  a: new Talker('a', [80, 81]),
  b: new Talker('b', [80, 81]),
  c: new Talker('c', [80, 81]),
  h1: new Talker('h1'),
};

export type Options = Partial<OverlayShare['networks'][number]>;

/** As the registry derives it. */
export function shareOf(self: string, options: Options, services: OverlayService[]): OverlayShare {
  const isEntry = options.entryHosts?.includes(self) === true;
  if (self === 'h3' && !isEntry) return { hosts: [], networks: [], endpoints: [] };
  return {
    hosts,
    networks: [{ id: 'web', vni: 100, mtu: 1450, subnets, ...options }],
    endpoints: self === 'h3' ? [] : endpoints,
    services: services.map((each) => (isEntry ? each : { ...each, ports: undefined })),
  };
}

/** Returns the faults of all hosts. */
export async function tryToProgram(options: Options, ...services: OverlayService[]) {
  const programming = [...agents].map(([id, agent]) =>
    agent.program(shareOf(id, options, services)),
  );
  return (await Promise.all(programming)).flatMap(({ faults }) => faults);
}

export async function program(options: Options, ...services: OverlayService[]): Promise<void> {
  const faults = await tryToProgram(options, ...services);
  if (faults.length > 0) throw new Error(faults.join('\n'));
}

export function restartAgents(): void {
  for (const { id, vtep } of hosts) {
    agentOf(id).stop();
    agents.set(id, new HostProcess(id, vtep));
  }
}

/** A container that drops all packets, like one whose host has lost power. */
export function silence(container: Container, isSilent: boolean): void {
  const commands = isSilent
    ? 'add table inet silent; add chain inet silent arriving { type filter hook input priority 0; policy drop; }'
    : 'delete table inet silent';
  sh(`nsenter --net=/run/netns/${container} nft '${commands}'`);
}

export const tcp = (address: string, port = 80) => ({ protocol: 'tcp', address, port }) as const;
export const udp = (address: string, port = 80) => ({ protocol: 'udp', address, port }) as const;

/** Runs the steps one after the other, prints what they return, and ends all processes. */
export async function observe(steps: Record<string, () => unknown>): Promise<void> {
  const observed: Record<string, unknown> = {};
  for (const [name, step] of Object.entries(steps)) observed[name] = await step();
  for (const each of [...agents.values(), ...Object.values(peers)]) each.stop();
  process.stdout.write(JSON.stringify(observed));
}

export type Observed<Steps extends Record<string, () => unknown>> = {
  [Step in keyof Steps]: Awaited<ReturnType<Steps[Step]>>;
};

/** Runs the step at once for each named value. */
export async function forEach<T, R>(
  values: Record<string, T>,
  step: (value: T, name: string) => Promise<R>,
): Promise<Record<string, R>> {
  const entries = Object.entries(values).map(async ([name, value]) => [
    name,
    await step(value, name),
  ]);
  return Object.fromEntries(await Promise.all(entries)) as Record<string, R>;
}
