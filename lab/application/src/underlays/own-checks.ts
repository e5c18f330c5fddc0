// The checks that concern only one underlay.

import { demand, demandEqual, soon } from '../checks';
import { addressOf, internetAddress } from '../hosts';
import { transfer } from './checks';
import type { Check } from './cluster';

/** The VPN routes this prefix, in its own table. */
export const officePrefix = '10.99.0.0/16';
const ping = `ping -c 1 -W 3 ${internetAddress}`;

export const vpnRoutes: Check = {
  name: 'routes',
  run: async (cluster) => {
    const { hosts } = cluster;
    const { stderr } = await hosts.try('h1', 'skein network create office --subnet 10.99.1.0/24');
    demand(stderr.includes(officePrefix), `a subnet in the VPN's prefix is not refused: ${stderr}`);
    // As with an exit node of Tailscale that leaves the LAN alone.
    await hosts.on(
      'h2',
      'ip route add throw 192.0.2.0/24 table 52; ip route add default dev mesh table 52',
    );
    await cluster.inside('h2', 'clear', `! ${ping}`);
    const line = await cluster.untilDoctorSays('h2', 'uplink_diverted');
    await hosts.on('h2', line.split('`')[1] ?? 'false');
    await cluster.inside('h2', 'clear', ping);
    await soon(() => hosts.on('h2', 'skein doctor'));
    return `the remedy of doctor worked: ${line}`;
  },
};

/** The hosts' router has a web server, which answers with a small hop limit. */
export const hops: Check = {
  name: 'hops',
  run: async ({ hosts }) => {
    hosts.serveOutside();
    const request = `timeout 5 busybox wget -qO- http://${internetAddress}`;
    for (const limit of [1, 2]) {
      await hosts.outside(`sysctl -qw net.ipv4.ip_default_ttl=${limit}`);
      await soon(() => hosts.on('h2', request));
      for (const network of ['bridge', 'clear']) {
        const { code } = await hosts.try(
          'h2',
          `docker run --rm --init --network ${network} busybox ${request}`,
        );
        demandEqual(
          `an answer with a limit of ${limit} reaches ${network}`,
          String(code === 0),
          String(limit === 2),
        );
      }
    }
    return "as on Docker's bridge, an answer with a hop limit of 2 arrives, and one with 1 does not";
  },
};

/** The hosts' own TCP passes, as it does where a router clamps its segments. */
const narrowToH3 = `table bridge narrow {
  chain forward {
    type filter hook forward priority 0
    ip saddr ${addressOf('h3')} ip protocol udp ip length > 1300 drop
    ip daddr ${addressOf('h3')} ip protocol udp ip length > 1300 drop
  }
}`;
const narrowMtus = { clear: 1_250, encrypted: 1_182 };

export const shrink: Check = {
  name: 'shrink',
  isNeeded: true,
  run: async (cluster) => {
    await cluster.skein('network create others');
    for (const host of ['h1', 'h2'] as const) await cluster.serve(host, 'others');
    await cluster.hosts.outside('nft "$1"', narrowToH3);
    await cluster.untilMtus(narrowMtus);
    const line = await cluster.untilDoctorSays('h1', 'because of the path to h3');
    await cluster.demandMtus({ others: cluster.underlay.mtus.clear });
    return `a network without h3 kept its MTU; doctor: ${line}`;
  },
};

export const recover: Check = {
  name: 'recover',
  run: async (cluster) => {
    const { hosts, underlay } = cluster;
    await hosts.onAll('systemctl restart skein-agent');
    await soon(() => cluster.skein('doctor'));
    await cluster.demandMtus(narrowMtus);
    await hosts.outside('nft delete table bridge narrow');
    await cluster.untilMtus(underlay.mtus);

    await hosts.on('h3', 'ip link set eth0 mtu 1300');
    await cluster.untilMtus(narrowMtus);
    await cluster.untilDoctorSays('h1', 'because of the underlay of h3;');
    await hosts.on('h2', 'docker restart clear-h2');
    await hosts.on('h3', 'ip link set eth0 mtu 1500');
    const mtus = await cluster.untilMtus(underlay.mtus);
    return `${mtus} again after the repair of the path, and of a link; ${await transfer.run(cluster)}`;
  },
};
