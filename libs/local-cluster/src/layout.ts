// Names, addresses and keys of a local cluster, and what runs where. Each cluster has its own network namespace, so
// several can use the same addresses.

import { randomBytes } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { createAuthorityKeys, type AuthorityKeys } from '@skein/authority';
import { readOwnFile } from '@skein/machine';
import type { ProcessSpec } from './child-process';

export interface LocalHost {
  readonly id: string;
  /** Address on the underlay, also used as VTEP. */
  readonly address: string;
}

/** What is chosen when a cluster is created, and stays for later starts. */
interface LayoutChoices {
  /** Number of ipam and registry replicas. Absent: one. */
  readonly replicas?: number | undefined;
  /** Each manager and service has its own namespace and underlay address, so that it can be partitioned. */
  readonly apart?: boolean | undefined;
  /** Everything but NATS runs in one process, with one manager and one host. */
  readonly single?: boolean | undefined;
  /** Lifetime of a host's credential in milliseconds, for tests that need a short one. Absent: the registry's default. */
  readonly credentialTtlMs?: number | undefined;
  /** Timing of the gossip between hosts. Absent: `local`. */
  readonly gossipPreset?: 'lan' | 'wan' | 'local' | undefined;
  /** Agents ask NATS for their public address. */
  readonly mayHaveNat?: boolean | undefined;
  /** Log level of all services. Absent: `info`. */
  readonly logLevel?: 'debug' | undefined;
}

/** The container engines that tests run on the hosts. */
export interface Engines {
  readonly specs: readonly ProcessSpec[];
  /** Further settings of the agents, by the id of their host. */
  readonly agentEnv: Readonly<Record<string, ProcessSpec['env']>>;
  /** The command of a process outside of the cluster, which cleans up after it. */
  readonly janitor: readonly [string, ...string[]];
}

/** Folder in a cluster's data folder. Files of containers in it have other owners and modes. */
export const enginesFolder = 'engines';

export interface LocalLayout extends LayoutChoices {
  readonly engines?: Engines | undefined;
  readonly clusterId: string;
  /** Changes with every start: the hosts' namespaces are recreated, which is a reboot for their agents. */
  readonly bootId: string;
  readonly managers: readonly string[];
  /** Managers that joined the existing cluster. They start without data or a list of voters. */
  readonly joined?: readonly string[];
  readonly hosts: readonly LocalHost[];
  /** Number of reboots of each host while the cluster ran. */
  readonly reboots?: Readonly<Record<string, number>> | undefined;
  /** The address at which hosts reach NATS: that of the underlay bridge. */
  readonly natsUrl: string;
  /**
   * `etcd`: the managers are members of etcd. Otherwise the address of an etcd outside, and there are no managers.
   * Absent: Skein's own managers.
   */
  readonly store?: string | undefined;
  /** The cluster was moved to this store, whatever it is started with. */
  readonly isStoreFixed?: boolean | undefined;
  /** Other `SKEIN_STORE_…` settings of the services. */
  readonly storeSettings?: Readonly<Record<string, string>> | undefined;
  readonly authority: AuthorityKeys;
  /** A new join token secret for each host at every start. A host uses it if it has not joined yet or was removed. */
  readonly joinSecrets: Readonly<Record<string, string>>;
  readonly adminToken: string;
  /** Base64 key for the gossip between hosts. Absent in layouts of early releases. */
  readonly gossipKey?: string | undefined;
  /**
   * `OTEL_…` settings for all services until the next start, with addresses as seen from outside the cluster. Absent:
   * no traces.
   */
  readonly tracing?: Readonly<Record<string, string>> | undefined;
  /** Port of the etcd API outside the cluster, until the next start. Absent: the API is off. */
  readonly etcdPort?: number | undefined;
  /** Ports of the managers' etcd API inside the cluster. Absent: 2379, 2380, … in the order of `managers`. */
  readonly etcdPorts?: Readonly<Record<string, number>> | undefined;
}

/** Value of `store` for members of etcd in the local cluster. */
export const ownEtcd = 'etcd';

/** TEST-NET-1: reserved for documentation and tests, never routed. */
const underlay = '192.0.2';
export const underlayAddress = `${underlay}.254`;
export const underlayPrefixLength = 24;
export const natsPort = 4222;
export const maxHosts = 32;
export const maxManagers = 9;

const createGossipKey = (): string => randomBytes(32).toString('base64');
const secret = (): string => randomBytes(24).toString('base64url');

export interface LayoutSize extends LayoutChoices {
  readonly managers: number;
  readonly hosts: number;
}

function bootOf(hosts: readonly LocalHost[]): Pick<LocalLayout, 'bootId' | 'joinSecrets'> {
  const joinSecrets = Object.fromEntries(hosts.map(({ id }) => [id, secret()]));
  return { bootId: randomBytes(8).toString('hex'), joinSecrets };
}

export function createLayout(size: LayoutSize): LocalLayout {
  const { replicas, apart, single, credentialTtlMs, gossipPreset, mayHaveNat, logLevel } = size;
  const hosts = Array.from({ length: size.hosts }, (_, index) => ({
    id: `h${index + 1}`,
    address: `${underlay}.${index + 1}`,
  }));
  return {
    clusterId: `local-${randomBytes(4).toString('hex')}`,
    ...bootOf(hosts),
    managers: Array.from({ length: size.managers }, (_, index) => `m${index + 1}`),
    hosts,
    natsUrl: `nats://${underlayAddress}:${natsPort}`,
    authority: createAuthorityKeys(),
    adminToken: secret(),
    gossipKey: createGossipKey(),
    replicas,
    apart,
    single,
    credentialTtlMs,
    gossipPreset,
    mayHaveNat,
    logLevel,
  };
}

const firstEtcdPort = 2_379;

/** Running managers keep their ports when others come and go. */
function etcdPortsOf(layout: Pick<LocalLayout, 'managers' | 'etcdPorts'>): Record<string, number> {
  const { managers, etcdPorts } = layout;
  const ports = managers.map((id, at) => [id, etcdPorts?.[id] ?? firstEtcdPort + at] as const);
  return Object.fromEntries(ports);
}

export function withManager(layout: LocalLayout, id: string): LocalLayout {
  if (layout.managers.includes(id)) return layout;
  const joined = [...(layout.joined ?? []), id];
  const etcdPorts = etcdPortsOf(layout);
  const used = new Set(Object.values(etcdPorts));
  let port = firstEtcdPort;
  while (used.has(port)) port += 1;
  etcdPorts[id] = port;
  return { ...layout, managers: [...layout.managers, id], joined, etcdPorts };
}

export function withoutManager(layout: LocalLayout, id: string): LocalLayout {
  const without = (ids: readonly string[]) => ids.filter((each) => each !== id);
  const { [id]: _, ...etcdPorts } = etcdPortsOf(layout);
  const managers = without(layout.managers);
  return { ...layout, managers, joined: without(layout.joined ?? []), etcdPorts };
}

/** The layout after a reboot of this host. */
export function withReboot(layout: LocalLayout, host: string): LocalLayout {
  const times = (layout.reboots?.[host] ?? 0) + 1;
  return { ...layout, reboots: { ...layout.reboots, [host]: times } };
}

export const bootIdOf = ({ bootId, reboots }: LocalLayout, host: string): string =>
  `${bootId}-${host}${reboots?.[host] === undefined ? '' : `-${reboots[host]}`}`;

/** A namespace on the underlay that contains a single process of the control plane. */
export interface LocalPlace {
  readonly process: string;
  readonly netns: string;
  /** The port of the underlay bridge that connects it. */
  readonly port: string;
  readonly address: string;
}

/** Where a manager answers the etcd API inside the cluster. */
export function etcdAddressOf(
  layout: Pick<LocalLayout, 'apart' | 'managers' | 'replicas' | 'single' | 'hosts' | 'etcdPorts'>,
  id: string,
): { readonly host: string; readonly port: number } {
  const place = placesOf(layout).find(({ process }) => process === managerProcess(id));
  const port = etcdPortsOf(layout)[id] ?? firstEtcdPort;
  if (layout.single === true) return { host: layout.hosts[0]?.address ?? '', port };
  return { host: place?.address ?? '127.0.0.1', port };
}

export const managerProcess = (id: string): string => `consensus-${id}`;
export const etcdProcess = (id: string): string => `etcd-${id}`;
/** The process of a manager, or of the member of etcd that takes its place. */
export const memberProcess = ({ store }: Pick<LocalLayout, 'store'>, id: string): string =>
  store === ownEtcd ? etcdProcess(id) : managerProcess(id);
/** `ipam`, `ipam-2`: the first replica has no number. */
export const replicaProcess = (app: string, index: number): string =>
  index === 0 ? app : `${app}-${index + 1}`;

/** The namespaces of control plane processes, managers first. Empty unless the layout is `apart`. */
export function placesOf(
  layout: Pick<LocalLayout, 'apart' | 'managers' | 'replicas' | 'store'>,
): readonly LocalPlace[] {
  const { apart, managers, replicas = 1, store } = layout;
  if (apart !== true) return [];
  const each = Array.from({ length: replicas }, (_, index) => index);
  const processes = [
    ...managers.map((id) => memberProcess({ store }, id)),
    ...['ipam', 'registry'].flatMap((app) => each.map((index) => replicaProcess(app, index))),
    'gateway',
  ];
  return processes.map((process, index) => ({
    process,
    netns: `at-${process}`,
    port: `p-${index + 1}`,
    address: `${underlay}.${maxHosts + 1 + index}`,
  }));
}

/** The layout for the next start of the same cluster: same keys and hosts, new boot ids. */
export function rebootLayout(layout: EarlierLayout): LocalLayout {
  const { authority = createAuthorityKeys(), gossipKey = createGossipKey() } = layout;
  return { ...layout, authority, gossipKey, ...bootOf(layout.hosts) };
}

/** A layout as stored on disk. Early releases stored no keys. */
export type EarlierLayout = Omit<LocalLayout, 'authority' | 'joinSecrets'> &
  Partial<Pick<LocalLayout, 'authority'>>;

/** Null if no cluster was ever started there. */
export function readLayout(dataDir: string): LocalLayout | null {
  const path = join(dataDir, 'layout.json');
  return existsSync(path) ? (JSON.parse(readOwnFile(path)) as LocalLayout) : null;
}
