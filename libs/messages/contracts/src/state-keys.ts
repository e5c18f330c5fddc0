// The keys and leases that Skein uses in the store. Keys are built and parsed only here; state.ts has the schemas of their values.

import type { StateChange } from '@skein/share';

export const stateRoot = '/skein/';

export const keys = {
  network: (networkId: string) => `${stateRoot}network/${networkId}`,
  networks: `${stateRoot}network/`,
  networkName: (name: string) => `${stateRoot}network-name/${name}`,
  vni: (vni: number) => `${stateRoot}vni/${vni}`,
  vnis: `${stateRoot}vni/`,
  /**
   * One record for all subnets in use. Creating a network compares its modRevision, so two networks can't get the same
   * subnet.
   */
  subnetTable: `${stateRoot}subnet-table`,
  /** The options that new networks get. */
  networkDefaults: `${stateRoot}network-defaults`,
  host: (hostId: string) => `${stateRoot}host/${hostId}`,
  hosts: `${stateRoot}host/`,
  endpoint: (networkId: string, endpointId: string) =>
    `${stateRoot}endpoint/${networkId}/${endpointId}`,
  endpoints: (networkId: string) => `${stateRoot}endpoint/${networkId}/`,
  allEndpoints: `${stateRoot}endpoint/`,
  /** Names and aliases of a network share one namespace. */
  endpointName: (networkId: string, name: string) =>
    `${stateRoot}endpoint-name/${networkId}/${name}`,
  endpointNames: (networkId: string) => `${stateRoot}endpoint-name/${networkId}/`,
  /** A service that is declared or has addresses. Its backends are the endpoints that name it. */
  service: (networkId: string, name: string) => `${stateRoot}service/${networkId}/${name}`,
  services: (networkId: string) => `${stateRoot}service/${networkId}/`,
  allServices: `${stateRoot}service/`,
  /** The published ports of a service. */
  ports: (networkId: string, name: string) => `${stateRoot}ports/${networkId}/${name}`,
  allPorts: `${stateRoot}ports/`,
  /** The endpoints whose labels have asked for a port that was taken. */
  refusedPorts: `${stateRoot}refused-ports`,
  /** All rules of a network. */
  policy: (networkId: string) => `${stateRoot}policy/${networkId}`,
  policies: `${stateRoot}policy/`,
  /** A DNS record. */
  record: (networkId: string, name: string) => `${stateRoot}record/${networkId}/${name}`,
  records: (networkId: string) => `${stateRoot}record/${networkId}/`,
  allRecords: `${stateRoot}record/`,
  /**
   * The records of each stored kind that are deleted with a network. Ports are not among them: the
   * registry deletes those when it sees that their network is gone.
   */
  contentOf: (networkId: string): { key: string; prefix?: true }[] =>
    Object.values(storedKinds).flatMap(({ prefix, path }) => {
      if (path === 'id' || prefix === keys.allPorts) return [];
      const key = prefix + networkId;
      return path === 'network' ? { key } : { key: `${key}/`, prefix: true };
    }),
  /** Ids without an endpoint that may still hold addresses. */
  detachment: (networkId: string, endpointId: string) =>
    `${stateRoot}detachment/${networkId}/${endpointId}`,
  detachments: (networkId: string) => `${stateRoot}detachment/${networkId}/`,
  allDetachments: `${stateRoot}detachment/`,
  /** `sortable` is the fixed-width hexadecimal form of libs/platform/ip, so a range of keys is a range of addresses. */
  address: (networkId: string, sortable: string) => `${stateRoot}address/${networkId}/${sortable}`,
  addresses: (networkId: string) => `${stateRoot}address/${networkId}/`,
  allAddresses: `${stateRoot}address/`,
  mac: (networkId: string, mac: string) => `${stateRoot}mac/${networkId}/${mac}`,
  macs: (networkId: string) => `${stateRoot}mac/${networkId}/`,
  actor: (kind: string, id: string) => `${stateRoot}actor/${kind}/${id}`,
  actors: `${stateRoot}actor/`,
  idempotency: (key: string) => `${stateRoot}idempotency/${key}`,
  joinToken: (id: string) => `${stateRoot}join-token/${id}`,
  joinTokens: `${stateRoot}join-token/`,
  /** Access tokens of people and programs. Join tokens of hosts are separate. */
  accessToken: (id: string) => `${stateRoot}token/${id}`,
  accessTokens: `${stateRoot}token/`,
  accessUse: (id: string) => `${stateRoot}token-use/${id}`,
  accessUses: `${stateRoot}token-use/`,
  /** What `skein nats credentials` has signed. */
  natsCredential: (id: string) => `${stateRoot}nats-credential/${id}`,
  natsCredentials: `${stateRoot}nats-credential/`,
  /** Exists from a restore or a recovery until the store has the endpoints of all hosts. Its value is not read. */
  restored: `${stateRoot}restored`,
  /** Exists for as long as `restored`, for endpoints that have changed since the backup. */
  vouched: (endpointId: string) => `${stateRoot}vouched/${endpointId}`,
  allVouched: `${stateRoot}vouched/`,
  /** Exists from a restore or a recovery that may have opened something until an operator confirms it. */
  reopened: `${stateRoot}reopened`,
  managers: `${stateRoot}managers`,
  /** The authors of the last transaction that had any. */
  authors: `${stateRoot}authors`,
  /** The last request whose change has no event of its own. */
  lastRequest: `${stateRoot}last-request`,
  /** The last connection of `skein forward`. */
  lastForward: `${stateRoot}last-forward`,
  /** The last connection of `skein explain --connect`. */
  lastAttempt: `${stateRoot}last-attempt`,
  /** The last report of containers that a host ran without a manager. */
  lastRuns: `${stateRoot}last-runs`,
  /** The last container that an agent has started by itself. */
  lastStart: `${stateRoot}last-start`,
  /** A problem whose start has been published. `key` is its code and its subject. */
  problem: (key: string) => `${stateRoot}problem/${key}`,
  problems: `${stateRoot}problem/`,
  /** The problems that operators have muted. */
  mutes: `${stateRoot}mutes`,
  /** A receiver of alerts, with its encrypted URL and the messages that wait for it. */
  alert: (name: string) => `${stateRoot}alert/${name}`,
  alerts: `${stateRoot}alert/`,
  backupSchedule: `${stateRoot}backup-schedule`,
  /** The public half, to which managers encrypt the cluster's keys in backups. */
  recoveryKey: `${stateRoot}recovery-key`,
  /** The ids of the networks of Compose that a host's engine has. */
  usedNetworks: (hostId: string, engine?: 'podman') =>
    `${stateRoot}used-networks/${hostId}${engine === undefined ? '' : `/${engine}`}`,
  allUsedNetworks: `${stateRoot}used-networks/`,
  /** The options that a host's Compose files have given to networks. */
  declaredOptions: (hostId: string) => `${stateRoot}declared-options/${hostId}`,
  allDeclaredOptions: `${stateRoot}declared-options/`,
  /** When each host last had a container in a network with spares. */
  lastUses: (networkId: string) => `${stateRoot}last-uses/${networkId}`,
  allLastUses: `${stateRoot}last-uses/`,
  hostIdentity: (hostId: string) => `${stateRoot}host-identity/${hostId}`,
  hostIdentities: `${stateRoot}host-identity/`,
  removedHost: (hostId: string) => `${stateRoot}removed-host/${hostId}`,
  removedHosts: `${stateRoot}removed-host/`,
} as const;

export type StoredKind = StateChange['kind'];

interface StoredKeys {
  readonly prefix: string;
  /** What follows the prefix. A record's id is the `id`, or else all of it. */
  readonly path: 'id' | 'network' | 'network/id' | 'network/name';
}

/** The keys of the records from which shares are derived, in the order in which they are read. */
export const storedKinds: Readonly<Record<StoredKind, StoredKeys>> = {
  network: { prefix: keys.networks, path: 'id' },
  host: { prefix: keys.hosts, path: 'id' },
  endpoint: { prefix: keys.allEndpoints, path: 'network/id' },
  service: { prefix: keys.allServices, path: 'network/name' },
  ports: { prefix: keys.allPorts, path: 'network/name' },
  policy: { prefix: keys.policies, path: 'network' },
  record: { prefix: keys.allRecords, path: 'network/name' },
  kept: { prefix: keys.allDetachments, path: 'network/id' },
};
export const storedKindNames = Object.keys(storedKinds) as readonly StoredKind[];

/** Returns the kind and the id of the record at a key. Undefined if it is of no stored kind. */
export function parseStoredKey(key: string): { kind: StoredKind; id: string } | undefined {
  const kind = storedKindNames.find((name) => key.startsWith(storedKinds[name].prefix));
  if (kind === undefined) return undefined;
  const { prefix, path } = storedKinds[kind];
  const rest = key.slice(prefix.length);
  if (rest.includes('/') !== path.includes('/')) return undefined;
  return { kind, id: path === 'network/id' ? rest.slice(rest.indexOf('/') + 1) : rest };
}

/**
 * The first write to a store that has gone back to an earlier state. It ends all activations, whose replicas know a later state, and
 * makes the next registry ask the hosts for their endpoints.
 */
export const restoredMark = {
  type: 'txn',
  compare: [{ key: keys.hosts, prefix: true, target: 'version', operator: '=', value: 0 }],
  // Without hosts, no container can run.
  success: [],
  failure: [
    { type: 'delete', key: keys.actors, prefix: true },
    { type: 'put', key: keys.restored, value: '' },
  ],
} as const;

/** Names of the leases that Skein itself uses. */
export const ownLeases = {
  /** Created by a service for itself. `client` is the UUID of its store client. */
  client: (client: string, sequence: number) => `skein-${client}-${sequence}`,
  joinToken: (id: string) => `join-token-${id}`,
  /** For all idempotency keys of one hour, counted from the epoch. */
  idempotency: (hour: number) => `idempotency-${hour}`,
} as const;

/** Whether only Skein itself uses leases of this name. */
export function isOwnLeaseName(lease: string): boolean {
  return /^(skein-[0-9a-f-]{36}-\d+|join-token-[a-z0-9]+|idempotency-\d+)$/.test(lease);
}

/** What a key contains. `other`: locks, and keys of later releases. */
export type StateKey =
  | { readonly kind: 'network'; readonly networkId: string }
  | { readonly kind: 'host'; readonly hostId: string }
  | { readonly kind: 'networkName'; readonly name: string }
  | { readonly kind: 'vni'; readonly vni: number }
  | { readonly kind: 'subnetTable' }
  | { readonly kind: 'endpoint'; readonly networkId: string; readonly endpointId: string }
  | { readonly kind: 'address'; readonly networkId: string; readonly sortable: string }
  | { readonly kind: 'endpointName' | 'service'; readonly networkId: string; readonly name: string }
  | { readonly kind: 'mac'; readonly networkId: string; readonly mac: string }
  | { readonly kind: 'other' };

/** Parses a key of the state. */
export function parseStateKey(key: string): StateKey {
  if (key === keys.subnetTable) return { kind: 'subnetTable' };
  const parts = key.startsWith(stateRoot) ? key.slice(stateRoot.length).split('/') : [];
  const [noun, first, second] = parts;
  if (first === undefined || parts.length > 3) return { kind: 'other' };
  if (second === undefined) {
    if (noun === 'network') return { kind: 'network', networkId: first };
    if (noun === 'host') return { kind: 'host', hostId: first };
    if (noun === 'network-name') return { kind: 'networkName', name: first };
    if (noun === 'vni') return { kind: 'vni', vni: Number(first) };
    return { kind: 'other' };
  }
  if (noun === 'endpoint') return { kind: 'endpoint', networkId: first, endpointId: second };
  if (noun === 'address') return { kind: 'address', networkId: first, sortable: second };
  if (noun === 'endpoint-name') return { kind: 'endpointName', networkId: first, name: second };
  if (noun === 'service') return { kind: 'service', networkId: first, name: second };
  if (noun === 'mac') return { kind: 'mac', networkId: first, mac: second };
  return { kind: 'other' };
}
