// The items of a share, as the registry sends them and as a host saves them. Lists of hosts and
// backends are sorted, and an empty list is left out.

import * as z from 'zod';
import { deviceHostSchema, deviceSchema } from './devices/device';
import { listingsSchema } from './discovery/listing';
import {
  addressSchema,
  cidrSchema,
  endpointNameSchema,
  engineSchema,
  idSchema,
  macSchema,
  nameSchema,
  sandboxSchema,
  subnetRecordSchema,
  unreadySchema,
} from './fields';
import { sharedOptionsShape } from './host-options';
import { policyRuleSchema } from './policy/policy';
import { placementSchema } from './services/placement-schema';
import { sharedPortSchema } from './services/published-port';
import { serviceOptionsSchema } from './services/service-options';
import { stampSchema } from './stamp';
import { encryptionStageSchema } from './tunnel/tunnel';
import { egressRouteSchema } from './uplink/egress-routes';

export const shareHostSchema = z.object({
  id: idSchema,
  vtep: addressSchema,
  /**
   * False while the host's committed state is `down`: forwarding entries stay, but its names are
   * removed.
   */
  live: z.boolean(),
});
export type SharedHost = z.output<typeof shareHostSchema>;

const routeSchema = z.object({ prefix: cidrSchema, gateway: addressSchema });
export type SharedRoute = z.output<typeof routeSchema>;

export const shareNetworkSchema = z.object({
  id: idSchema,
  name: nameSchema,
  vni: z.int(),
  /** Overlay MTU of every interface in the network. */
  mtu: z.int(),
  /** The largest packet that gets to all its hosts in one piece. Absent: at least `mtu`. */
  pathMtu: z.int().optional(),
  internal: z.boolean(),
  subnets: z.array(subnetRecordSchema),
  ...sharedOptionsShape,
  /** The routes whose endpoint is attached. */
  routes: z.array(routeSchema).optional(),
  /** For each prefix that is routed through an endpoint, that endpoint's name. */
  routers: z.record(z.string(), z.string()).optional(),
  /** They name only the hosts that can serve. */
  egressRoutes: z.record(z.string(), egressRouteSchema).optional(),
  /** Only for an egress host without endpoints in the network: the hosts that have some. */
  egressClients: z.array(idSchema).optional(),
  /** `services` is `vip` then, but only some services have addresses. */
  hasAutoServices: z.literal(true).optional(),
  hasFloatingAddresses: z.literal(true).optional(),
  /** While encryption is turned on or off. `encrypted` is absent then. */
  encryptionStage: encryptionStageSchema.optional(),
  /** How often encryption was turned off. A host leaves it only when this has grown (P9). */
  timesDecrypted: z.int().optional(),
  /** The hosts that accept a published port of this network. */
  entryHosts: z.array(idSchema).optional(),
  /** The hosts through which devices enter. */
  deviceHosts: z.array(deviceHostSchema.loose()).optional(),
  /** Its hosts whose traffic is drained. */
  drainedHosts: z.array(idSchema).optional(),
  /** Only with `discovery`: the name under which an engine has declared it. */
  engineName: z.string().optional(),
});
export type SharedNetwork = z.output<typeof shareNetworkSchema>;

const namesSchema = z.object({
  name: endpointNameSchema,
  aliases: z.array(endpointNameSchema),
  service: endpointNameSchema.optional(),
});

export const shareEndpointSchema = z.object({
  id: idSchema,
  networkId: idSchema,
  host: idSchema,
  name: nameSchema,
  aliases: z.array(nameSchema),
  service: nameSchema.optional(),
  /**
   * In place of `service`, for a container of `compose run`: its flows count for the service, but
   * it is no backend.
   */
  oneOffOf: endpointNameSchema.optional(),
  /** The name of its container, if another endpoint holds that name. It is an alias then. */
  sharedName: z.string().optional(),
  /** The hostname that its user has chosen. */
  hostname: z.string().optional(),
  /** Its Compose project or Swarm stack. */
  project: z.string().optional(),
  /** The name of its service within the project, if the service's record has another. */
  plainName: z.string().optional(),
  /** Read it with `placementOfItem`. */
  placement: placementSchema.optional(),
  /** 0.8.0 tells a second copy by the turn 0. */
  copy: z.object({ of: z.string(), turn: z.int() }).optional(),
  /** Only for a rootless container. */
  user: z.string().optional(),
  /** A label asks that even the name of its container resolves to a service address. */
  wantsAddress: z.literal(true).optional(),
  addresses: z.array(cidrSchema),
  mac: macSchema,
  /** Other hosts get only the floating ones. */
  allowedAddresses: z.array(cidrSchema).optional(),
  /**
   * The original names, if one of them is not a DNS label. The fields above then contain them with
   * dashes. Not in the digest. Read the names with `givenNames`.
   */
  given: namesSchema.optional(),
  /** Only with `isKept`: the names that its container had. */
  lastNames: namesSchema.optional(),
  /**
   * Why it cannot serve. Not in the digest either. Its aliases and its service are then only in
   * `given`, so that the digest still shows whether it can serve.
   */
  unready: unreadySchema.optional(),
  /** The keys of the rules' selectors that match it. */
  selectors: z.array(z.string()).optional(),
  device: deviceSchema.optional(),
  /** Only for the endpoint's own host. */
  sandbox: sandboxSchema.optional(),
  /** Only for the endpoint's own host. */
  engine: engineSchema.optional(),
  /**
   * Only for the endpoint's own host: the families in which the container's default route uses it.
   */
  defaultRoutes: z.array(z.enum(['ipv4', 'ipv6'])).optional(),
  hostPorts: z.array(sharedPortSchema).optional(),
  listings: listingsSchema.optional(),
  /** Only with `listings`: the health check of one of its services fails. */
  failsCheck: z.literal(true).optional(),
  /**
   * Its container has stopped. The item says only that these addresses belong to this host. Only
   * for agents with the feature `resume`.
   */
  isKept: z.literal(true).optional(),
  /** Only with `isKept`: its host may give the addresses to any new container. */
  isSpare: z.literal(true).optional(),
  use: stampSchema.optional(),
});
export type SharedEndpoint = z.output<typeof shareEndpointSchema>;

/**
 * Checks most endpoints without the schema, which would copy each of them: a share can have ten
 * thousand.
 */
export function isShareEndpoint(value: unknown): value is SharedEndpoint {
  return isPlain(value as Partial<SharedEndpoint> | null) || isWhole(value);
}

function isWhole(value: unknown): boolean {
  return shareEndpointSchema.safeParse(value).success;
}

/** Accepts only some of what the schema accepts, and nothing else. */
function isPlain(value: Partial<SharedEndpoint> | null): boolean {
  if (typeof value !== 'object' || value === null) return false;
  const { id, networkId, host, name, mac, addresses, aliases } = value;
  const { service, oneOffOf, sandbox, engine, given, unready, listings, device } = value;
  const isBare =
    (service ?? oneOffOf ?? sandbox ?? engine ?? given ?? unready ?? listings ?? device) ===
    undefined;
  return (
    isBare &&
    isText(id, plainId) &&
    isText(networkId, plainId) &&
    isText(host, plainId) &&
    isText(name, plainName) &&
    isText(mac, plainMac) &&
    Array.isArray(aliases) &&
    aliases.length === 0 &&
    Array.isArray(addresses) &&
    addresses.length === 1 &&
    isText(addresses[0], plainCidr)
  );
}

function isText(value: unknown, pattern: RegExp): boolean {
  return typeof value === 'string' && pattern.test(value);
}

const plainId = /^[A-Za-z0-9_-]{1,64}$/;
const plainName = /^[a-z0-9](?:[a-z0-9-]{0,61}[a-z0-9])?$/;
const plainMac = /^[0-9a-f]{2}(?::[0-9a-f]{2}){5}$/;
const plainCidr = /^[0-9a-f.:/]{3,49}$/;

const backendSchema = z.object({
  endpointId: idSchema,
  host: idSchema,
  mac: macSchema,
  addresses: z.array(addressSchema),
  /** `draining`: it gets no new connections, and open ones stay. `gone`: those are reset. */
  state: z.enum(['serving', 'draining', 'gone']),
  /** As for its endpoint, if the service has published ports. */
  selectors: z.array(z.string()).optional(),
});
export type SharedBackend = z.output<typeof backendSchema>;
export type BackendState = SharedBackend['state'];

/** A service that has addresses, former addresses or published ports. */
export const shareServiceSchema = z.object({
  /** `networkId/name`. */
  id: z.string(),
  networkId: idSchema,
  name: endpointNameSchema,
  /** Empty in a network without service addresses. */
  addresses: z.array(addressSchema),
  /** They lead to its backends too, but its name does not resolve to them. */
  formerAddresses: z.array(addressSchema).optional(),
  options: serviceOptionsSchema.optional(),
  /** Only those that this host accepts. */
  ports: z.array(sharedPortSchema).optional(),
  backends: z.array(backendSchema),
  /** Only with published ports: the hosts of its backends, stopped ones included. */
  backendHosts: z.array(idSchema).optional(),
  /** The backends that could serve, and do not because others are preferred. */
  standby: z.array(idSchema).optional(),
  /** The name is an alias with its own check, which says who has a role such as `primary`. */
  isRole: z.literal(true).optional(),
  /** `--services auto` has given it its addresses, and no label or command has asked for them. */
  isAutomatic: z.literal(true).optional(),
  /** Why backends are unready, by id. Their states do not tell it. */
  unready: z.record(z.string(), unreadySchema).optional(),
  /** Only with the option `resetsOnFailure`: the backends whose open connections are reset. */
  toReset: z.array(idSchema).optional(),
  /** Only with published ports: by first address, the backends that have a stamp or are kept. */
  grants: z.record(z.string(), z.object({ host: idSchema, use: stampSchema })).optional(),
  /**
   * Only with ports of a label: its backends are those that this Compose project has in this
   * service.
   */
  onlyOf: z.object({ project: z.string(), service: z.string() }).optional(),
});
export type SharedService = z.output<typeof shareServiceSchema>;

/** Its id is `networkId/name`. Under `allow`, a share has only the rules that lead to devices. */
export const shareRuleSchema = policyRuleSchema.extend({ id: z.string(), networkId: idSchema });
export type SharedRule = z.output<typeof shareRuleSchema>;

/** A DNS record, whose id is `networkId/name`. Only agents with the feature `records` get it. */
export const shareRecordSchema = z.object({ id: z.string(), targets: z.array(z.string()) });
export type SharedRecord = z.output<typeof shareRecordSchema>;
