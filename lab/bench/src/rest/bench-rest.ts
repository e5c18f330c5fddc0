// What a cluster costs while nothing happens: three booted hosts with a container each, first as a
// Swarm and then with Skein, each with one manager and with three. At last, one host gets many
// Compose projects.

import { setTimeout as delay } from 'node:timers/promises';
import { addSmallHost, Hosts, joinCommandIn, system, withPackage } from '@skein/application';
import { eventually } from '@skein/waiting';
import type { BenchRun } from '../bench-run';
import { rowsOf, type FigureRow, type Measure, type Sample } from '../figure';
import { measureIdleFailover } from './idle-failover';
import { usageOf, type Usage } from './host-usage';

export interface RestOptions extends BenchRun {
  readonly hasSwarm: boolean;
  readonly seconds: number;
  readonly failovers: number;
  readonly signal: AbortSignal;
}

export interface RestReport {
  readonly what: 'rest';
  /** No goal of `rows` is missed. */
  readonly passed: boolean;
  readonly rows: readonly FigureRow[];
  readonly usage: Readonly<Record<'swarm' | 'skein', ByManagers>>;
}

/** Of each host, by the number of managers. */
interface ByManagers {
  readonly one: readonly Usage[];
  readonly three: readonly Usage[];
}

type Measuring = (what: string) => Promise<Usage[]>;

const ids = ['h1', 'h2', 'h3'] as const;
const workers = ['h2', 'h3'] as const;
const projects = 60;
const composeFile = JSON.stringify({
  services: { app: { image: 'busybox', command: 'sleep infinity', init: true } },
  networks: { default: { driver: 'skein', ipam: { driver: 'skein' } } },
});

export async function benchRest(options: RestOptions): Promise<RestReport> {
  const { home, signal, hasSwarm, seconds, failovers, progress } = options;
  const run = { home, signal, step: progress, detail: progress };
  const hostSystem = await system('host', 'debian-13', run);
  const hosts = new Hosts({ home, system: hostSystem, hasSites: false, signal });
  const measure: Measuring = async (what) => {
    progress(`${what}: let it settle, and measure for ${seconds} s`);
    // A service that has just started frees memory for about a minute.
    await delay(seconds * 1_500, undefined, { signal });
    return usageOf(hosts, ids, seconds);
  };
  return withPackage(run, async (debianPackage) => {
    await hosts.start();
    await Promise.all(ids.map((host) => addSmallHost(hosts, host, debianPackage)));
    const swarm = hasSwarm ? await measureSwarm(hosts, measure) : { one: [], three: [] };
    await startSkein(hosts);
    const one = await measure('one manager');
    for (const host of workers) await hosts.on('h1', `skein host promote ${host}`);
    const three = await measure('three managers');
    const world = { hosts, ids, rounds: failovers, progress, signal };
    const failoverRows = await measureIdleFailover({
      ...world,
      startContainers: () => startContainers(hosts),
    });
    const manyRows = await measureProjects(hosts, measure, options);
    const usage = { swarm, skein: { one, three } };
    const rows = [...usageRows(usage), ...manyRows, ...failoverRows];
    return { what: 'rest' as const, passed: rows.every(({ met }) => met !== false), rows, usage };
  }).finally(() => hosts.stop());
}

async function startContainers(hosts: Hosts): Promise<void> {
  for (const host of ids) {
    const start = `docker rm -f on-${host}; docker run -d --init --name on-${host} --network rest busybox sleep infinity`;
    await eventually(() => hosts.on(host, start));
  }
  await eventually(() => hosts.on('h2', 'docker exec on-h2 ping -c 1 -W 2 on-h3'));
}

/** Compares the agent of one host with many idle projects and with one. */
async function measureProjects(
  hosts: Hosts,
  measure: Measuring,
  { seconds, signal }: RestOptions,
): Promise<FigureRow[]> {
  const name = 'processor time a minute';
  // A fenced network keeps the agent busy, which would hide the cost of the projects.
  await hosts.on('h1', 'skein network update rest --on-host-loss keep');
  await hosts.on('h3', `mkdir -p /root/idle; echo '${composeFile}' >/root/idle/compose.yml`);
  const agentWith = async (from: number, count: number): Promise<Sample[]> => {
    for (let project = from; project < count; project += 1)
      await hosts.on('h3', `cd /root/idle; docker-compose -p idle${project} up -d`);
    // The agent looks at a container more often in its first two minutes.
    await delay(seconds * 1_000, undefined, { signal });
    const usage = (await measure(`Compose projects: ${count}`)).at(-1);
    return [{ [name]: usage?.cpuSecondsByUnit['skein-agent.service'] ?? NaN }];
  };
  const samples = { peer: await agentWith(0, 1), skein: await agentWith(1, projects) };
  const title = `agent with ${projects} projects, against one`;
  const measures: Measure[] = [{ name, unit: 's', goal: { of: 'ratio', atMost: 2 } }];
  return rowsOf({ figure: title, title }, measures, samples);
}

/** The engines restart afterwards, so that nothing of Swarm stays in them. */
async function measureSwarm(hosts: Hosts, measure: Measuring): Promise<ByManagers> {
  await hosts.on('h1', 'docker swarm init; docker network create -d overlay --attachable rest');
  const join = await hosts.on('h1', "docker swarm join-token worker | grep 'swarm join'");
  for (const host of workers) await hosts.on(host, join);
  await startContainers(hosts);
  const one = await measure('Swarm with one manager');
  await hosts.on('h1', `docker node promote ${workers.join(' ')}`);
  const three = await measure('Swarm with three managers');
  // A manager cannot remove its container while the others leave.
  for (const host of ids) await hosts.on(host, `docker rm -f on-${host}`);
  for (const host of ids.toReversed())
    await hosts.on(host, 'docker swarm leave -f; systemctl restart docker');
  return { one, three };
}

async function startSkein(hosts: Hosts): Promise<void> {
  const join = joinCommandIn(await hosts.on('h1', 'skein init'));
  for (const host of workers) await hosts.on(host, join);
  await hosts.on('h1', 'skein network create rest');
  await startContainers(hosts);
}

/** Counts each byte once, and only the time of Docker's engine and of Skein. */
function sumOf(usage: readonly Usage[]): Usage[] {
  if (usage.length === 0) return [];
  const sum = (values: number[]): number => values.reduce((total, value) => total + value, 0);
  const units = usage.flatMap(({ cpuSecondsByUnit }) => Object.entries(cpuSecondsByUnit));
  const counted = units.filter(([unit]) => unit === 'docker.service' || unit.startsWith('skein'));
  return [
    {
      kilobytes: sum(usage.map(({ kilobytes }) => kilobytes)) / 2,
      cpuSeconds: sum(counted.map(([, seconds]) => seconds)),
      cpuSecondsByUnit: {},
      privateMib: sum(usage.map(({ privateMib }) => privateMib)),
    },
  ];
}

function usageRows({ swarm, skein: { one, three } }: RestReport['usage']): FigureRow[] {
  const samples = (usage: readonly Usage[]): Sample[] =>
    usage.map(({ kilobytes, cpuSeconds, privateMib }) => ({
      'bytes a minute': kilobytes,
      'processor time a minute': cpuSeconds,
      ...(privateMib > 0 && { 'private memory': privateMib }),
    }));
  const cpu = (atMost: number): Measure => ({
    name: 'processor time a minute',
    unit: 's',
    goal: { of: 'ratio', atMost },
  });
  const bytes: Measure = { name: 'bytes a minute', unit: 'kB' };
  const memory = (atMost: number): Measure => ({
    name: 'private memory',
    unit: 'MiB',
    goal: { of: 'value', atMost },
  });
  const rows = (title: string, measures: Measure[], skein: Usage[], peer: Usage[]): FigureRow[] =>
    rowsOf({ figure: title, title }, measures, { skein: samples(skein), peer: samples(peer) });
  const fewBytes: Measure = { ...bytes, goal: { of: 'ratio', atMost: 2 } };
  return [
    ...rows(
      'only manager',
      [fewBytes, cpu(3), memory(170)],
      one.slice(0, 1),
      swarm.one.slice(0, 1),
    ),
    ...rows('worker', [fewBytes, cpu(2), memory(80)], one.slice(1), swarm.one.slice(1)),
    ...rows(
      'three managers together',
      [fewBytes, cpu(2.5), memory(600)],
      sumOf(three),
      sumOf(swarm.three),
    ),
  ];
}
