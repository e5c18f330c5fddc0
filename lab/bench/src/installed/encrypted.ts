// The paths of `bench installed` through WireGuard: an encrypted network, and a plain tunnel between
// the same two hosts. Both use the kernel's module if there is one, and else wireguard-go.

import { addressOf, type HostId, type Hosts } from '@skein/application';
import { eventually } from '@skein/waiting';
import { atLeast, type Figure } from './installed-figure';
import { destinationOf, gigabitsIn } from './paths';
import { inNetworkOf } from './sides';

const ends = [
  ['h1', 'h2'],
  ['h2', 'h1'],
] as const;
const plainAddressOf = (host: string): string => `10.249.0.${host.slice(1)}`;

export const encrypted: Figure = {
  figure: 'encrypted',
  title: 'in an encrypted network, TCP',
  peerName: 'a plain tunnel',
  group: 'encrypted',
  measures: [{ name: 'iperf3', unit: 'Gbit/s', goal: atLeast(0.7) }],
  prepare,
  measure: async (hosts, { name }, seconds) => {
    const iperf = `iperf3 --json -t ${2 * seconds} -c`;
    const endOn = (host: HostId) => ({ host, container: `sealed-${host}` });
    const server = await destinationOf(hosts, { client: endOn('h2'), server: endOn('h1') });
    const command =
      name === 'skein'
        ? inNetworkOf('sealed-h2', `${iperf} ${server}`)
        : `${iperf} ${plainAddressOf('h1')}`;
    return { iperf3: gigabitsIn(await hosts.on('h2', command)) };
  },
};

async function prepare(hosts: Hosts): Promise<() => Promise<void>> {
  await hosts.on('h1', 'skein network create sealed --encrypted');
  const keys = new Map<string, string>();
  for (const [host] of ends) {
    await hosts.outside('cp "$(command -v wg)" "$world/$1/root/usr/bin"', host);
    keys.set(host, await hosts.on(host, 'umask 077; wg genkey | tee /root/plain.key | wg pubkey'));
  }
  for (const [host, other] of ends) {
    const run = `docker run -d --init --name sealed-${host} --network sealed busybox sleep 1d`;
    await eventually(() => hosts.on(host, run));
    await hosts.on(
      host,
      `ip link add plain type wireguard 2>/dev/null || setsid --wait wireguard-go plain >/dev/null 2>&1
       wg set plain private-key /root/plain.key listen-port 51820 peer ${keys.get(other)} \
         endpoint ${addressOf(other)}:51820 allowed-ips ${plainAddressOf(other)}
       ip address add ${plainAddressOf(host)}/24 dev plain; ip link set plain mtu 1440 up`,
    );
  }
  const serve = 'systemd-run -q --slice sealed';
  await hosts.on('h1', `${serve} iperf3 -s; ${serve} ${inNetworkOf('sealed-h1', 'iperf3 -s')}`);
  return async () => {
    await hosts.on('h1', 'systemctl stop sealed.slice');
    for (const [host] of ends)
      await hosts.on(host, `docker rm -f sealed-${host}; ip link delete plain`);
    await hosts.on('h1', 'skein network delete sealed --end encryption --yes');
  };
}
