// The figures of `bench installed` for the start of hosts and containers.

import { setTimeout as delay } from 'node:timers/promises';
import { addressOf, type HostId, type Hosts } from '@skein/application';
import { eventually } from '@skein/waiting';
import { atMost, secondsOf, type Figure } from './installed-figure';
import { outside, ports, sides, type Side } from './sides';

const bootedContainers = 30;
const crowd = { networks: 50, containers: 200 };
/** The work that follows a start, such as its reports, ends within this time. */
const afterStartMs = 500;

/** Waits for the end of the boot too, which must not share the processors with the other side. */
async function afterPowerCut(
  hosts: Hosts,
  ids: readonly HostId[],
  measure: () => Promise<number>,
): Promise<{ time: number }> {
  await hosts.cutPower(...ids);
  const [time] = await Promise.all([measure(), hosts.bootAgain(...ids)]);
  for (const host of ids) await hosts.try(host, 'systemctl is-system-running --wait');
  return { time };
}

/** Starts containers until the host has so many. `network` is a shell word with their number in `$0`. */
const fillUpTo = (count: number, network: string, options = ''): string =>
  `seq $((${count} - $(docker ps -q | wc -l))) | xargs -n 1 -P 2 sh -c \
     'docker run -d --label filler ${options} --network ${network} busybox sleep 1d' >/dev/null`;

async function removeFillers(hosts: Hosts): Promise<void> {
  for (const { host } of sides)
    await hosts.on(host, 'docker ps -aqf label=filler | xargs docker rm -f');
}

/** Returns the seconds until the web server on the last of these hosts answers. */
function untilAnswer(hosts: Hosts, ids: readonly HostId[]): Promise<{ time: number }> {
  const url = `http://${addressOf(ids.at(-1) ?? outside)}:${ports.web}/hostname`;
  const ask = `timeout 0.2 busybox wget -qO- ${url}`;
  const repeat = `timeout 120 sh -c 'until ${ask}; do sleep 0.05; done' 2>/dev/null`;
  return afterPowerCut(hosts, ids, () => secondsOf(() => hosts.on(outside, repeat)));
}

const clusterBoot: Figure = {
  figure: 'boot',
  title: 'boot of a manager and a worker together, until a container answers',
  group: 'boot',
  measures: [{ name: 'time', unit: 's' }],
  measure: (hosts, side) => untilAnswer(hosts, side.hosts),
};

const managerBoot: Figure = {
  figure: 'manager-boot',
  title: 'boot of a manager, until a container answers',
  group: 'boot',
  measures: [{ name: 'time', unit: 's', goal: atMost(1.5) }],
  prepare: async (hosts) => {
    const options = `--init --restart always --name manager-web --network bench -p ${ports.web}:80`;
    await hosts.on('h1', `docker run -d ${options} busybox httpd -f -h /etc`);
    return async () => void (await hosts.on('h1', 'docker rm -f manager-web'));
  },
  measure: (hosts, side) => untilAnswer(hosts, side.hosts.slice(0, 1)),
};

const workerBoot: Figure = {
  figure: 'worker-boot',
  title: `boot of a worker, until the last of ${bootedContainers} containers runs`,
  group: 'boot',
  measures: [{ name: 'time', unit: 's', goal: atMost(1.3) }],
  prepare: async (hosts) => {
    for (const { host } of sides)
      await hosts.on(host, fillUpTo(bootedContainers, 'bench', '--restart always'));
    return () => removeFillers(hosts);
  },
  measure: (hosts, { host }) =>
    afterPowerCut(hosts, [host], async () => {
      const onMs = Date.now();
      // Asking Docker all the time would take a processor from the boot.
      const running = `find "$groups/$1" -name 'docker-*.scope' | wc -l`;
      await hosts.outside(
        `for _ in $(seq 240); do [ $(${running}) -lt $2 ] || break; sleep 0.5; done`,
        host,
        String(bootedContainers),
      );
      const inspect = `docker inspect -f '{{.State.StartedAt}}' $(docker ps -q)`;
      const times = await eventually(async () => {
        const lines = (await hosts.on(host, inspect)).split('\n');
        if (lines.length < bootedContainers) throw new Error(`Only ${lines.length} containers run`);
        return lines.map(Date.parse);
      });
      return (Math.max(...times) - onMs) / 1_000;
    }),
};

async function cpuMsOf(hosts: Hosts, side: Side): Promise<number> {
  const files = side.hosts.map((host) => `"$groups/${host}/cpu.stat"`).join(' ');
  const sum = `awk '$1 == "usage_usec" { sum += $2 } END { printf "%d", sum / 1000 }' ${files}`;
  return Number(await hosts.outside(sum));
}

const oneMoreStart: Figure = {
  figure: 'crowded-start',
  title: `one more start among ${crowd.containers} containers in ${crowd.networks} networks, CPU time`,
  group: 'crowd',
  measures: [{ name: 'CPU', unit: 'ms', goal: atMost(1.1) }],
  prepare: async (hosts) => {
    const each = `for n in $(seq 0 ${crowd.networks - 1}); do`;
    await hosts.on('h1', `${each} skein network create crowd$n; done`);
    await hosts.on('h3', `${each} docker network create --subnet 10.200.$n.0/24 crowd$n; done`);
    const network = `crowd$(($0 % ${crowd.networks}))`;
    for (const { host } of sides)
      for (let count = 50; count <= crowd.containers; count += 50)
        await hosts.on(host, fillUpTo(count, network));
    return () => removeFillers(hosts);
  },
  measure: async (hosts, side) => {
    const before = await cpuMsOf(hosts, side);
    for (const number of [3, 17, 41]) {
      const options = `--label filler --label more --network crowd${number}`;
      await hosts.on(side.host, `docker run -d ${options} busybox sleep 1d`);
    }
    await delay(afterStartMs);
    const CPU = ((await cpuMsOf(hosts, side)) - before) / 3;
    await hosts.on(side.host, 'docker ps -aqf label=more | xargs docker rm -f');
    await delay(afterStartMs);
    return { CPU };
  },
};

export const startFigures: readonly Figure[] = [clusterBoot, managerBoot, workerBoot, oneMoreStart];
