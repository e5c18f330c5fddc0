// The long trials. Each is a command of this clone. `skein verify all` runs those that fit into
// three hours. A release also needs the group `more`, with the other systems, seeds and variants.

import { existsSync } from 'node:fs';
import {
  clusterNames,
  freshNames,
  lackingForHosts,
  programsForClusters,
  programsForKernels,
  programsForRelease,
  programsForUnderlays,
  stepNamesOf,
} from '@skein/application';
import { lackingForEngines } from '@skein/docker-engines';
import { wireguardSupport } from '@skein/netlink';
import { chosenNames } from './known-names';

export interface Trial {
  readonly name: string;
  /** A name that selects this trial together with others. */
  readonly group?: string;
  /** It belongs to the group `more`, and runs only if `--only` names it or that group. */
  readonly isMore?: boolean;
  /** The arguments of `./skein`. */
  readonly command: string;
  readonly env?: Readonly<Record<string, string>>;
  /** Names for tools/setup/provide.mjs. The trial fails if one can't be fetched. */
  readonly downloads?: readonly string[];
  /** What this machine lacks to run it. */
  readonly lacking?: (signal: AbortSignal) => Promise<readonly string[]>;
  /** It runs only if `--only` names it, and no release needs it. */
  readonly isOptional?: true;
}

const seeds = {
  raft: 200,
  cluster: 50,
  swim: 20,
  system: 10,
  ipam: 5,
  etcd: 5,
  encryption: 5,
  outages: 10,
  homes: 100,
};
/** The files `*.trial.test.ts` take over an hour together. They run in parts, so that a continued run repeats little. */
const testFolders = {
  store: ['lab/simulation', 'test/consensus', 'test/etcd-api', 'test/ipam', 'test/store'],
  networks: ['test/kernel', 'test/protections', 'test/stack', 'test/system'],
  runtimes: ['test/docker'],
  interfaces: ['test/authority', 'test/dashboard', 'test/docs', 'test/gateway', 'test/shells'],
  benchmarks: ['test/bench'],
  installs: ['test/demo', 'test/deploy', 'test/upgrade'],
  hosts: ['test/hosts'],
};
const testDownloads = [
  'tools-bullseye',
  'nftables-trixie',
  'nftables-testing',
  'etcd-3.5',
  'clients',
  'kubernetes',
  'current-caddy',
  'current-compose',
  'pebble',
];
/** The lists in lab/sabotage also take over an hour together. */
const sabotageLists = {
  consensus: ['cluster', 'consensus', 'disk', 'keys', 'raft'],
  store: ['store', 'store-client'],
  addresses: ['ipam', 'leases', 'networks', 'projects', 'system'],
  hosts: ['discovery', 'docker', 'egress', 'flows', 'outages', 'policies', 'sites', 'swim', 'uses'],
  kernel: ['devices', 'enforcement', 'fast-path', 'overlay', 'ports', 'services', 'tunnel'],
  access: ['authority', 'gateway', 'install', 'managers', 'owners', 'protections', 'rootless'],
};
const variants = [
  'swarm',
  'adopt',
  'sites',
  'separate',
  'distribution debian-11',
  'distribution debian-12',
];

const moreTests = ['benchmarks', 'installs', 'hosts'];
const steps = stepNamesOf({ sites: false }).filter((name) => !name.includes('/'));
/** The steps before this one have a single manager. */
const promoteAt = steps.indexOf('promote');
const firstRow = 'patroni/deny';
const firstMachine = 'debian-13/user';
const otherThan = (first: string, names: readonly string[]): string =>
  names.filter((name) => name.includes('/') && name !== first).join();

/** A trial on booted hosts that need these programs. */
const booted = (name: string, verified: string, ...programs: string[]): Trial => ({
  name,
  command: `verify ${verified}`,
  lacking: (signal) => lackingForHosts(programs, signal),
});
const more = (trial: Trial): Trial => ({ ...trial, isMore: true });
const optional = (trial: Trial): Trial => ({ ...trial, isOptional: true });
const release = (name: string, ...parts: string[]): Trial =>
  booted(name, `release --only ${parts.join()}`, ...programsForRelease(parts));

export const trials: readonly Trial[] = [
  ...Object.entries(seeds).map(([name, count]) => ({
    name: `simulate-${name}`,
    command: `simulate ${name} --seeds ${count}`,
  })),
  ...Object.entries(testFolders).map(([part, folders]) => ({
    name: `tests-${part}`,
    group: 'tests',
    isMore: moreTests.includes(part),
    command: `test ${folders.map((folder) => `${folder}/.+.trial.test`).join(' ')}`,
    downloads: testDownloads,
  })),
  {
    name: 'docker-26',
    isMore: true,
    command: 'test test/docker/bridge test/docker/domains',
    env: { SKEIN_DOCKER_RELEASE: 'docker-26' },
    downloads: ['docker-26'],
    lacking: async () => lackingForEngines(process.env['PATH'])?.split('\n') ?? [],
  },
  {
    name: 'docker-28',
    command:
      'test test/docker/docker.test test/docker/projects test/docker/survival test/docker/bridge test/docker/domains',
    env: { SKEIN_DOCKER_RELEASE: 'docker-28' },
    downloads: ['docker-28', 'current-compose'],
    lacking: async () => lackingForEngines(process.env['PATH'])?.split('\n') ?? [],
  },
  {
    name: 'podman-6',
    isOptional: true,
    command: 'test test/hosts/rootless',
    env: { SKEIN_PODMAN_RELEASE: '6' },
  },
  { name: 'consensus', command: 'verify consensus --only faults' },
  { name: 'system', command: 'verify system --seconds 120' },
  booted('system-links', 'system --links'),
  { name: 'system-etcd', command: 'verify system --seconds 60 --store etcd', isMore: true },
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
  booted('application', `application --only ${steps.slice(promoteAt).join()}`, 'haproxy'),
  more(booted('application-one-manager', `application --only ${steps.slice(0, promoteAt).join()}`)),
  booted('docker-changes', 'changes --only docker-options,docker --seeds 1'),
  booted('podman-changes', 'changes --only podman-options,podman,nomad --seeds 1'),
  more(booted('more-changes', 'changes --only docker,podman --seed 2 --seeds 19')),
  booted('clusters', `clusters --only ${firstRow}`, ...programsForClusters),
  more(
    booted(
      'more-clusters',
      `clusters --only ${otherThan(firstRow, clusterNames)}`,
      ...programsForClusters,
    ),
  ),
  release('release', 'install', 'examples', 'upgrade'),
  // It needs nodejs.org or a mirror.
  optional(release('arm64', 'arm64')),
  booted('fresh', `fresh --only ${firstMachine}`, 'git'),
  more(booted('more-fresh', `fresh --only ${otherThan(firstMachine, freshNames)}`, 'git')),
  more(booted('underlays', 'underlays', ...programsForUnderlays)),
  more(booted('firewalls', 'firewalls', 'wg-quick')),
  more(booted('advice', 'advice', 'openssl')),
  more(booted('oldest-kernel', 'kernels --kernel 5.10', ...programsForKernels)),
  optional(booted('newer-kernels', 'kernels --kernel 6.1,6.12', ...programsForKernels)),
  ...variants.map((option) => {
    const name = `application-${option.replace('distribution ', '')}`;
    const program = option === 'sites' ? 'tcpdump' : 'haproxy';
    return optional(booted(name, `application --${option}`, program));
  }),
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
  /** Also runs the trials that have passed with the same programs. */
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
      (only === undefined ? !trial.isOptional && !trial.isMore : isIn(only, trial)) &&
      !isIn(skip ?? [], trial),
  );
}

function namesOf({ name, group, isMore }: Trial): string[] {
  return [group ?? [], isMore ? 'more' : [], name].flat();
}
