// The underlays, one in each row. A host boots with 192.0.2.N/24 on eth0, at the bridge br0 of its
// router.

import { once } from 'node:events';
import { join } from 'node:path';
import { internetAddress, type Hosts } from '../hosts';
import type { Underlay } from './cluster';
import { hops, officePrefix, recover, shrink, vpnRoutes } from './own-checks';

/**
 * This machine's wg-quick with its unit, set up with the addresses, table and rule of Tailscale.
 */
const mesh = `
for n in 1 2 3; do wg genkey | tee "$world/key-$n" >/dev/null; done
for n in 1 2 3; do
  cd "$world/h$n/root"
  cp "$(command -v wg)" "$(command -v wg-quick)" usr/bin
  cp /lib/systemd/system/wg-quick@.service etc/systemd/system
  chroot . systemctl -q enable wg-quick@mesh
  mkdir -p -m 700 etc/wireguard
  {
    echo "[Interface]
      PrivateKey = $(cat "$world/key-$n")
      Address = 100.64.0.$n/32
      ListenPort = 41641
      MTU = 1280
      Table = 52
      PostUp = ip rule add priority 5270 lookup 52; ip route add ${officePrefix} dev mesh table 52"
    for peer in 1 2 3; do
      [ $peer = $n ] || echo "[Peer]
        PublicKey = $(wg pubkey <"$world/key-$peer")
        Endpoint = 192.0.2.$peer:41641
        AllowedIPs = 100.64.0.$peer/32"
    done
  } >etc/wireguard/mesh.conf
done`;

/** The hosts reach each other only through their router. */
const routing = `sysctl -qw net.ipv4.ip_forward=1
  for device in all default br0; do
    sysctl -qw net.ipv4.conf.$device.send_redirects=0 net.ipv4.conf.$device.rp_filter=0
  done
  ip route add 198.51.100.0/24 dev br0`;
const behindRouter = `ip -4 address flush dev eth0; ip address add 198.51.100.$n/32 dev eth0
  ip route add ${internetAddress} dev eth0; ip route add default via ${internetAddress}`;

/** Each packet that the router forwards takes 40 ms, and one in a hundred is lost. */
async function delayAndLose(hosts: Hosts, home: string): Promise<void> {
  await hosts.outside(routing);
  const program = join(home, 'lab/application/delay.mjs');
  const delay = hosts.startOutside([process.execPath, program, 'delay', '40']);
  await Promise.race([once(delay.stdout, 'data'), once(delay, 'exit')]);
  await hosts.outside(
    `ip link set delay txqueuelen 10000 up
     ip route add default dev delay table 100; ip rule add iif br0 table 100
     nft 'add table ip loss; add chain ip loss forward { type filter hook forward priority 0; }
       add rule ip loss forward iifname "delay" numgen random mod 100 < 1 drop'`,
  );
}

const ofEthernet = { clear: 1_450, encrypted: 1_390 };

export const underlays: readonly Underlay[] = [
  {
    name: 'wireguard',
    title: 'a WireGuard mesh with an MTU of 1280 and policy routing',
    prepare: (hosts) => hosts.outside(mesh),
    initOptions: '--address mesh',
    mtus: { clear: 1_230, encrypted: 1_170 },
    last: [vpnRoutes],
  },
  {
    name: 'gateway',
    title: '/32 addresses behind a gateway, with an MTU of 1450',
    prepare: (hosts) => hosts.outside(`${routing}; ip link set br0 mtu 1450`),
    atBoot: `ip link set eth0 mtu 1450; ${behindRouter}`,
    mtus: { clear: 1_400, encrypted: 1_340 },
    last: [hops],
  },
  {
    name: 'jumbo',
    title: 'an MTU of 9001 on two hosts, and of 1500 on the third',
    atBoot: '[ $n = 3 ] || ip link set eth0 mtu 9001',
    mtus: ofEthernet,
  },
  {
    name: 'shrinking',
    title: 'a path that silently shrinks to 1300, and recovers',
    mtus: ofEthernet,
    first: [shrink],
    last: [recover],
  },
  {
    name: 'ipv6',
    title: 'IPv6 only',
    prepare: (hosts) => hosts.outside('ip address add 2001:db8::254/64 dev br0 nodad'),
    atBoot: `ip -4 address flush dev eth0; ip address add 2001:db8::$n/64 dev eth0 nodad
      ip route add default via 2001:db8::254`,
    mtus: { clear: 1_430, encrypted: 1_370 },
  },
  {
    name: 'distant',
    title: 'a round trip of 80 ms, with 1 % loss in each direction',
    prepare: delayAndLose,
    atBoot: behindRouter,
    mtus: ofEthernet,
    megabytes: 4,
  },
];
