// The paths of `bench installed` through a second host. Skein's leaves through an egress host. The
// peer's leads from a bridge through a plain router, which masquerades.

import { addressOf, type HostId, type Hosts } from '@skein/application';
import { eventually } from '@skein/waiting';
import { prepareMeasuring, type Path } from './paths';
import { outside, type Side } from './sides';

/** A further address of the outside, so that the other figures keep their routes. */
const address = '198.18.0.4';
const router: HostId = 'h5';

export const throughSecondHost = ({ name, host }: Side): Path => ({
  client: { host, container: name === 'skein' ? 'leaving' : 'client' },
  server: { host: outside },
  address,
});

/** Returns the function that removes it all again. */
export async function prepareEgress(hosts: Hosts, home: string): Promise<() => Promise<void>> {
  const routeVia = (host: HostId): string => `ip route add ${address} via ${addressOf(host)}`;
  await prepareMeasuring(hosts, home);
  await hosts.boot(router);
  await hosts.on(outside, `ip address add ${address}/32 dev eth0`);
  await hosts.on(
    router,
    `systemctl is-system-running --wait || true; systemctl stop docker.socket docker containerd
     nft flush ruleset; ${routeVia(outside)}
     sysctl -qw net.ipv4.ip_forward=1 net.ipv4.conf.all.send_redirects=0 net.ipv4.conf.eth0.send_redirects=0
     nft 'table ip plain { chain out { type nat hook postrouting priority 100; masquerade; }; }'`,
  );
  await hosts.on('h3', routeVia(router));
  await hosts.on(
    'h1',
    `${routeVia(outside)}; skein network create egress
     skein network route add egress 0.0.0.0/0 --via-hosts h1`,
  );
  const run = 'docker run -d --init --name leaving --network egress busybox sleep 1d';
  await eventually(() => hosts.on('h2', run));
  return async () => {
    await hosts.on('h2', 'docker rm -f leaving');
    await hosts.destroy(router);
  };
}
