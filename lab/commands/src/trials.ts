// The long trials that `skein verify all` runs. Each is a command of this clone.

import { existsSync } from 'node:fs';
import {
  lackingForHosts,
  programsForClusters,
  programsForKernels,
  programsForRelease,
  programsForUnderlays,
} from '@skein/application';
import { lackingForEngines } from '@skein/docker-engines';
import { wireguardSupport } from '@skein/netlink';
import { chosenNames } from './known-names';

export interface Trial {
  readonly name: string;
  /** A name that selects this trial together with others. */
  readonly group?: string;
  /** The arguments of `./skein`. */
  readonly command: string;
  readonly env?: Readonly<Record<string, string>>;
  /** Names for tools/setup/provide.mjs. The trial fails if one can't be fetched. */
  readonly downloads?: readonly string[];
  /** What this machine lacks to run it. */
  readonly lacking?: (signal: AbortSignal) => Promise<readonly string[]>;
  /** It runs only if `--only` names it. */
  readonly isOptional?: true;
}

const toBoot =
  (...programs: string[]) =>
  (signal: AbortSignal) =>
    lackingForHosts(programs, signal);
const seeds = {
  raft: 200,
  cluster: 50,
  swim: 20,
  system: 10,
  ipam: 5,
  etcd: 5,
  encryption: 5,
  outages: 10,
};
/** The files `*.trial.test.ts` take over an hour together. They run in parts, so that a continued run repeats little. */
const testFolders = {
  store: ['lab/simulation', 'test/consensus', 'test/etcd-api', 'test/ipam', 'test/store'],
  networks: ['test/kernel', 'test/protections', 'test/stack', 'test/system'],
  runtimes: ['test/docker'],
  interfaces: ['test/authority', 'test/dashboard', 'test/docs', 'test/gateway', 'test/shells'],
  benchmarks: ['test/bench'],
  installs: ['test/demo', 'test/deploy', 'test/upgrade'],
};
const testDownloads = [
  'tools-bullseye',
  'nftables-trixie',
  'nftables-testing',
  'etcd-3.5',
  'clients',
  'kubernetes',
];
/** The lists in lab/sabotage also take over an hour together. */
const sabotageLists = {
  consensus: ['cluster', 'consensus', 'disk', 'keys', 'raft'],
  store: ['store', 'store-client'],
  addresses: ['ipam', 'leases', 'networks', 'system'],
  hosts: ['discovery', 'docker', 'flows', 'outages', 'policies', 'sites', 'swim', 'uses'],
  kernel: ['enforcement', 'overlay', 'ports', 'services', 'tunnel'],
  access: ['authority', 'gateway', 'install', 'managers', 'protections'],
};
const variants = [
  'swarm',
  'adopt',
  'sites',
  'separate',
  'distribution debian-11',
  'distribution debian-12',
];

export const trials: readonly Trial[] = [
  ...Object.entries(seeds).map(([name, count]) => ({
    name: `simulate-${name}`,
    command: `simulate ${name} --seeds ${count}`,
  })),
  ...Object.entries(testFolders).map(([part, folders]) => ({
    name: `tests-${part}`,
    group: 'tests',
    command: `test ${folders.map((folder) => `${folder}/.+.trial.test`).join(' ')}`,
    downloads: testDownloads,
  })),
  {
    name: 'docker-26',
    command: 'test test/docker/bridge',
    env: { SKEIN_DOCKER_RELEASE: 'docker-26' },
    downloads: ['docker-26'],
    lacking: async () => lackingForEngines(process.env['PATH'])?.split('\n') ?? [],
  },
  {
    name: 'docker-28',
    command:
      'test test/docker/docker.test test/docker/projects test/docker/survival test/docker/bridge',
    env: { SKEIN_DOCKER_RELEASE: 'docker-28' },
    downloads: ['docker-28', 'current-compose'],
    lacking: async () => lackingForEngines(process.env['PATH'])?.split('\n') ?? [],
  },
  { name: 'consensus', command: 'verify consensus --only faults' },
  { name: 'system', command: 'verify system --seconds 120' },
  { name: 'system-etcd', command: 'verify system --seconds 60 --store etcd' },
  {
    name: 'encryption',
    command: 'verify encryption',
    lacking: () => wireguardSupport().then((found) => (found.kind === 'none' ? [found.lack] : [])),
  },
  {
    name: 'policy',
    command: 'verify policy',
    lacking: async () => (existsSync('/proc/sys/net/bridge') ? [] : ['the module br_netfilter']),
  },
  { name: 'gateway', command: 'verify gateway' },
  { name: 'etcd-api', command: 'verify etcd-api' },
  { name: 'application', command: 'verify application', lacking: toBoot('haproxy') },
  ...[
    { name: 'docker-changes', parts: 'docker-options,docker' },
    { name: 'podman-changes', parts: 'podman-options,podman,nomad' },
  ].map(({ name, parts }) => ({
    name,
    command: `verify changes --only ${parts}`,
    lacking: toBoot(),
  })),
  { name: 'clusters', command: 'verify clusters', lacking: toBoot(...programsForClusters) },
  ...[
    { name: 'release', parts: ['install', 'examples', 'upgrade'] },
    { name: 'arm64', parts: ['arm64'] },
  ].map(({ name, parts }) => ({
    name,
    command: `verify release --only ${parts.join()}`,
    lacking: toBoot(...programsForRelease(parts)),
  })),
  { name: 'fresh', command: 'verify fresh', lacking: toBoot('git') },
  { name: 'underlays', command: 'verify underlays', lacking: toBoot(...programsForUnderlays) },
  { name: 'firewalls', command: 'verify firewalls', lacking: toBoot() },
  {
    name: 'oldest-kernel',
    command: 'verify kernels --kernel 5.10',
    lacking: toBoot(...programsForKernels),
  },
  {
    name: 'newer-kernels',
    command: 'verify kernels --kernel 6.1,6.12',
    lacking: toBoot(...programsForKernels),
    isOptional: true,
  },
  ...variants.map((option): Trial => ({
    name: `application-${option.replace('distribution ', '')}`,
    command: `verify application --${option}`,
    lacking: toBoot(option === 'sites' ? 'tcpdump' : 'haproxy'),
    isOptional: true,
  })),
  ...Object.entries(sabotageLists).map(([part, lists]): Trial => ({
    name: `sabotage-${part}`,
    group: 'sabotage',
    command: `sabotage --only ${lists.join()}`,
    downloads: testDownloads,
    isOptional: true,
  })),
];

export interface TrialChoices {
  readonly only?: readonly string[] | undefined;
  readonly skip?: readonly string[] | undefined;
  /** Also runs the trials that have passed on this commit. */
  readonly again?: boolean | undefined;
}

/** Throws `invalid_request` for an unknown name. */
export function chosenTrials({ only, skip }: TrialChoices): Trial[] {
  const names = [...new Set(trials.flatMap(namesOf))];
  chosenNames('Trial', 'only', only, names);
  chosenNames('Trial', 'skip', skip, names);
  const isIn = (given: readonly string[], trial: Trial): boolean =>
    namesOf(trial).some((name) => given.includes(name));
  return trials.filter(
    (trial) =>
      (only === undefined ? !trial.isOptional : isIn(only, trial)) && !isIn(skip ?? [], trial),
  );
}

function namesOf({ name, group }: Trial): string[] {
  return group === undefined ? [name] : [group, name];
}
