// /etc/skein/host.json: what this machine is in its cluster. It exists if `skein init` or `skein join` has set the machine up.

import { isIP, isIPv6 } from 'node:net';
import {
  clusterPortsSchema,
  idSchema,
  layoutSchema,
  managerAddressSchema,
  type Layout,
} from '@skein/contracts';
import * as z from 'zod';

export const configFolder = '/etc/skein';
export const descriptionName = 'host.json';

export const hostDescriptionSchema = z.object({
  format: z.literal(1),
  hostId: idSchema,
  /** Address on the underlay network. */
  address: z.string(),
  /** The cluster saw another address when it joined. */
  isBehindNat: z.literal(true).optional(),
  /** Of a manager behind NAT. Absent: its address in `managers`. */
  publicAddress: z.string().optional(),
  /** Other hosts reach it by this name while it is a manager. */
  dnsName: z.string().optional(),
  /**
   * Further addresses of this machine, or names, at which hosts find its gateway while it is a
   * manager.
   */
  otherAddresses: z.array(z.string()).optional(),
  /** While it is a manager, its gateway also answers on port 443, unless a program has that. */
  uses443: z.literal(true).optional(),
  /** It talks to all other hosts through the tunnel, also in its own network. */
  isTunnelOnly: z.literal(true).optional(),
  /** The URL of the proxy through which it has joined. */
  httpsProxy: z.string().optional(),
  role: z.enum(['manager', 'worker']),
  clusterId: z.string(),
  managers: z.array(managerAddressSchema).min(1),
  /** `gossip` is this host's own choice. The others are the same in the whole cluster. */
  ports: clusterPortsSchema,
  /** The first of this host's two ports for WireGuard. Absent: as in the agent's settings. */
  tunnelPort: z.int().min(1).max(65_534).optional(),
  /** Address of an external etcd, which replaces consensus. */
  store: z.string().optional(),
  /** The cluster was created at a public address, so its managers may be far apart. It never changes: they need the same timeouts. */
  isWide: z.literal(true).optional(),
  /** The pool from which networks get their subnets first. Absent in clusters of earlier releases. */
  firstPool: z.string().optional(),
  /** Of a manager. Absent: `separate`, as in earlier releases. */
  layout: layoutSchema.optional(),
  /** In the combined layout: the cluster has had a second manager. It stays, so that losing or demoting that one restarts nothing here. */
  isConsensusApart: z.literal(true).optional(),
  /** The managers that have started the cluster, if this is one of them. Any other manager waits until the leader adds it. */
  voters: z.array(idSchema).optional(),
  /** Replaces `voters` when the cluster has several managers. If this one loses its data, it asks the others before it votes again. */
  isVoter: z.literal(true).optional(),
  /** Its nats-server can wait longer for clients than for other servers. The upkeep looks at the version. */
  hasRoutePings: z.literal(true).optional(),
  /** Of the secrets that a worker's access belongs to. Absent until it first fetches them. */
  generation: z.int().optional(),
  /** The interface on which the host had this address, and no other of its family. It follows a new address only there. */
  link: z.object({ device: z.string(), mac: z.string(), address: z.string() }).optional(),
  /** The checksum of the backup from which `skein init --restore` has made this host. */
  restoredFrom: z.string().optional(),
});
export type HostDescription = z.output<typeof hostDescriptionSchema>;
export type Ports = HostDescription['ports'];
/** Its id is that of the host, of its replica of the store and of its NATS server. */
export type Manager = HostDescription['managers'][number];

export const layoutOf = ({ layout }: HostDescription): Layout => layout ?? 'separate';

/** Only without other managers: they would elect a new leader whenever a large request delays the heartbeats (ADR 35). */
export const combinesConsensus = (host: HostDescription): boolean =>
  layoutOf(host) === 'combined' &&
  host.store === undefined &&
  host.managers.length === 1 &&
  host.isConsensusApart !== true;

export const defaultPorts: Ports = {
  nats: 4_222,
  routes: 6_222,
  gateway: 8_480,
  gossip: 7_946,
  vxlan: 4_789,
};

export const hostAndPort = (address: string, port: number): string =>
  isIPv6(address) ? `[${address}]:${port}` : `${address}:${port}`;

type Place = Pick<
  HostDescription,
  'hostId' | 'address' | 'managers' | 'isBehindNat' | 'publicAddress' | 'dnsName' | 'otherAddresses'
>;

/** Of a manager behind NAT. */
export function publicAddressOf(host: Place): string | undefined {
  const outside = host.publicAddress ?? host.managers.find(({ id }) => id === host.hostId)?.address;
  return host.isBehindNat && isIP(outside ?? '') !== 0 && outside !== host.address
    ? outside
    : undefined;
}

/** Where other hosts reach this manager. The list of managers follows it. */
export const listedAddressOf = (host: Place): string =>
  host.dnsName ?? publicAddressOf(host) ?? host.address;

/** Returns this manager's entry in the list. Its address still serves if its name does not. */
export function ownEntryOf(host: Place): Manager {
  const address = listedAddressOf(host);
  const all = new Set([publicAddressOf(host) ?? host.address, ...(host.otherAddresses ?? [])]);
  const otherAddresses = [...all].filter((other) => other !== address);
  return { id: host.hostId, address, ...(otherAddresses.length > 0 && { otherAddresses }) };
}

/** Leaves out what only the cluster's list has. */
export const entryOf = ({ id, address, otherAddresses }: Manager): Manager => ({
  id,
  address,
  ...(otherAddresses && { otherAddresses }),
});

/**
 * Whether a router or a firewall may keep this host from the managers' ports, apart from one for
 * TLS.
 */
export const isRemoteWorker = (host: HostDescription): boolean =>
  host.role === 'worker' && (host.isBehindNat ?? host.isWide ?? host.isTunnelOnly) === true;

/** With the host's own entry in `managers` as it must be. */
export function withOwnEntry(host: HostDescription): HostDescription {
  const publicAddress = publicAddressOf(host);
  const own = ownEntryOf(host);
  const managers = host.managers.map((each) => (each.id === own.id ? own : each));
  return { ...host, ...(publicAddress !== undefined && { publicAddress }), managers };
}

export const certifiedAs = (host: Place) => ({
  id: host.hostId,
  address: host.address,
  publicAddress: publicAddressOf(host),
  dnsName: host.dnsName,
  otherAddresses: host.otherAddresses,
});

/** A manager reaches its own server without its NAT, and without DNS. */
export const natsUrlsOf = (host: Place & Pick<HostDescription, 'ports'>) =>
  host.managers
    .map(({ id, address }) => (id === host.hostId ? host.address : address))
    .map((address) => `nats://${hostAndPort(address, host.ports.nats)}`)
    .join(',');
