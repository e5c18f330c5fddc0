// Requests to `registry`: networks, endpoints and the event history.

import * as z from 'zod';
import { hostReasons } from '@skein/share';
import { maxTokenNetworks } from './access';
import { registryContract } from './contract';
import { eachOf } from './each-contract';
import { endpointFaultSchema, programmedShape } from './faults';
import {
  addressSchema,
  idSchema,
  givenLabelsSchema,
  nameSchema,
  newEndpointNameSchema,
  newMacSchema,
  referenceSchema,
  revisionSchema,
  timeSchema,
} from './names';
import { requestKeySchema } from './idempotency';
import { page, pageReply } from './page';
import { ifRevisionsSchema } from './precondition';
import { endpointRecordSchema, networkRecordSchema, sandboxSchema } from './state';
import { familySchema, maxBatch } from './ipam';

// Networks

export const networkViewSchema = networkRecordSchema.extend({
  revision: revisionSchema,
  endpoints: z.int(),
  /** Ids of its hosts: those with endpoints, and those of `hostsWithoutEndpoints`. */
  hosts: z.array(idSchema),
  /** By id: why each of the other hosts belongs to the network. */
  hostsWithoutEndpoints: z.record(z.string(), z.enum(hostReasons)).optional(),
  /** The MTU of its interfaces: `mtu`, or the largest that all its hosts support. Absent: it has neither `mtu` nor hosts. */
  effectiveMtu: z.int().optional(),
  /** The address behind each of its `routes` whose endpoint is attached. */
  routeGateways: z.record(z.string(), addressSchema).optional(),
});
export type NetworkView = z.output<typeof networkViewSchema>;

export const listNetworksContract = registryContract('list-networks', {
  description: 'Lists networks.',
  request: z.strictObject(page),
  reply: z.object({ networks: z.array(networkViewSchema), ...pageReply }),
  idempotent: true,
});
export const getNetworkContract = registryContract('get-network', {
  description:
    'Returns a network by name or id, from a state that is at least as new as `atLeast`.',
  request: z.strictObject({ network: referenceSchema, atLeast: revisionSchema.optional() }),
  reply: networkViewSchema,
  idempotent: true,
});

// Endpoints

export const allowedAddressesSchema = z.array(z.string().max(1_024)).max(1_024).meta({
  description:
    'Further addresses and prefixes that it may send from. One of the network’s subnets is floating.',
});

export const endpointSpecSchema = z.strictObject({
  host: referenceSchema,
  /** Absent: derived from the endpoint's id. */
  name: newEndpointNameSchema.optional(),
  aliases: z.array(newEndpointNameSchema).max(16).optional(),
  service: newEndpointNameSchema.optional(),
  addresses: z.array(addressSchema).max(8).optional(),
  /** Allocate addresses of these families only. Default: all families of the network without a static address. */
  families: z.array(familySchema).min(1).max(2).optional(),
  mac: newMacSchema.optional(),
  allowedAddresses: allowedAddressesSchema.optional(),
  sandbox: sandboxSchema.optional(),
  labels: givenLabelsSchema.optional(),
});
export type EndpointSpec = z.output<typeof endpointSpecSchema>;

/** Without the listings, which may have secrets. */
export const endpointViewSchema = endpointRecordSchema.omit({ listings: true, use: true }).extend({
  network: nameSchema,
  /** `suspended` while its host is down. */
  state: z.enum(['live', 'suspended']),
  revision: revisionSchema,
  /** What its host could not program for it. Absent: nothing. */
  faults: z.array(endpointFaultSchema).optional(),
  /** Why its label `skein.allow-address` has no effect. */
  addressLabelFault: z.string().optional(),
});
export type EndpointView = z.output<typeof endpointViewSchema>;

export const createEndpointsContract = registryContract('create-endpoints', {
  description:
    'Attaches endpoints, all or nothing. Answers when every live host of the network has programmed them, or after `waitMs` with the hosts that have not.',
  request: z.strictObject({
    network: referenceSchema,
    endpoints: z.array(endpointSpecSchema).min(1).max(maxBatch),
    /** Ids for the new endpoints, chosen by the caller. With them, the request can be repeated safely. */
    endpointIds: z.array(idSchema).max(maxBatch).optional(),
    /** Attaches the single endpoint at most once. A repeated request returns the endpoint of the first one. */
    once: requestKeySchema.optional(),
    waitMs: z.int().min(0).max(30_000).default(3_000),
  }),
  reply: z.object({
    endpoints: z.array(endpointViewSchema),
    revision: revisionSchema,
    ...programmedShape,
    /** Endpoints that their own host could not connect. */
    faults: z.array(endpointFaultSchema),
    /** The endpoint was attached by an earlier request with the same key. */
    isReplayed: z.literal(true).optional(),
  }),
  idempotent: true,
  onTimeout: 'unknown_outcome',
  timeoutMs: 15_000,
});
export const createEndpointsEachContract = eachOf(createEndpointsContract, 'attach-each');
export const deleteEndpointContract = registryContract('delete-endpoint', {
  description:
    'Detaches an endpoint. Its addresses become free when its host has removed the interface and a quarantine of 30 seconds has ended.',
  request: z.strictObject({
    network: referenceSchema,
    endpoint: referenceSchema,
    waitMs: z.int().min(0).max(30_000).default(3_000),
    ifRevisions: ifRevisionsSchema,
    /** An id chosen by the caller, the same for each repetition. It makes the request safe to repeat. */
    command: idSchema.optional(),
  }),
  reply: z.object({
    revision: revisionSchema,
    ...programmedShape,
  }),
  idempotent: true,
  onTimeout: 'unknown_outcome',
  timeoutMs: 15_000,
});
export const listEndpointsContract = registryContract('list-endpoints', {
  description: 'Lists the endpoints of a network.',
  request: z.strictObject({
    network: referenceSchema,
    /** Lists the endpoints that hosts keep for stopped containers, instead of the attached ones. */
    stopped: z.boolean().optional(),
    ...page,
  }),
  reply: z.object({ endpoints: z.array(endpointViewSchema), ...pageReply }),
  idempotent: true,
});

/** An endpoint in few bytes, so that a client can read those of a whole cluster. */
export const briefEndpointSchema = endpointRecordSchema
  .pick({ id: true, networkId: true, host: true, name: true, addresses: true })
  .extend({
    service: endpointRecordSchema.shape.service,
    unready: endpointRecordSchema.shape.unready,
    /** The name of its container, if another endpoint holds that name. */
    sharedName: z.string().optional(),
    /** Its Compose project or Swarm stack. */
    project: z.string().optional(),
    /** The ports of `-p`, such as `8080:80/tcp,53:53/udp`. */
    ports: z.string().optional(),
    /** What its host could not program for it. */
    faults: z.array(z.object({ message: z.string() })).optional(),
    /** Its host keeps it for a stopped container. */
    isKept: z.literal(true).optional(),
  });
export type BriefEndpoint = z.output<typeof briefEndpointSchema>;

export const briefEndpointsContract = registryContract('brief-endpoints', {
  description: 'Lists the endpoints of all networks in brief, with those of stopped containers.',
  request: z.strictObject({ network: referenceSchema.optional(), cursor: page.cursor }),
  reply: z.object({ endpoints: z.array(briefEndpointSchema), ...pageReply }),
  idempotent: true,
});
export const getEndpointContract = registryContract('get-endpoint', {
  description: 'Returns an endpoint by name or id.',
  request: z.strictObject({ network: referenceSchema, endpoint: referenceSchema }),
  reply: endpointViewSchema,
  idempotent: true,
});

// History

export const holdingSchema = z.object({
  address: addressSchema,
  networkId: idSchema,
  network: z.string(),
  kind: z.enum(['endpoint', 'gateway', 'reserved']),
  endpointId: z.string().nullable(),
  endpointName: z.string().nullable(),
  host: z.string().nullable(),
  request: z.string(),
  since: timeSchema,
  sinceRevision: revisionSchema,
  /** Absent while the address is held. */
  until: timeSchema.optional(),
  untilRevision: revisionSchema.optional(),
});
export type Holding = z.output<typeof holdingSchema>;

/** A part of the history that was removed, or that the store had compacted before it was recorded. */
export const historyGapSchema = z.object({
  fromRevision: revisionSchema,
  throughRevision: revisionSchema,
  /** Absent: since the cluster was created. */
  since: timeSchema.optional(),
  until: timeSchema,
});
export type HistoryGap = z.output<typeof historyGapSchema>;

export const addressHistoryContract = registryContract('address-history', {
  description:
    'Returns who holds an address, now or at an earlier time or revision, and who held it before.',
  request: z.strictObject({
    address: addressSchema,
    network: referenceSchema.optional(),
    /** Milliseconds since the epoch. At most one of the two fields may be given. */
    atTime: timeSchema.optional(),
    atRevision: revisionSchema.optional(),
  }),
  reply: z.object({
    address: addressSchema,
    revision: revisionSchema,
    /** One entry for each network in which the address is held, or was held at that time. */
    holders: z.array(holdingSchema),
    /** At most the latest 1,000. */
    past: z.array(holdingSchema),
    /** Parts of the history before that time whose holders may be missing here. */
    missing: z.array(historyGapSchema).optional(),
  }),
  idempotent: true,
});

export const historyEventSchema = z.object({
  revision: revisionSchema,
  /** Position among the events of one revision. */
  position: z.int(),
  at: timeSchema,
  /** `network.created`, `endpoint.attached`, `host.down`, … */
  type: z.string(),
  subject: z.string(),
  body: z.record(z.string(), z.unknown()),
});
export type HistoryEvent = z.output<typeof historyEventSchema>;

export const eventsContract = registryContract('events', {
  description: 'Lists past events from a revision on.',
  request: z.strictObject({
    from: revisionSchema,
    /** Only events whose type starts with this text: `host.` selects all events of hosts. */
    prefix: z.string().max(64).optional(),
    /** Only events whose author has this name, in any case, or comes from a token of that name. */
    by: z.string().trim().min(1).max(64).optional(),
    limit: z.int().min(1).max(1_000).default(100),
  }),
  reply: z.object({ events: z.array(historyEventSchema), revision: revisionSchema }),
  idempotent: true,
});

export const newestEventsContract = registryContract('newest-events', {
  description: 'Lists or searches past events, the newest first.',
  request: z.strictObject({
    before: z
      .string()
      .regex(/^\d{1,15}\.\d{1,9}$/, 'expected `older` of an earlier answer')
      .optional(),
    /** Each word must be in the event, or in the name of its network. */
    search: z.string().max(256).optional(),
    /** Only events of these networks, and those that say that a host is up or down. */
    networkIds: z.array(idSchema).max(maxTokenNetworks).optional(),
    limit: z.int().min(1).max(1_000).default(100),
  }),
  reply: z.object({
    events: z.array(historyEventSchema),
    /** The value for `before` that continues the list. Absent: there are no older events. */
    older: z.string().optional(),
  }),
  idempotent: true,
});

export const explainStepSchema = z.object({
  step: z.string(),
  ok: z.boolean(),
  /** The result is not known. `ok` is false then. */
  isUnknown: z.literal(true).optional(),
  detail: z.string(),
  facts: z.record(z.string(), z.unknown()),
});
export const explainContract = registryContract('explain', {
  description:
    'Checks each step of the path from one endpoint to another: what is committed and what is programmed.',
  request: z.strictObject({
    network: referenceSchema,
    from: referenceSchema,
    to: referenceSchema,
    /** Such as `5432`, `53/udp` or `icmp`, for the network's rules. */
    port: z.string().max(32).optional(),
  }),
  reply: z.object({
    revision: revisionSchema,
    ok: z.boolean(),
    /** No error is known, but not every step could be checked. `ok` is false then. */
    isUnknown: z.literal(true).optional(),
    /** Index of the first step that is wrong, or else unknown. Errors of later steps may only follow from it. */
    firstWrong: z.int().optional(),
    steps: z.array(explainStepSchema),
  }),
  idempotent: true,
  timeoutMs: 8_000,
});

/** Digests of a network's endpoints in the registry's memory, to compare them with the store. */
export const registryViewContract = registryContract('view', {
  description:
    'Returns digests of the registry’s view of a network and its endpoints, and with `bucket` the records behind one digest.',
  request: z.strictObject({
    /** The network's id. */
    network: referenceSchema,
    bucket: z.int().min(0).max(63).optional(),
  }),
  reply: z.object({
    digests: z.array(z.string()),
    /** Ids, each with the revision of its record. */
    entries: z.array(z.tuple([z.string(), revisionSchema])).optional(),
  }),
  idempotent: true,
});
export const reloadViewContract = registryContract('reload-view', {
  description: 'Lets the registry read the state from the store again.',
  request: z.strictObject({}),
  reply: z.object({ revision: revisionSchema }),
  idempotent: true,
  timeoutMs: 30_000,
});
