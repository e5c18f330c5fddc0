// The figures of `bench installed` for what goes away: a replica, a host, and a host with Podman
// that shuts down.

import { busyboxArchive, type Hosts } from '@skein/application';
import { eventually } from '@skein/waiting';
import type { Measure } from '../figure';
import { secondsOf, type Figure } from './installed-figure';
import { sides } from './sides';

const settleMs = 90_000;
const timeAtMost = (atMost: number): Measure[] => [
  { name: 'time', unit: 's', goal: { of: 'value', atMost } },
];

/** Waits until the proxies of h1 see the replica on h2, or until they no longer do. */
function untilReplica(hosts: Hosts, state: 'listed' | 'withdrawn'): Promise<string> {
  const list = 'names=$(docker -H unix:///run/skein/discovery/docker.sock ps --format {{.Names}})';
  const isReached = `echo "$names" | grep -c replica-h2 | grep -qx ${state === 'listed' ? 1 : 0}`;
  const wait = `until ${list} && ${isReached}; do sleep 0.02; done`;
  return hosts.on('h1', `timeout ${settleMs / 1_000} sh -c '${wait}'`);
}

async function startReplicas(hosts: Hosts): Promise<() => Promise<void>> {
  const both = ['h1', 'h2'] as const;
  const options = '--network replicas --network-alias replica --stop-signal KILL';
  await hosts.on('h1', 'skein network create replicas --discovery');
  for (const host of both)
    await hosts.on(host, `docker run -d --name replica-${host} ${options} busybox sleep infinity`);
  await untilReplica(hosts, 'listed');
  return async () => {
    for (const host of both) await hosts.on(host, `docker rm -f replica-${host}`);
    await eventually(() => hosts.on('h1', 'skein network delete replicas --yes'), settleMs);
  };
}

const stoppedReplica: Figure = {
  figure: 'stopped-replica',
  title: 'a stopped replica is withdrawn, without a manager',
  peerName: null,
  group: 'withdrawal',
  measures: timeAtMost(2),
  prepare: async (hosts) => {
    const removeReplicas = await startReplicas(hosts);
    await hosts.on('h1', 'systemctl stop skein@manager');
    const isAlone = "skein status 2>&1 | grep 'saved state'";
    await eventually(() => hosts.on('h2', isAlone), settleMs);
    return async () => {
      await hosts.on('h1', 'systemctl start skein@manager');
      await removeReplicas();
    };
  },
  measure: async (hosts) => {
    const stopping = hosts.on('h2', 'docker stop replica-h2');
    const time = await secondsOf(() => untilReplica(hosts, 'withdrawn'));
    await stopping;
    await hosts.on('h2', 'docker start replica-h2');
    await untilReplica(hosts, 'listed');
    return { time };
  },
};

const lostHost: Figure = {
  figure: 'lost-host',
  title: 'the replica of a lost host is withdrawn',
  peerName: null,
  group: 'withdrawal',
  measures: timeAtMost(6),
  prepare: startReplicas,
  measure: async (hosts) => {
    await hosts.outside('ip link set to-h2 down');
    const time = await secondsOf(() => untilReplica(hosts, 'withdrawn'));
    await hosts.outside('ip link set to-h2 up');
    await untilReplica(hosts, 'listed');
    await eventually(() => hosts.on('h1', 'skein cluster test'), settleMs);
    return { time };
  },
};

const podmanShutdown: Figure = {
  figure: 'podman-shutdown',
  title: 'shutdown of a host with a container of Podman',
  group: 'shutdown',
  // A container that cannot reach its agent delays the shutdown by 30 s.
  measures: timeAtMost(30),
  prepare: async (hosts) => {
    for (const { host } of sides)
      await hosts.on(
        host,
        `${busyboxArchive} | podman import -q - busybox; systemctl -q enable --now podman-restart
         podman network create --ignore bench
         podman run -d --init --name pod --restart always --network bench busybox sleep infinity`,
      );
    return async () => {
      for (const { host } of sides)
        await hosts.on(host, 'podman rm -f pod; systemctl -q disable --now podman-restart');
    };
  },
  measure: async (hosts, { host }) => {
    const time = await secondsOf(() => hosts.shutDown(host));
    await hosts.boot(host);
    await hosts.try(host, 'systemctl is-system-running --wait');
    await eventually(() => hosts.on(host, 'podman exec pod true'), settleMs);
    return { time };
  },
};

export const departures: readonly Figure[] = [stoppedReplica, lostHost, podmanShutdown];
