// The figures of a rootless container in `bench installed`. It sends to a container on another
// host, as a container of root's Podman does. With pasta it can only send to the other host itself.

import { addressOf, addRootlessUser, asUser, busyboxArchive, type Hosts } from '@skein/application';
import type { Figure } from './installed-figure';
import { destinationOf, gigabitsIn, prepareMeasuring } from './paths';
import { inNetworkOf, outside } from './sides';

const user = 'alice';
const server = { host: 'h1', container: 'other' } as const;
const run = (name: string, network: string): string =>
  `podman run -d --stop-signal KILL --name ${name} --network ${network} busybox sleep 1d`;

/** Returns the function that removes it all again. */
export async function prepareRootless(hosts: Hosts, home: string): Promise<() => Promise<void>> {
  await prepareMeasuring(hosts, home);
  await addRootlessUser(hosts, 'h2', user);
  await hosts.on('h1', `systemd-run -q ${inNetworkOf(server.container, 'iperf3 -s')}`);
  await hosts.on(
    'h2',
    `${busyboxArchive} | podman import -q - busybox; ${run('of-root', 'bench')}
     skein rootless allow ${user} --network bench
     ${asUser(user, `${run('of-user', 'bench')}; ${run('pasta', 'pasta')}`)}`,
  );
  return async () => {
    await hosts.on('h2', `podman rm -af; ${asUser(user, 'podman rm -af')}`);
    await hosts.on('h2', `skein rootless remove ${user}; rm /var/lib/systemd/linger/${user}`);
  };
}

function beside(peer: 'of-root' | 'pasta', peerName: string, atLeast?: number): Figure {
  return {
    figure: `rootless-${peer}`,
    title: 'from a rootless container',
    peerName,
    group: 'rootless',
    measures: [
      { name: 'iperf3', unit: 'Gbit/s', ...(atLeast && { goal: { of: 'ratio', atLeast } }) },
    ],
    measure: async (hosts, { name }, seconds) => {
      const client = name === 'skein' ? 'of-user' : peer;
      const inspect = `podman inspect -f '{{.State.Pid}}' ${client}`;
      const pid = await hosts.on('h2', client === 'of-root' ? inspect : asUser(user, inspect));
      const address =
        client === 'pasta'
          ? addressOf(outside)
          : await destinationOf(hosts, { client: server, server });
      const iperf = `nsenter -n -t ${pid} iperf3 --json -t ${seconds} -c ${address}`;
      return { iperf3: gigabitsIn(await hosts.on('h2', iperf)) };
    },
  };
}

export const rootlessFigures = [beside('of-root', "root's Podman", 0.95), beside('pasta', 'pasta')];
