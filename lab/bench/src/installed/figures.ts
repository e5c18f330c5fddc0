// What `bench installed` measures on each side. A figure returns one sample.

import { addressOf, type Hosts } from '@skein/application';
import { departures } from './departures';
import { throughSecondHost } from './egress';
import { encrypted } from './encrypted';
import { httpLoads, requestsPerSecondIn, runWrk, type HttpLoad } from './http';
import { atLeast, atMost, secondsOf, type Figure } from './installed-figure';
import {
  betweenHosts,
  destinationOf,
  gigabitsIn,
  measurePath,
  onHost,
  toOutside,
  type Path,
} from './paths';
import { rootlessFigures } from './rootless';
import { inNetworkOf, outside, outsideName, ports, type Side } from './sides';
import { startFigures } from './starts';

/** `queries` is a command that prints them. */
function lookups(
  figure: string,
  title: string,
  queries: string,
  time: number,
  rate: number,
): Figure {
  const dnsperf = async (hosts: Hosts, { host }: Side, options: string, field: RegExp) => {
    const command = inNetworkOf('client', `dnsperf -s 127.0.0.11 -d /tmp/query ${options}`);
    const printed = await hosts.on(host, `${queries} >/tmp/query; ${command}`);
    if (!/NOERROR \d+ \(100/.test(printed)) throw new Error(`Some lookups failed: ${printed}`);
    return Number(field.exec(printed)?.[1]);
  };
  return {
    figure,
    title,
    group: 'lookups',
    measures: [
      { name: 'time', unit: 'µs', goal: atMost(time) },
      { name: 'rate', unit: 'per second', goal: atLeast(rate) },
    ],
    measure: async (hosts, side, seconds) => ({
      time: 1e6 * (await dnsperf(hosts, side, `-q 1 -l ${seconds}`, /Latency \(s\): +(\S+)/)),
      rate: await dnsperf(hosts, side, `-q 16 -l ${seconds}`, /per second: +(\S+)/),
    }),
  };
}

/** Small packets have the goal of TCP. `iperf3` has a process at each end, as applications do. */
function path(
  [figure, title, peerName]: readonly [string, string, string],
  pathOf: (side: Side) => Path,
  goals?: { readonly rate: number; readonly time: number },
): Figure {
  const rate = goals && { goal: atLeast(goals.rate) };
  return {
    figure,
    title,
    peerName,
    group: 'tcp',
    measures: [
      { name: 'TCP', unit: 'Gbit/s', ...rate },
      { name: 'packets', unit: 'per second', ...rate },
      { name: 'request', unit: 'µs', ...(goals && { goal: atMost(goals.time) }) },
      { name: 'iperf3', unit: 'Gbit/s' },
    ],
    measure: (hosts, side, seconds) => measurePath(hosts, pathOf(side), seconds),
  };
}

function http(load: HttpLoad): Figure[] {
  const on = (
    name: string,
    title: string,
    pathOf: (side: Side) => Path,
    goal?: number,
  ): Figure => ({
    figure: `http-${load.name}-${name}`,
    title: `nginx with ${load.title}, ${title}`,
    peerName: 'Swarm',
    group: 'http',
    measures: [{ name: 'requests', unit: 'per second', ...(goal && { goal: atLeast(goal) }) }],
    measure: async (hosts, side, seconds) => {
      const measured = pathOf(side);
      const { host, container = '' } = measured.client;
      const wrk = runWrk(container, await destinationOf(hosts, measured), load, seconds);
      return { requests: requestsPerSecondIn(await hosts.on(host, wrk)) };
    },
  });
  const { direct, service } = load.goals;
  return [
    on('hosts', 'direct', betweenHosts('open'), direct),
    on('service', 'service under deny', betweenHosts('denied', 'denied-servers'), service),
    on('ordinary', 'no fast path', betweenHosts('ordinary'), 1),
  ];
}

const egress: Figure = {
  ...path(['tcp-egress', 'through an egress host', 'a plain router'], throughSecondHost),
  group: 'egress',
  measures: [
    { name: 'TCP', unit: 'Gbit/s', goal: atLeast(0.8) },
    { name: 'packets', unit: 'per second' },
    { name: 'request', unit: 'µs' },
    { name: 'iperf3', unit: 'Gbit/s', goal: atLeast(0.8) },
  ],
};

function toPort(figure: string, title: string, port: number): Figure {
  return {
    figure,
    title,
    group: 'tcp',
    measures: [{ name: 'iperf3', unit: 'Gbit/s', goal: atLeast(1) }],
    measure: async (hosts, { host }, seconds) => {
      const iperf = `iperf3 --json -t ${seconds} -c ${addressOf(host)} -p ${port}`;
      return { iperf3: gigabitsIn(await hosts.on(outside, iperf)) };
    },
  };
}

const compose: Figure = {
  figure: 'compose',
  title: 'Compose with ten services',
  group: 'compose',
  measures: [
    { name: 'up', unit: 's', goal: atMost(1.05) },
    { name: 'down', unit: 's', goal: atMost(0.6) },
  ],
  measure: async (hosts, { host, composeNetwork }) => {
    const service = '{ image: busybox, init: true, command: sleep infinity }';
    const services = Array.from({ length: 10 }, (_, at) => `s${at}: ${service}`).join(', ');
    const file = `{ services: { ${services} }, networks: { default: ${composeNetwork} } }`;
    await hosts.on(host, `mkdir -p /root/ten; echo '${file}' >/root/ten/compose.yaml`);
    const run = (command: string) => hosts.on(host, `cd /root/ten; docker compose ${command}`);
    return { up: await secondsOf(() => run('up -d')), down: await secondsOf(() => run('down')) };
  },
};

const callsPerRound = 5;

const command: Figure = {
  figure: 'package-command',
  title: 'CPU time of a command of the Debian package',
  peerName: 'its bare Node',
  group: 'command',
  measures: [{ name: 'CPU', unit: 'ms', goal: atMost(2) }],
  measure: async (hosts, { name }) => {
    const call = name === 'skein' ? 'skein network list' : '/usr/lib/skein/node --eval 0';
    const calls = `for _ in $(seq ${callsPerRound}); do ${call} >/dev/null; done`;
    const printed = await hosts.on('h1', `bash -ec 'TIMEFORMAT="%U %S"; time ${calls}' 2>&1`);
    const [user = NaN, system = NaN] = printed.split(' ').map(Number);
    return { CPU: (1_000 * (user + system)) / callsPerRound };
  },
};

export const figures: readonly Figure[] = [
  lookups('own-name', "lookup of a container's name", 'echo server A', 1, 1),
  lookups('outside-name', 'lookups of one outside name', `echo ${outsideName} A`, 1.2, 1),
  lookups(
    'outside-names',
    'lookups of outside names that differ',
    `seq -f 'n%g.${outsideName} A' 9999`,
    1.2,
    1,
  ),
  path(['tcp-hosts', 'between hosts', 'Swarm'], betweenHosts('open'), { rate: 1.3, time: 0.8 }),
  path(
    ['tcp-service', 'through a service address, under deny', 'Swarm'],
    betweenHosts('denied', 'denied-servers'),
    { rate: 1.3, time: 0.8 },
  ),
  path(['tcp-ordinary', 'between hosts, without the fast path', 'Swarm'], betweenHosts('ordinary')),
  path(['tcp-host', 'on one host', 'bridge'], onHost, { rate: 1.25, time: 0.85 }),
  path(['tcp-outside', 'to the outside', 'bridge'], toOutside, { rate: 1, time: 1 }),
  toPort('tcp-mapped', 'to a port of -p', ports.mapped),
  toPort('tcp-published', 'to a published port', ports.published),
  ...httpLoads.flatMap(http),
  encrypted,
  egress,
  ...rootlessFigures,
  command,
  compose,
  ...departures,
  ...startFigures,
];
