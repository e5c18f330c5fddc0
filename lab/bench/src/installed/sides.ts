// The booted hosts of `bench installed`. Two have Skein's package with the defaults of `skein init`.
// The third has only Docker and a user-defined bridge, and the fourth is the outside.

import { addressOf, addSmallHost, busyboxArchive, joinCommandIn } from '@skein/application';
import type { HostId, Hosts } from '@skein/application';
import { eventually } from '@skein/waiting';

export interface Side {
  readonly name: 'skein' | 'peer';
  /** The host on which the containers are measured. */
  readonly host: HostId;
  /** All hosts that a power cut hits. */
  readonly hosts: readonly HostId[];
  /** The options of a network in a Compose file. */
  readonly composeNetwork: string;
}

export const sides: readonly Side[] = [
  {
    name: 'skein',
    host: 'h2',
    hosts: ['h1', 'h2'],
    composeNetwork: '{ driver: skein, ipam: { driver: skein } }',
  },
  { name: 'peer', host: 'h3', hosts: ['h3'], composeNetwork: '{}' },
];

export const outside: HostId = 'h4';
export const outsideName = 'www.example.test';
/** The ports of the hosts that lead to iperf3 and to a web server. */
export const ports = { mapped: 5301, published: 5302, web: 8080 };

const run = (name: string, options: string, command = 'sleep infinity'): string =>
  `docker run -d --init --restart always --name ${name} --network bench ${options} busybox ${command}`;

/** Returns a command that runs a program of the host in the network of a container. */
export const inNetworkOf = (container: string, command: string): string =>
  `nsenter -n -t "$(docker inspect -f '{{.State.Pid}}' ${container})" ${command}`;

export async function bootSides(hosts: Hosts, debianPackage: string): Promise<void> {
  await hosts.start();
  // The distribution's own nginx would slow the boot.
  const prepare = `echo nameserver ${addressOf(outside)} >etc/resolv.conf
    ln -sf /dev/null etc/systemd/system/nginx.service`;
  for (const host of sides.flatMap((side) => side.hosts)) await hosts.prepareDisk(host, prepare);
  await Promise.all([bootOutside(hosts), bootSkein(hosts, debianPackage), bootBridge(hosts)]);
  for (const { name, host } of sides) {
    // A bridge has no published ports, so `-p` stands for both kinds.
    const published = name === 'skein' ? '' : `-p ${ports.published}:5201`;
    await hosts.on(
      host,
      [
        run('client', ''),
        run('server', published),
        run('mapped', `-p ${ports.mapped}:5201`),
        run('web', `-p ${ports.web}:80`, 'httpd -f -h /etc'),
        ...['server', 'mapped'].map(
          (server) => `systemd-run -q ${inNetworkOf(server, 'iperf3 -s')}`,
        ),
      ].join('\n'),
    );
  }
  await hosts.on('h1', `skein service publish bench server ${ports.published}:5201`);
}

async function bootOutside(hosts: Hosts): Promise<void> {
  await hosts.boot(outside);
  await hosts.on(
    outside,
    `systemd-run -q dnsmasq -k --no-resolv --address=/#/ --address=/${outsideName}/${addressOf(outside)}
     systemd-run -q iperf3 -s; systemctl stop docker.socket docker containerd`,
  );
}

/** The manager has a container too, so that each change waits for another host. */
async function bootSkein(hosts: Hosts, debianPackage: string): Promise<void> {
  await Promise.all((['h1', 'h2'] as const).map((id) => addSmallHost(hosts, id, debianPackage)));
  await hosts.on('h2', joinCommandIn(await hosts.on('h1', 'skein init')));
  await hosts.on('h1', `skein network create bench; ${run('other', '')}`);
  await eventually(() => hosts.on('h2', 'docker network inspect bench'));
}

async function bootBridge(hosts: Hosts): Promise<void> {
  await hosts.boot('h3');
  await hosts.on(
    'h3',
    `systemctl start docker; ${busyboxArchive} | docker import - busybox
     docker network create bench`,
  );
}
