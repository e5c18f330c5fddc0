// The paths on which `bench installed` measures traffic. Between hosts the peer is Swarm's overlay,
// which exists only while they are measured, so that it slows no other figure.

import { addressOf, busyboxArchive, type HostId, type Hosts } from '@skein/application';
import { eventually } from '@skein/waiting';
import { ownProcessors } from '../dataplane/processors';
import type { Sample } from '../figure';
import { startNginx } from './http';
import { inNetworkOf, outside, type Side } from './sides';

/** A container, or without one the host itself. */
interface End {
  readonly host: HostId;
  readonly container?: string;
}

export interface Path {
  readonly client: End;
  readonly server: End;
  /** The name that the client looks up. Default: it uses the server's address. */
  readonly service?: string;
  /** Default: the first address of the server. */
  readonly address?: string;
}

/** Skein's networks beside `bench`, with their options. */
const networks = { open: '', denied: '--policy deny', ordinary: '--no-fast-path' };
const swarmHosts = ['h3', outside] as const;

const between = (network: string, from: HostId, to: HostId): Path => ({
  client: { host: from, container: `${network}-client` },
  server: { host: to, container: `${network}-server` },
});

/** Swarm's path is always the direct one. */
export const betweenHosts =
  (network: keyof typeof networks, service?: string) =>
  ({ name }: Side): Path =>
    name === 'skein'
      ? { ...between(network, 'h2', 'h1'), ...(service && { service }) }
      : between('swarm', ...swarmHosts);

export const onHost = ({ host }: Side): Path => ({
  client: { host, container: 'client' },
  server: { host, container: 'server' },
});

export const toOutside = (side: Side): Path => ({ ...onHost(side), server: { host: outside } });

async function start(hosts: Hosts, network: string, { client, server }: Path): Promise<void> {
  for (const { host, container = '' } of [client, server]) {
    const options = `--name ${container} --network ${network} --network-alias ${container}s`;
    await eventually(() => hosts.on(host, `docker run -d --init ${options} busybox sleep 1d`));
  }
  await hosts.on(server.host, `systemd-run -q ${inNetworkOf(`${network}-server`, 'iperf3 -s')}`);
  await hosts.on(server.host, startNginx(`${network}-server`));
}

export async function prepareMeasuring(hosts: Hosts, home: string): Promise<void> {
  await hosts.outside('cc -O2 -Wall -o "$world/both-ends" "$1/lab/bench/both-ends.c"', home);
  // The bridge between the hosts stands for a switch, which would run no firewall.
  await hosts.outside('sysctl -qew net.bridge.bridge-nf-call-iptables=0');
}

/** Returns the function that removes it all again. */
export async function preparePaths(hosts: Hosts, home: string): Promise<() => Promise<void>> {
  const [manager, worker] = swarmHosts;
  await prepareMeasuring(hosts, home);
  for (const [network, options] of Object.entries(networks)) {
    await hosts.on('h1', `skein network create ${network} ${options}`);
    await start(hosts, network, between(network, 'h2', 'h1'));
  }
  await hosts.on('h1', 'skein service create denied denied-servers');
  await hosts.on('h1', 'skein policy allow denied --from denied-clients --to denied-servers');
  await hosts.on(manager, `docker swarm init --advertise-addr ${addressOf(manager)}`);
  await hosts.on(manager, 'docker network create -d overlay --attachable swarm');
  const token = await hosts.on(manager, 'docker swarm join-token -q worker');
  await hosts.on(
    worker,
    `systemctl start docker; ${busyboxArchive} | docker import - busybox
     docker swarm join --token ${token} ${addressOf(manager)}:2377`,
  );
  await start(hosts, 'swarm', between('swarm', manager, worker));
  return async () => {
    const remove = `docker ps -qf 'name=-(client|server)$' | xargs docker rm -f`;
    for (const host of ['h1', 'h2'] as const) await hosts.on(host, remove);
    for (const host of swarmHosts) await hosts.on(host, `${remove}; docker swarm leave --force`);
    await hosts.on(worker, 'systemctl stop docker.socket docker containerd');
  };
}

const inspect = (hosts: Hosts, { host, container }: End, format: string): Promise<string> =>
  hosts.on(host, `docker inspect -f '${format}' ${container}`);

/** Returns the address to which the client connects. */
export async function destinationOf(
  hosts: Hosts,
  { client, server, service, address }: Path,
): Promise<string> {
  const lookUp = `docker exec ${client.container} nslookup -type=a ${service}. | awk '/^Address/ { last = $2 } END { print last }'`;
  if (service) return hosts.on(client.host, lookUp);
  if (!server.container) return address ?? addressOf(server.host);
  return inspect(hosts, server, '{{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}');
}

export async function measurePath(hosts: Hosts, path: Path, seconds: number): Promise<Sample> {
  const { client, server } = path;
  const netnsOf = async (end: End): Promise<string> => {
    const process = end.container ? await inspect(hosts, end, '{{.State.Pid}}') : '1';
    return `/proc/$(cat "$world/${end.host}/pid")/root/proc/${process}/ns/net`;
  };
  const ends = `${await netnsOf(client)} ${await netnsOf(server)}`;
  const address = await destinationOf(hosts, path);
  const [one, other] = ownProcessors() ?? [0, 0];
  const bothEnds = `taskset -c ${other} "$world/both-ends" ${ends} ${address} ${seconds * 300}`;
  const sample = JSON.parse(await hosts.outside(bothEnds)) as Sample;
  const iperf = `iperf3 --json -A ${one},${other} -t ${seconds} -c ${address}`;
  const printed = await hosts.on(client.host, inNetworkOf(client.container ?? '', iperf));
  return { ...sample, iperf3: gigabitsIn(printed) };
}

export function gigabitsIn(iperfOutput: string): number {
  const { end } = JSON.parse(iperfOutput) as { end: { sum_received: { bits_per_second: number } } };
  return end.sum_received.bits_per_second / 1e9;
}
