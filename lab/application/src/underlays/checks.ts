// The checks that every underlay gets.

import { demand, demandEqual, secondsSince, soon } from '../checks';
import { addSmallHost, joinCommandIn } from '../host-setup';
import { hostIds } from '../hosts';
import { networks, type Check, type Cluster, type Underlay } from './cluster';
import { reboot } from './reboot';

const defaultMegabytes = 32;

const init: Check = {
  name: 'init',
  isNeeded: true,
  run: async (cluster) => {
    const { hosts, underlay, debianPackage } = cluster;
    await Promise.all(hostIds.map((host) => addSmallHost(hosts, host, debianPackage)));
    await cluster.skein(`init ${underlay.initOptions ?? ''} >/root/init.out`);
    return 'h1 is the manager';
  },
};

const join: Check = {
  name: 'join',
  isNeeded: true,
  run: async (cluster) => {
    const command = joinCommandIn(await cluster.hosts.on('h1', 'cat /root/init.out'));
    for (const host of ['h2', 'h3'] as const) await cluster.hosts.on(host, command);
    const listed = JSON.parse(await cluster.skein('host list --json')) as {
      hosts: { vtep: string }[];
    };
    return `hosts at ${listed.hosts.map(({ vtep }) => vtep).join(', ')}`;
  },
};

const containers: Check = {
  name: 'containers',
  isNeeded: true,
  run: async (cluster) => {
    await cluster.hosts.onAll('hostname >/srv/index.html');
    await cluster.skein('network create clear');
    await cluster.skein('network create encrypted --encrypted');
    for (const network of networks) for (const host of hostIds) await cluster.serve(host, network);
    return cluster.demandMtus(cluster.underlay.mtus);
  },
};

const clusterTest: Check = {
  name: 'cluster-test',
  run: async (cluster) => {
    const printed = await cluster.skein('cluster test');
    demand(!printed.includes('skipped'), `the test has left something out: ${printed}`);
    return printed.split('\n').at(-1) ?? '';
  },
};

/** The packets that the hosts have fragmented so far, also in Skein's namespaces. */
async function fragmented({ hosts }: Cluster): Promise<number> {
  const read = 'nstat -asz IpFragOKs Ip6FragOKs';
  const counters = String(await hosts.onAll(`${read}; ip -all netns exec ${read}`));
  return [...counters.matchAll(/FragOKs +(\d+)/g)].reduce(
    (sum, [, count]) => sum + Number(count),
    0,
  );
}

export const transfer: Check = {
  name: 'transfer',
  run: async (cluster) => {
    const { megabytes = defaultMegabytes } = cluster.underlay;
    const before = await fragmented(cluster);
    const startedAt = performance.now();
    for (const [from, to] of [
      ['h2', 'h3'],
      ['h3', 'h2'],
    ] as const) {
      const write = `head -c ${megabytes}M /dev/urandom | tee /srv/large | md5sum`;
      const sent = await cluster.hosts.on(from, write);
      for (const network of networks) {
        const read = `timeout 200 wget -qO- http://${network}-${from}/large | md5sum`;
        demandEqual(
          `the file from ${from} in ${network}`,
          await cluster.inside(to, network, read),
          sent,
        );
      }
    }
    demandEqual('fragmented packets', String((await fragmented(cluster)) - before), '0');
    return `${megabytes} MiB each way in both networks, without fragments, in ${secondsSince(startedAt)} s`;
  },
};

/** h2 can learn of the stop and of the start only from the statements of h3. */
const restart: Check = {
  name: 'restart',
  run: async (cluster) => {
    const { hosts } = cluster;
    await hosts.shutDown('h1');
    try {
      for (const network of networks) {
        const server = `${network}-h3`;
        await hosts.on('h3', `docker stop ${server}`);
        await soon(() =>
          cluster.inside(
            'h2',
            network,
            `timeout 20 wget -qO- http://${server} 2>&1 | grep "bad address"`,
          ),
        );
        await hosts.on('h3', `docker start ${server}`);
        await soon(() => cluster.inside('h2', network, `timeout 20 wget -qO- http://${server}`));
      }
    } finally {
      await hosts.boot('h1');
    }
    await soon(() => cluster.skein('doctor'));
    return 'while the manager was off, h2 followed a stop and a start on h3 in both networks';
  },
};

export function checksOf({ first = [], last = [] }: Underlay): Check[] {
  return [init, join, containers, ...first, clusterTest, transfer, restart, reboot, ...last];
}
