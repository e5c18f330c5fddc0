// The places between which connections are tried, and the scripts that create them on one host.
//
//   internet ── wan0 ─┐   ┌─ app, web (-p), api (published)     in shop, a network of Skein
//   neighbor ── lan0 ─┼ host ─ other                            in office, a network of Skein
//   guest ─── br-vms ─┘   └─ docker, named, podman (all -p)     on bridges of their runtimes
//
// Each place has a web server on a private port, which answers with the name of the place. The
// machines route everything through the host, as an attacker on its link can.

export const privatePort = 81;
export const lanAddress = '192.168.7.1';
export const publicAddresses = { ipv4: '198.51.100.1', ipv6: '2001:db8:1::1' };

export interface Place {
  readonly name: string;
  readonly kind: 'skein' | 'docker' | 'podman' | 'machine' | 'host';
  readonly network?: string;
  /** The port of the host that leads to its port 80. */
  readonly port?: number;
  /** The port is one of a service, and not of `-p`. */
  readonly isPublished?: true;
}

export const places: readonly Place[] = [
  { name: 'app', kind: 'skein', network: 'shop' },
  { name: 'web', kind: 'skein', network: 'shop', port: 8001 },
  { name: 'api', kind: 'skein', network: 'shop', port: 8002, isPublished: true },
  { name: 'other', kind: 'skein', network: 'office' },
  { name: 'docker', kind: 'docker', network: 'project', port: 8003 },
  { name: 'named', kind: 'docker', network: 'named', port: 8004 },
  { name: 'podman', kind: 'podman', network: 'pods', port: 8005 },
  { name: 'host', kind: 'host' },
  { name: 'guest', kind: 'machine' },
  { name: 'neighbor', kind: 'machine' },
  { name: 'internet', kind: 'machine' },
];

const subnets = (number: number): string =>
  `--subnet 172.29.${number}.0/24 --subnet fd29:${number}::/64`;
const skeinNetworks = { shop: subnets(1), office: subnets(2) };

/** Runs early in each boot. A new namespace has copied this machine's setting for forwarding. */
export const bootScript = `
echo 0 >/proc/sys/net/ipv4/ip_forward
serve() { mkdir -p /srv/$1; echo $1 >/srv/$1/index.html; $2 busybox httpd -p ${privatePort} -h /srv/$1; }
machine() {
  ip netns add $1; ip link add $2 up type veth peer name eth0 netns $1; ip -n $1 link set eth0 up
  [ $2 = $3 ] || { ip link add $3 up type bridge; ip link set $2 master $3; }
  ip address add $4.1/24 dev $3; ip address add $5::1/64 dev $3 nodad
  ip -n $1 address add $4.2/24 dev eth0; ip -n $1 address add $5::2/64 dev eth0 nodad
  ip -n $1 route add default via $4.1; ip -n $1 route add default via $5::1
  serve $1 "ip netns exec $1"
}
machine internet wan0 wan0 198.51.100 2001:db8:1
machine neighbor lan0 lan0 192.168.7 fd07:7
machine guest vm0 br-vms 10.200.0 fd20:20
ip route replace default via 198.51.100.2; ip route add default via 2001:db8:1::2
serve host ''`;

/** Docker 26 filters and translates IPv6 only with these settings. */
export const daemonSettings = JSON.stringify({ experimental: true, ip6tables: true });

export function runCommand(name: string, options: string, runtime = 'docker'): string {
  const serve = `echo ${name} >/index.html; httpd -p 80 -h /; exec httpd -f -p ${privatePort} -h /`;
  return `${runtime} run -d --name ${name} --restart always --stop-signal KILL ${options} busybox sh -c '${serve}'`;
}

/** `hasSkein`: a published port is one of a service. */
function start(kind: Place['kind'], hasSkein = false): string {
  return places
    .filter((place) => place.kind === kind)
    .map(({ name, network, port, isPublished }) => {
      const option = isPublished && hasSkein ? '--label skein.publish=' : '-p ';
      const ports = port === undefined ? '' : `${option}${port}:80`;
      return runCommand(name, `--network ${network} ${ports}`, kind === 'podman' ? kind : 'docker');
    })
    .join('\n');
}

const forEachNetwork = (command: string): string =>
  Object.entries(skeinNetworks)
    .map(([name, options]) => `${command} ${name} ${options}`)
    .join('\n');

/** Starts all containers, with bridges of Docker in place of Skein's networks. */
export const startWithBridges = `
docker network create --ipv6 ${subnets(3)} project
docker network create --ipv6 ${subnets(4)} -o com.docker.network.bridge.name=any-name named
podman network create --disable-dns ${subnets(5)} --interface-name pods0 pods
${forEachNetwork('docker network create --ipv6')}
${start('docker')}
${start('podman')}
${start('skein')}`;

export const replaceBridges = `
docker rm -f ${places.flatMap(({ name, kind }) => (kind === 'skein' ? name : [])).join(' ')}
docker network rm ${Object.keys(skeinNetworks).join(' ')}
skein init --address ${lanAddress}
${forEachNetwork('skein network create')}
${start('skein', true)}`;

/** Returns a command that prints the path of the place's network namespace on its host. */
export function namespaceCommand({ name, kind }: Place): string {
  if (kind === 'machine') return `echo /run/netns/${name}`;
  if (kind === 'host') return 'echo /proc/1/ns/net';
  return `${kind === 'podman' ? kind : 'docker'} inspect -f '/proc/{{.State.Pid}}/ns/net' ${name}`;
}
