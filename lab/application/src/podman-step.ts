// Podman 5 with netavark beside Docker, as docs/guides/cni.md describes it. No command prepares Podman for a network.

import { soon, timed } from './checks';
import { busyboxArchive } from './host-setup';
import type { Step } from './step';
import { distributions } from './systems';

/** Writes the project `pc` with one service. */
const writeProject = (service: string, image: string): string => `mkdir /root/pc; echo '
services:
  ${service}: { image: ${image}, command: sleep infinity, init: true }
networks:
  default: { driver: skein }' >/root/pc/compose.yml`;

export const podman: Step = {
  name: 'podman',
  title: 'run containers with Podman and podman-compose, and reboot their host',
  isFor: ({ distribution }) => distributions[distribution].hasPodman5,
  // The host of the replicas reboots.
  interrupts: true,
  prepare: async ({ hosts }) => {
    await hosts.on(
      'h2',
      `${busyboxArchive} | podman import -q - busybox; systemctl -q enable podman-restart
       ${writeProject('app', 'busybox')}`,
    );
    await hosts.on('h3', writeProject('client', 'shop'));
  },
  run: async (operator) => {
    const { hosts } = operator;
    const reachEachOther = async (): Promise<void> => {
      await hosts.on('h2', 'podman exec of-podman ping -c 1 -W 2 of-docker');
      await hosts.on('h3', 'docker exec of-docker ping -c 1 -W 2 of-podman');
    };
    await operator.skein('network create pods');
    await hosts.on(
      'h2',
      'podman run -d --init --name of-podman --restart always --cap-add NET_RAW --network pods busybox sleep infinity',
    );
    await operator.run('h3', 'of-docker', '--network pods');
    await soon(reachEachOther);

    await hosts.on('h2', 'cd /root/pc; podman-compose up -d');
    const client = 'docker-compose run --rm -T client ping -c 1 -w 20 app';
    await hosts.on('h3', `cd /root/pc; ${client}; docker-compose down`);
    await hosts.on('h2', 'cd /root/pc; podman-compose down');

    const shutdown = await timed('the host was off', () => hosts.shutDown('h2'));
    await hosts.boot('h2');
    await soon(reachEachOther);
    return [
      `${await hosts.on('h2', 'podman --version')}: its containers and Docker's reach each other by name`,
      'podman-compose created a network, and Docker Compose on another host joined it',
      `${shutdown}, and the container with --restart always came back`,
    ];
  },
  tidy: async ({ hosts }) => {
    await hosts.on('h2', 'podman rm --all --force');
    await hosts.on('h3', 'docker rm -f of-docker');
  },
};
