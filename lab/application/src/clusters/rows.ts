// The clustered systems, and the variants in which each of them runs.

import {
  failoverAfterPowerCut,
  failoverAndBack,
  firstStart,
  lostHost,
  powerCut,
  recreatedMember,
  secondCopy,
  stopLeader,
  type ClusterEvent,
  type FailOver,
} from './events';
import { demandOneAddress } from './mapped-ports';
import { demandDenied, denyAfterAudit, switchOver } from './patroni';
import type { Project, ProjectFiles } from './project';

interface Variant {
  readonly name: string;
  /** Whether the Compose file keeps its lines `hostname:`. */
  readonly hasHostnames: boolean;
  /** Whether each container of a member publishes a port with `ports:`. */
  readonly hasPorts?: true;
  /** Default: Compose creates the network. */
  readonly createNetwork?: (project: Project) => Promise<unknown>;
  /** Throws if the started project lacks what the variant is about. */
  readonly checkNetwork?: (project: Project) => Promise<unknown>;
}

interface ClusteredSystem extends ProjectFiles {
  /** The folder of its Compose file, in the clone. */
  readonly folder: string;
  /** A shell script that runs once in a copy of that folder, before the hosts get it. */
  readonly setup?: string;
  readonly failOver: FailOver;
  readonly events: readonly ClusterEvent[];
  readonly variants: readonly Variant[];
}

export interface Row {
  readonly name: string;
  readonly system: ClusteredSystem;
  readonly variant: Variant;
}

const ports: Variant = {
  name: 'ports',
  hasHostnames: true,
  hasPorts: true,
  checkNetwork: demandOneAddress,
};
const variants: readonly Variant[] = [
  { name: 'hostname', hasHostnames: true },
  { name: 'no-hostname', hasHostnames: false },
  ports,
];
const encrypted: Variant = {
  name: 'encrypted',
  hasHostnames: true,
  createNetwork: (project) => project.skein(`network create ${project.network} --encrypted`),
  checkNetwork: (project) =>
    project.skein(`network show ${project.network} --json | grep encryptedSince`),
};
const deny: Variant = {
  name: 'deny',
  hasHostnames: true,
  createNetwork: denyAfterAudit,
  checkNetwork: demandDenied,
};

const eventsWithoutBoot = [firstStart, recreatedMember, failoverAndBack];
const events = [...eventsWithoutBoot, lostHost, secondCopy, powerCut];
const usual = { failOver: stopLeader, events, variants };
const redis = {
  ...usual,
  folder: 'lab/application/clusters/redis',
  services: ['redis', 'sentinel'],
  ports: [6_379, 26_379],
  client: 'redis_client',
} as const;

const systems: readonly ClusteredSystem[] = [
  {
    name: 'patroni',
    folder: 'examples/postgres',
    setup: 'rm -rf secrets; ./make-secrets.sh',
    services: ['patroni', 'etcd'],
    ports: [5_432, 2_379],
    // etcd looks for a peer's source address among those of the names in its certificate.
    needsOneAddress: ['etcd'],
    client: 'patroni_client',
    clientOptions: '--env-file secrets/passwords.env',
    failOver: switchOver,
    events: [...events, failoverAfterPowerCut],
    variants: [...variants, encrypted, deny],
  },
  { ...redis, name: 'redis', setup: 'echo ANNOUNCE_NAMES=yes >.env' },
  // By default, Sentinel remembers addresses. That does not survive a boot on a bridge either,
  // since the containers of a host can swap their addresses.
  {
    ...redis,
    name: 'redis-by-address',
    setup: 'echo ANNOUNCE_NAMES=no >.env',
    events: eventsWithoutBoot,
  },
  {
    ...usual,
    name: 'rabbitmq',
    folder: 'lab/application/clusters/rabbitmq',
    services: ['rabbit'],
    ports: [5_672],
    client: 'rabbitmq_client',
  },
  {
    ...usual,
    name: 'galera',
    folder: 'lab/application/clusters/galera',
    services: ['galera'],
    ports: [3_306],
    // While their names have service addresses, the nodes form no cluster after a power cut.
    needsOneAddress: ['galera'],
    client: 'galera_client',
  },
  {
    ...usual,
    name: 'alertmanager',
    folder: 'lab/application/clusters/alertmanager',
    services: ['alertmanager'],
    ports: [9_093],
    client: 'alertmanager_client',
    variants: [ports],
  },
];

export const rows: readonly Row[] = systems.flatMap((system) =>
  system.variants.map((variant) => ({ name: `${system.name}/${variant.name}`, system, variant })),
);

/** The names that `--only` takes. */
export const clusterNames: readonly string[] = [...systems, ...rows].map(({ name }) => name);
