// The processes of a local cluster and their environment variables.

import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { hostSigningOf, inboxPrefixOf, type UserName } from '@skein/authority';
import type { ProcessSpec } from './child-process';
import {
  bootIdOf,
  etcdAddressOf,
  etcdProcess,
  managerProcess,
  ownEtcd,
  placesOf,
  replicaProcess,
  type LocalHost,
  type LocalLayout,
} from './layout';
import { etcdCommand, storeEnv } from './etcd';
import { asSeenInside } from './tracing';
import { credentialsFile, hostSigningKeyFile, natsConfigurationFile } from './nats-configuration';

export interface ProcessListOptions {
  readonly layout: LocalLayout;
  readonly home: string;
  readonly dataDir: string;
  readonly natsServer: string;
  /** Required if the cluster has its own etcd. */
  readonly etcd?: string | undefined;
  /** Each service writes CPU profiles into its own folder in this one. */
  readonly profileDir?: string | undefined;
}

/** `--optimize-for-size` would save no memory here, and a write would take a manager twice the CPU time. */
const nodeFlags = ['--no-warnings', '--v8-pool-size=1'];
/**
 * Maximum size of V8's young generation in MiB. If it is small, many of a request's objects are copied twice. If it
 * is large, a process keeps that memory after its first busy period.
 */
const youngMib: Readonly<Record<string, number>> = {
  'host-agent': 4,
  consensus: 8,
  gateway: 16,
  ipam: 16,
  registry: 16,
};

/** As in the units of an installed host, glibc gives freed memory back to the kernel. */
const mallocEnv = { MALLOC_ARENA_MAX: '1', MALLOC_MMAP_THRESHOLD_: '131072' };

/** All services share one heap. */
const singleFlags = ['--max-semi-space-size=4'];

/** The folder of a host's key and credential. */
export const identityDir = (dataDir: string, hostId: string): string =>
  join(dataDir, 'hosts', hostId);

export const netnsOfHost = (hostId: string): string => `host-${hostId}`;
/** Name prefix of the namespaces that a host's agent creates. */
export const agentNetnsPrefix = (hostId: string): string => `sk-${hostId}-`;

function natsEnv({ layout, dataDir }: ProcessListOptions, user: UserName) {
  return {
    SKEIN_NATS_URL: layout.natsUrl,
    SKEIN_NATS_CREDS: credentialsFile(dataDir, user),
    SKEIN_NATS_INBOX: inboxPrefixOf(user),
    ...(layout.logLevel === undefined ? {} : { SKEIN_LOG_LEVEL: layout.logLevel }),
  };
}

/** Each service uses its own name, even if the settings contain one. */
function tracingEnv({ tracing }: LocalLayout, app: string): Record<string, string> {
  if (tracing === undefined) return {};
  const { OTEL_SERVICE_NAME: name, ...others } = asSeenInside(tracing);
  return name === undefined ? others : { ...others, OTEL_SERVICE_NAME: `${name}-${app}` };
}

const digestOf = (text: string): string => createHash('sha256').update(text).digest('hex');

/** The hosts' join tokens for this start: the hashes for the registry and the texts for the hosts. */
function joinTokens({ bootId, hosts, joinSecrets }: LocalLayout) {
  return hosts.map(({ id: host }) => {
    const id = `${bootId}${digestOf(host).slice(0, 8)}`;
    const secret = joinSecrets[host] ?? '';
    return {
      host,
      configured: { id, digest: digestOf(secret), host, declares: true },
      text: `skein-join-${id}-${secret}`,
    };
  });
}

/** The key with which the registry signs hosts, and the join tokens that it accepts from the start. */
function joiningEnv({ layout, dataDir }: ProcessListOptions): Record<string, string> {
  const { authority, credentialTtlMs } = layout;
  return {
    SKEIN_HOST_SIGNING_KEY: hostSigningKeyFile(dataDir),
    SKEIN_NATS_ACCOUNT: hostSigningOf(authority, 0).account,
    SKEIN_JOIN_TOKENS: JSON.stringify(joinTokens(layout).map(({ configured }) => configured)),
    ...(credentialTtlMs === undefined ? {} : { SKEIN_CREDENTIAL_TTL_MS: String(credentialTtlMs) }),
  };
}

/** Whoever reaches the port of a local cluster is on this machine, and asked for the API. */
function etcdEnv(layout: LocalLayout, id: string): Record<string, string> {
  if (layout.etcdPort === undefined) return {};
  const { host, port } = etcdAddressOf(layout, id);
  return {
    SKEIN_ETCD_ADDRESS: host,
    SKEIN_ETCD_PORT: String(port),
    SKEIN_ETCD_URL: `http://127.0.0.1:${layout.etcdPort}`,
    SKEIN_ETCD_AUTH: 'off',
  };
}

/** A manager that joins starts without voters and learns them from the others. */
function managerEnv({ layout, dataDir }: ProcessListOptions, id: string): Record<string, string> {
  const { joined = [] } = layout;
  const founders = layout.managers.filter((each) => !joined.includes(each));
  return {
    SKEIN_CLUSTER_ID: layout.clusterId,
    SKEIN_REPLICA_ID: id,
    SKEIN_DATA_DIR: join(dataDir, id),
    SKEIN_VOTERS: (joined.includes(id) ? [id] : founders).join(','),
    ...(joined.includes(id) ? { SKEIN_JOIN: '1' } : {}),
    ...etcdEnv(layout, id),
  };
}

/** The folder in which a registry replica stores its history. */
export const registryDir = (dataDir: string, index: number): string =>
  join(dataDir, replicaProcess('registry', index));

/** All processes: each in its own namespace, or all services in one process, depending on the layout. */
export function processList(options: ProcessListOptions): readonly ProcessSpec[] {
  if (options.layout.single === true) return singleSpecs(options, specs(options));
  const places = new Map(placesOf(options.layout).map((place) => [place.process, place.netns]));
  return specs(options).map((spec) => {
    const netns = spec.netns ?? places.get(spec.name);
    return netns === undefined ? spec : { ...spec, netns };
  });
}

/** The process with all services, if the layout is `single`. Managers added later are separate processes. */
export const singleProcess = 'single';

/** It runs in the host's namespace, which also reaches NATS. The gateway's socket was bound outside. */
function singleSpecs(
  { home, layout }: ProcessListOptions,
  each: readonly ProcessSpec[],
): readonly ProcessSpec[] {
  const [manager = ''] = layout.managers;
  const [host] = layout.hosts;
  const members = {
    consensus: managerProcess(manager),
    ipam: 'ipam',
    registry: 'registry',
    gateway: 'gateway',
    'host-agent': `agent-${host?.id}`,
  };
  const names = Object.values(members);
  const environments = Object.entries(members).map(([app, name]) => [
    app,
    each.find((spec) => spec.name === name)?.env,
  ]);
  const others = each.filter(({ name }) => !names.includes(name));
  const single: ProcessSpec = {
    name: singleProcess,
    command: [process.execPath, ...nodeFlags, ...singleFlags, join(home, 'dist', 'single.js')],
    env: {
      ...mallocEnv,
      SKEIN_PARTS: JSON.stringify(Object.fromEntries(environments)),
      SKEIN_EXIT_WITH_PARENT: '1',
      // Settings that OpenTelemetry's own packages read.
      ...(layout.tracing === undefined ? {} : asSeenInside(layout.tracing)),
    },
    netns: netnsOfHost(host?.id ?? ''),
    saysReady: true,
    inheritsHttpSocket: true,
  };
  // NATS must start first.
  return [...others.slice(0, 1), single, ...others.slice(1)];
}

function specs(options: ProcessListOptions): readonly ProcessSpec[] {
  const { layout, home, dataDir, profileDir } = options;
  const bundle = (app: string, name: string) => [
    process.execPath,
    ...nodeFlags,
    `--max-semi-space-size=${youngMib[app] ?? 2}`,
    ...(profileDir === undefined ? [] : ['--cpu-prof', `--cpu-prof-dir=${join(profileDir, name)}`]),
    join(home, 'dist', `${app}.js`),
  ];
  const as = (user: UserName) => ({ ...natsEnv(options, user), SKEIN_EXIT_WITH_PARENT: '1' });
  const service = (
    name: string,
    app: string,
    env: Record<string, string>,
    user = app as UserName,
  ): ProcessSpec => ({
    name,
    command: bundle(app, name),
    env: { ...mallocEnv, ...as(user), ...tracingEnv(layout, app), ...env },
    saysReady: true,
  });
  const store = storeEnv(layout);
  const replicas = Array.from({ length: layout.replicas ?? 1 }, (_, index) => index);
  const token = {
    name: 'local-admin',
    role: 'admin',
    token: digestOf(layout.adminToken),
  };
  return [
    {
      name: 'nats',
      command: [options.natsServer, '-c', natsConfigurationFile(dataDir)],
      // One CPU is enough. With more, Go's runtime wakes threads that have nothing to do.
      env: { GOMAXPROCS: '1' },
      saysReady: false,
    },
    ...layout.managers.map((id) =>
      layout.store === ownEtcd
        ? etcdSpec(options, id)
        : service(managerProcess(id), 'consensus', managerEnv(options, id)),
    ),
    ...replicas.map((index) =>
      service(replicaProcess('ipam', index), 'ipam', {
        SKEIN_REPLICA_ID: `ipam-${index + 1}`,
        ...store,
      }),
    ),
    ...replicas.map((index) =>
      service(replicaProcess('registry', index), 'registry', {
        SKEIN_REPLICA_ID: `registry-${index + 1}`,
        SKEIN_DATA_DIR: registryDir(dataDir, index),
        ...joiningEnv(options),
        ...store,
      }),
    ),
    {
      ...service('gateway', 'gateway', {
        SKEIN_REPLICA_ID: 'gateway-1',
        SKEIN_METRICS_TARGETS: [
          ...layout.managers.map((id) => `consensus/${id}`),
          ...replicas.map((index) => `ipam/ipam-${index + 1},registry/registry-${index + 1}`),
          'gateway/gateway-1',
        ].join(','),
        SKEIN_HTTP_FD: '4',
        SKEIN_TOKENS: JSON.stringify([token]),
        ...store,
      }),
      inheritsHttpSocket: true,
    },
    ...layout.hosts.map((host) => ({
      ...service(`agent-${host.id}`, 'host-agent', agentEnv(options, host), 'join'),
      netns: netnsOfHost(host.id),
    })),
    ...(layout.engines?.specs ?? []),
  ];
}

function etcdSpec({ layout, dataDir, etcd }: ProcessListOptions, id: string): ProcessSpec {
  if (etcd === undefined) throw new Error('etcd is needed to start its members');
  return {
    name: etcdProcess(id),
    command: etcdCommand(layout, { id, dataDir, program: etcd }),
    env: { GOMAXPROCS: '1' },
    // The services wait for it.
    saysReady: false,
  };
}

/** Name of the control group with all containers of a cluster, at the root of each hierarchy. */
export const cgroupParentOf = ({ clusterId }: Pick<LocalLayout, 'clusterId'>): string =>
  `/skein-${clusterId}`;

function agentEnv({ layout, dataDir }: ProcessListOptions, host: LocalHost) {
  return {
    SKEIN_IDENTITY_DIR: identityDir(dataDir, host.id),
    SKEIN_JOIN_TOKEN: joinTokens(layout).find((token) => token.host === host.id)?.text ?? '',
    SKEIN_HOST_ID: host.id,
    SKEIN_HOST_NAME: host.id,
    SKEIN_VTEP: host.address,
    ...(layout.mayHaveNat === true && { SKEIN_PUBLIC_ADDRESS: 'auto' }),
    SKEIN_NETNS_PREFIX: agentNetnsPrefix(host.id),
    SKEIN_GOSSIP_PRESET: layout.gossipPreset ?? 'local',
    ...(layout.gossipKey === undefined ? {} : { SKEIN_GOSSIP_KEYS: layout.gossipKey }),
    SKEIN_BOOT_ID: bootIdOf(layout, host.id),
    SKEIN_CNI_DIR: join(identityDir(dataDir, host.id), 'cni'),
    SKEIN_DISCOVERY_DIR: join(identityDir(dataDir, host.id), 'discovery'),
    ...layout.engines?.agentEnv[host.id],
  };
}
