// The schemas of the JSON values that Skein keeps in the store, under the keys of state-keys.ts. All services derive their state from
// these records.

import { admissionsSchema, maxNarrowPaths, measuredPathsSchema } from '@skein/share';
import { engineSchema, sandboxSchema, subnetRecordSchema, unreadySchema } from '@skein/share';
import * as z from 'zod';
import {
  deviceSchema,
  sharedPortSchema,
  egressRouteSchema,
  hostOptionsSchema,
  listingsSchema,
  placementSchema,
  publicKeySchema,
  policyRuleSchema,
  publishedPortSchema,
  serviceOptionsSchema,
  stampSchema,
  storedStageSchema,
} from '@skein/share';
import { authorSchema } from './author';
import { withMaxEntries } from './maximums';
import {
  addressSchema,
  cidrSchema,
  idSchema,
  labelsSchema,
  macSchema,
  endpointNameSchema,
  nameSchema,
  revisionSchema,
  timeSchema,
} from './names';

export { engineSchema, sandboxSchema, subnetRecordSchema, unreadySchema };

/** The cause of a change, for P8: the request, who sent it, and when the leader committed it. */
export const causeSchema = z.object({
  request: z.string(),
  at: timeSchema,
  /** Id of the command, the same for each repetition, so that a repeated one is recognized. */
  command: z.string().optional(),
  author: authorSchema.optional(),
});
export type Cause = z.output<typeof causeSchema>;

export type SubnetRecord = z.output<typeof subnetRecordSchema>;

export const networkRecordSchema = z.object({
  id: idSchema,
  name: nameSchema,
  vni: z.int().min(1).max(0xffffff),
  subnets: z.array(subnetRecordSchema).min(1),
  attachable: z.boolean(),
  internal: z.boolean(),
  ...hostOptionsSchema.shape,
  /** For each prefix, the name of the endpoint or the floating address through which containers send it. */
  routes: z.record(cidrSchema, z.string()).optional(),
  /** For each prefix, the hosts through which the containers' traffic leaves. */
  egressRoutes: z.record(cidrSchema, egressRouteSchema).optional(),
  /** The hosts already apply the fence, but `onHostLoss` is `keep` until all have confirmed that. */
  isFencePending: z.literal(true).optional(),
  /** The current stage of turning encryption on or off. Absent: all hosts have applied `encrypted`. */
  encryptionStage: storedStageSchema.optional(),
  /** From then on no host has sent or accepted a clear frame (P9). Without `revision`: since its creation. */
  encryptedSince: z.object({ at: timeSchema, revision: revisionSchema.optional() }).optional(),
  /** How often encryption was turned off. */
  timesDecrypted: z.int().min(1).optional(),
  /** The requested overlay MTU. Absent: derived from the hosts' underlay MTU. */
  mtu: z.int().min(576).max(65_485).optional(),
  labels: labelsSchema,
  /** Its subnets may overlap other networks, excluded prefixes and hosts' routes. */
  allowOverlap: z.boolean().optional(),
  created: causeSchema,
});
export type NetworkRecord = z.output<typeof networkRecordSchema>;

/** Excluded prefixes, which no network may use: they belong to the site. */
export const exclusionSchema = z.object({
  cidr: cidrSchema,
  reason: z.string().max(256).optional(),
  created: causeSchema,
});

export const subnetTableSchema = z.object({
  subnets: z.array(z.object({ cidr: cidrSchema, networkId: idSchema })),
  excluded: z.array(exclusionSchema).optional(),
});
export type SubnetTable = z.output<typeof subnetTableSchema>;

/** Any name is accepted, since a newer agent may know more features than the registry. */
const featureSchema = z.string().regex(/^[a-z][a-z0-9-]{0,31}$/);
const maxFeatures = 64;
export const featuresSchema = z.array(featureSchema).max(maxFeatures);
/** Enough for the kernel's error and a remedy. */
export const maxReasonLength = 400;

export const versionSchema = z.string().regex(/^\d{1,9}\.\d{1,9}\.\d{1,9}(-[\w.]{1,32})?$/);

export const tunnelKeySchema = z.object({
  publicKey: publicKeySchema,
  slot: z.literal([0, 1]),
  /** When the registry accepted it. */
  since: timeSchema,
});

export const hostTunnelSchema = z.object({
  /** The UDP port of slot 0. Slot 1 has the next one. */
  port: z.int().min(1).max(65_534),
  /** Oldest first. Two while the host rotates. */
  keys: z.array(tunnelKeySchema).min(1).max(2),
  /** The host must make a new key. */
  isRotationDue: z.literal(true).optional(),
});
export type HostTunnel = z.output<typeof hostTunnelSchema>;

/** By slot: the port of a host's tunnel outside its NAT. */
export const publicPortsSchema = z.partialRecord(z.enum(['0', '1']), z.int().min(1).max(65_535));

export const hostRecordSchema = z.object({
  /** The host's stable id, also a token of its subjects. */
  id: idSchema,
  name: nameSchema,
  /** Address of its VXLAN tunnel endpoint in the underlay. */
  vtep: addressSchema,
  /** `address:port` of its SWIM member. */
  gossip: z.string(),
  underlayMtu: z.int(),
  /** The paths to other hosts that carry less than its link, as it has measured them. */
  pathMtus: z
    .array(z.object({ host: idSchema, mtu: z.int().min(576).max(65_535) }))
    .max(maxNarrowPaths)
    .optional(),
  bootId: z.string(),
  /**
   * Identifies its hardware, which a copy of its disk lacks. Absent: its agent does not tell it.
   */
  machine: z.string().max(64).optional(),
  /** Increases by one with each boot id. */
  epoch: z.int(),
  state: z.enum(['up', 'down']),
  /** When `state` last changed, and why. */
  since: timeSchema,
  reason: z.string().optional(),
  /** Declared by the host itself. */
  labels: labelsSchema,
  /** From its join token, or set by an operator. The host can't change them. Absent: none. */
  trustedLabels: labelsSchema.optional(),
  /** Prefixes that the host routes, except its default route. */
  routes: z.array(cidrSchema).max(256).optional(),
  /** What its kernel can do. Absent: its agent is too old to tell. */
  features: featuresSchema.optional(),
  /** Why it lacks each feature. Absent: it lacks none. */
  missingFeatures: withMaxEntries(
    z.record(featureSchema, z.string().max(maxReasonLength)),
    maxFeatures,
  ).optional(),
  /** The users whose rootless containers may join networks there. Absent: none. */
  rootlessUsers: admissionsSchema.optional(),
  /** The release of its agent. Absent: 0.1.0, which reports none. */
  version: versionSchema.optional(),
  /** Absent: its agent is too old to tell it. */
  protocolVersion: z.int().min(0).optional(),
  /** Absent until it first needs the tunnel. */
  tunnel: hostTunnelSchema.optional(),
  /** Its address outside its NAT. Absent: it is not behind NAT. */
  publicAddress: addressSchema.optional(),
  publicPorts: publicPortsSchema.optional(),
  /** Its own address is public. `testing`: it talks in clear until all hosts answer in the tunnel. */
  publicPaths: z.enum(['testing', 'encrypted']).optional(),
  /** Behind NAT: the hosts with the same value and the same public address talk in clear. */
  site: z.string().max(128).optional(),
  /** The address by which the other hosts know it, if another host has its `vtep` too. */
  standIn: addressSchema.optional(),
  /** It talks to all other hosts through the tunnel, also in its own network. */
  isTunnelOnly: z.literal(true).optional(),
  /** What it has measured of the paths to other sites. */
  paths: measuredPathsSchema.optional(),
  /** It forwards the encrypted packets of hosts that do not reach each other. */
  isRelay: z.literal(true).optional(),
  /** `manager`: it is a relay only as a manager. `off`: an operator has refused that. */
  relayDefault: z.enum(['manager', 'off']).optional(),
  /** It accepts no new endpoints. */
  isDraining: z.literal(true).optional(),
  /** Only with `isDraining`: its backends get no new connections, unless they are the last ones. */
  isTrafficDrained: z.literal(true).optional(),
  /** How often it went down recently. Decreases while it stays up. */
  flaps: z.int().min(1).optional(),
  /** When its address last changed, and the ids of its devices that have not connected since. */
  movedDevices: z.object({ at: timeSchema, ids: z.array(idSchema) }).optional(),
  /** Earlier boot ids, the newest last. They can't register again. */
  formerBoots: z.array(z.string()).optional(),
});
export type HostRecord = z.output<typeof hostRecordSchema>;

/** The record of a removed host. It keeps the epoch, and prevents the old boot from registering again. */
export const removedHostRecordSchema = z.object({
  id: idSchema,
  name: nameSchema,
  bootId: z.string(),
  epoch: z.int(),
  formerBoots: z.array(z.string()).optional(),
  /** An operator has allowed its last boot to register again. */
  isReadmitted: z.literal(true).optional(),
  removed: causeSchema,
});
export type RemovedHostRecord = z.output<typeof removedHostRecordSchema>;

/** The container that an endpoint belongs to, as its runtime names it. Several runtimes use CNI and do not say who they are. */
export const containerSchema = z.object({
  runtime: z.enum(['docker', 'podman', 'cni']),
  id: z.string().min(1).max(128),
});
export type ContainerReference = z.output<typeof containerSchema>;

/** The families in which the default route of a sandbox uses the endpoint. */
export const defaultRoutesSchema = z.array(z.enum(['ipv4', 'ipv6'])).max(2);
export const maxHostPorts = 128;
/** Ports of an endpoint's own host that lead to it, in the families of its default routes. */
export const hostPortsSchema = z.array(sharedPortSchema).max(maxHostPorts);
/** The results of the health checks that an endpoint's host runs, by service. */
export const checksSchema = z.record(endpointNameSchema, z.enum(['passing', 'failing']));
/** Why each failing check has begun to fail, by service. */
export const checkFaultsSchema = z.record(endpointNameSchema, z.string().max(128));

/** A `spare` waits for a new container. A `job` is a stopped container without a restart policy. */
export const keptAsSchema = z.enum(['spare', 'job']);

export const endpointRecordSchema = z.object({
  id: idSchema,
  networkId: idSchema,
  host: idSchema,
  name: endpointNameSchema,
  aliases: z.array(endpointNameSchema),
  service: endpointNameSchema.optional(),
  /**
   * Names of its container that other endpoints hold. They resolve to this endpoint too, and it takes each over when it is free. Absent:
   * none.
   */
  shared: z
    .object({ name: endpointNameSchema.optional(), aliases: z.array(endpointNameSchema) })
    .optional(),
  /** It is left out of its service and of names that several endpoints have. Absent: it can serve. */
  unready: unreadySchema.optional(),
  /** Addresses with the prefix length of their subnet: `10.1.0.5/24`. */
  addresses: z.array(cidrSchema).min(1),
  /** It may also send from these: floating addresses of the network, and other prefixes, which always have a length. */
  allowedAddresses: z.array(cidrSchema).optional(),
  /** They come from the label `skein.allow-address`. */
  isAllowedByLabel: z.literal(true).optional(),
  /** Its container has disabled IPv6. It keeps its IPv6 addresses, but no host resolves or programs them. */
  isIpv6Disabled: z.literal(true).optional(),
  /** Absent: none, or not reported. Hosts report it only in networks that get connections from outside. */
  defaultRoutes: defaultRoutesSchema.optional(),
  /** For the port mappings of Podman and CNI runtimes. */
  hostPorts: hostPortsSchema.optional(),
  /** A service is absent until its check has a result. */
  checks: checksSchema.optional(),
  checkFaults: checkFaultsSchema.optional(),
  mac: macSchema,
  sandbox: sandboxSchema.optional(),
  /** This engine moves the interface into the sandbox. The sandbox is reported afterwards. */
  engine: engineSchema.optional(),
  /** It is a WireGuard peer of its host. */
  device: deviceSchema.optional(),
  /** Absent in old records, and if it was attached by an API request. */
  container: containerSchema.optional(),
  /**
   * The service of its container, and where that may run. Absent: the rule does not apply to it.
   */
  placement: placementSchema.optional(),
  /** Only in a network with `discovery`. */
  listings: listingsSchema.optional(),
  /** The version of the last use that its host has reported. */
  use: stampSchema.optional(),
  /** Only while it is kept. Absent: its container is expected to start again. */
  keptAs: keptAsSchema.optional(),
  labels: labelsSchema,
  created: causeSchema,
});
export type EndpointRecord = z.output<typeof endpointRecordSchema>;

export const serviceRecordSchema = z.object({
  networkId: idSchema,
  name: endpointNameSchema,
  labels: labelsSchema.default({}),
  options: serviceOptionsSchema.optional(),
  /** One for each family, in a network with service addresses. */
  addresses: z.array(addressSchema).optional(),
  /** Free addresses to which its name has resolved, oldest first. They still lead to it. */
  formerAddresses: z.array(addressSchema).optional(),
  /** Those of the container that had the name alone. They become former ones at their release. */
  firstAddresses: z.array(addressSchema).optional(),
  /** Nobody has declared it. The record exists only for its addresses. */
  isImplied: z.literal(true).optional(),
  /** The service got its addresses under `services: 'auto'`, and keeps them with one backend. */
  keepsAddress: z.literal(true).optional(),
  /** The Compose project whose containers an implied service has its addresses for. */
  project: z.string().optional(),
  /** Since when an implied service has no backend. */
  idleSince: timeSchema.optional(),
  created: causeSchema,
});
export type ServiceRecord = z.output<typeof serviceRecordSchema>;

export const portsRecordSchema = z.object({
  networkId: idSchema,
  name: endpointNameSchema,
  ports: z.array(publishedPortSchema),
  /** Since when the service has no backend, if it has ports from labels. */
  idleSince: timeSchema.optional(),
  /** The last change. */
  cause: causeSchema,
});
export type PortsRecord = z.output<typeof portsRecordSchema>;

export const policyRecordSchema = z.object({
  networkId: idSchema,
  /** Sorted by name. */
  rules: z.array(policyRuleSchema),
  /** The last change. */
  cause: causeSchema,
});
export type PolicyRecord = z.output<typeof policyRecordSchema>;

/** A DNS record. Its key has its network and its name. */
export const dnsRecordSchema = z.object({
  targets: z.array(z.string()).min(1),
  cause: causeSchema,
});
export type DnsRecord = z.output<typeof dnsRecordSchema>;

export const endpointNameRecordSchema = z.object({ endpointId: idSchema });

export const addressRecordSchema = z.object({
  address: addressSchema,
  networkId: idSchema,
  /** `resting`: released, and not allocated again before `until` unless no other address is free. */
  state: z.enum(['held', 'resting']),
  kind: z.enum(['endpoint', 'gateway', 'reserved']),
  /** The endpoint that holds it, or held it before it was released. */
  endpointId: idSchema.optional(),
  /** The name for which it is reserved. */
  reservedAs: z.string().optional(),
  /** For a floating address: the ids of the endpoints that can send from it. */
  floating: z.array(idSchema).optional(),
  /** The service that holds it, or held it before it was released. Its kind is `reserved`. */
  service: endpointNameSchema.optional(),
  host: idSchema.optional(),
  bootId: z.string().optional(),
  /** Its container has stopped, and its host may give it to that container again. Lists and counts treat it as free. */
  isKept: z.literal(true).optional(),
  keptAs: keptAsSchema.optional(),
  /** Fencing token of the actor that wrote it. */
  fencing: revisionSchema.optional(),
  until: timeSchema.optional(),
  /** The previous endpoint, if the address was allocated again before `until`, and the command that detached it. */
  previous: z.object({ endpointId: idSchema, command: z.string().optional() }).optional(),
  cause: causeSchema,
});
export type AddressRecord = z.output<typeof addressRecordSchema>;

/**
 * The addresses that an endpoint's id holds without an endpoint: until its host has removed the interface, or until it
 * is attached.
 */
export const detachmentRecordSchema = z.object({
  endpointId: idSchema,
  networkId: idSchema,
  host: idSchema.optional(),
  bootId: z.string().optional(),
  state: z.enum(['detached', 'reserved']),
  /**
   * The endpoint of a stopped container, whose host may use the addresses again without asking
   * (P12).
   */
  kept: endpointRecordSchema.optional(),
  /** Once a stopped container is given up: the name that has led to it, and its project. */
  lastOwner: z.object({ name: z.string(), project: z.string().optional() }).optional(),
  cause: causeSchema,
});
export type DetachmentRecord = z.output<typeof detachmentRecordSchema>;

/** Stored under a network's name and under its VNI. */
export const networkOfSchema = z.object({ networkId: idSchema });
/** MAC addresses that are not derived from the holder's IPv4 address. */
export const macRecordSchema = z.object({ endpointId: idSchema });
export type MacRecord = z.output<typeof macRecordSchema>;
