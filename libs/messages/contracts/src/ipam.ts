// Requests to `ipam`: create and delete networks and subnets; allocate, release and audit addresses.

import * as z from 'zod';
import { sharedOptionsShape, type Held } from '@skein/share';
import { ipamContract } from './contract';
import { withMaxEntries } from './maximums';
import {
  addressSchema,
  cidrSchema,
  idSchema,
  givenLabelsSchema,
  macSchema,
  nameSchema,
  newNetworkNameSchema,
  referenceSchema,
  revisionSchema,
} from './names';
import { ifRevisionsSchema } from './precondition';
import { addressRecordSchema, exclusionSchema, networkRecordSchema } from './state';

export const maxBatch = 256;

/** Each host of a network gets all of them. */
const maxReserved = 4_096;

export const subnetSpecSchema = z.strictObject({
  cidr: cidrSchema,
  range: cidrSchema.optional(),
  gateway: addressSchema.optional(),
  reserved: withMaxEntries(z.record(nameSchema, addressSchema), maxReserved).optional(),
});

export const familySchema = z.enum(['ipv4', 'ipv6']);
const familiesSchema = z.array(familySchema).min(1).max(2);

export const networkSpecSchema = z.strictObject({
  name: newNetworkNameSchema,
  /** Absent: one subnet from the default pools. */
  subnets: z.array(subnetSpecSchema).max(16).optional(),
  /** Families without a given subnet get one from the default pools. */
  families: familiesSchema.optional(),
  /** Its subnets may overlap other networks, excluded prefixes and hosts' routes. */
  allowOverlap: z.boolean().optional(),
  attachable: z.boolean().default(true),
  internal: z.boolean().default(false),
  ...sharedOptionsShape,
  mtu: z.int().min(576).max(65_485).optional(),
  vni: z.int().min(1).max(0xffffff).optional(),
  labels: givenLabelsSchema.default({}),
});
export type NetworkSpec = z.output<typeof networkSpecSchema>;

const networkReplySchema = z.object({ network: networkRecordSchema, revision: revisionSchema });

export const createNetworkContract = ipamContract('create-network', {
  description: 'Creates a network: chooses id, VNI and, if none are given, a subnet.',
  request: networkSpecSchema,
  reply: networkReplySchema,
  idempotent: false,
});
export const deleteNetworkContract = ipamContract('delete-network', {
  description:
    'Deletes a network without endpoints; with force, also its endpoints on hosts that are down.',
  request: z.strictObject({
    network: referenceSchema,
    force: z.boolean().default(false),
    ifRevisions: ifRevisionsSchema,
  }),
  reply: z.object({ revision: revisionSchema, releasedEndpoints: z.int() }),
  idempotent: false,
});
export const addSubnetContract = ipamContract('add-subnet', {
  description: 'Adds a subnet to a network that is in use.',
  request: z.strictObject({
    network: referenceSchema,
    subnet: subnetSpecSchema,
    ifRevisions: ifRevisionsSchema,
  }),
  reply: networkReplySchema,
  idempotent: false,
});

const exclusionViewSchema = exclusionSchema.partial({ created: true }).extend({
  /** `configuration`: excluded in ipam's configuration, and can only be changed there. */
  excludedBy: z.enum(['configuration', 'store', 'route']),
  /** Name of the host that has the route. */
  host: z.string().optional(),
});
export const listExclusionsContract = ipamContract('list-exclusions', {
  description:
    'Lists prefixes that no network may use: excluded in the configuration or the store, or routed by a host.',
  request: z.strictObject({}),
  reply: z.object({ exclusions: z.array(exclusionViewSchema), revision: revisionSchema }),
  idempotent: true,
});
export const excludeContract = ipamContract('exclude', {
  description: 'Excludes a prefix from new networks. Refused if a network uses part of it.',
  request: z.strictObject({ cidr: cidrSchema, reason: z.string().max(256).optional() }),
  reply: z.object({ exclusion: exclusionSchema, revision: revisionSchema }),
  idempotent: true,
});
export const includeContract = ipamContract('include', {
  description: 'Ends the exclusion of a prefix.',
  request: z.strictObject({ cidr: cidrSchema }),
  reply: z.object({ exclusion: exclusionSchema, revision: revisionSchema }),
  idempotent: false,
});

export const allocationRequestSchema = z.strictObject({
  endpointId: idSchema,
  host: idSchema,
  bootId: z.string().max(64).optional(),
  /** Static addresses. Each family of the network without one gets an allocated address. */
  addresses: z.array(addressSchema).max(8).optional(),
  /** Allocate addresses of these families only. */
  families: familiesSchema.optional(),
  /** Allocate addresses from these ranges, if one is of the address's family. */
  ranges: z.array(cidrSchema).max(2).optional(),
  mac: macSchema.optional(),
});
export type AllocationRequest = z.output<typeof allocationRequestSchema>;
export const allocationSchema = z.object({
  endpointId: idSchema,
  /** With prefix length. */
  addresses: z.array(cidrSchema),
  mac: macSchema,
});

export const allocateContract = ipamContract('allocate', {
  description:
    'Allocates addresses and a MAC for each endpoint, all or nothing. Repeating it with the same endpoint ids returns the same addresses.',
  request: z.strictObject({
    network: referenceSchema,
    requests: z.array(allocationRequestSchema).min(1).max(maxBatch),
  }),
  reply: z.object({ allocations: z.array(allocationSchema), revision: revisionSchema }),
  idempotent: true,
});
export const releaseContract = ipamContract('release', {
  description: 'Releases all addresses of the endpoints. Ignores ids without addresses.',
  request: z.strictObject({
    network: referenceSchema,
    endpointIds: z.array(idSchema).min(1).max(maxBatch),
  }),
  reply: z.object({ released: z.int(), revision: revisionSchema }),
  idempotent: true,
});

export const usageContract = ipamContract('usage', {
  description: 'Returns the usage of each subnet of a network, and who holds which address.',
  request: z.strictObject({
    network: referenceSchema,
    limit: z.int().min(1).max(1_000).default(100),
    cursor: z.string().max(128).optional(),
  }),
  reply: z.object({
    networkId: idSchema,
    revision: revisionSchema,
    subnets: z.array(
      z.object({
        cidr: cidrSchema,
        /** Number of addresses that can be allocated. A string if it exceeds 2^53. */
        total: z.union([z.number(), z.string()]),
        used: z.int(),
        resting: z.int(),
        reserved: z.int(),
        pool: z
          .object({
            /** Like `total`, but only of the subnet's range. */
            size: z.union([z.number(), z.string()]),
            /** How many of these are free, or are spares of hosts that are up. */
            available: z.union([z.number(), z.string()]),
            /** Of the whole subnet. */
            held: z.object({
              containers: z.int(),
              services: z.int(),
              spares: z.int(),
              jobs: z.int(),
              stopped: z.int(),
              onDownHosts: z.int().optional(),
            }) satisfies z.ZodType<Held>,
          })
          .optional(),
      }),
    ),
    holders: z.array(addressRecordSchema),
    cursor: z.string().optional(),
  }),
  idempotent: true,
});

export const auditFindingSchema = z.object({
  /** `address_without_endpoint`, `actor_differs`, …: all kinds are in libs/addresses/audit. */
  kind: z.string(),
  /** The key, address, endpoint or name concerned. */
  subject: z.string(),
  networkId: z.string().optional(),
  host: z.string().optional(),
  message: z.string(),
  /**
   * `repairable`: a repair was not requested. `moved`: it changed before it could be repaired. `person`: needs a
   * decision by an operator.
   */
  outcome: z.enum(['repaired', 'repairable', 'moved', 'person']),
  /** What the repair does or did. */
  repair: z.string().optional(),
});
export type AuditFinding = z.output<typeof auditFindingSchema>;
export const auditContract = ipamContract('audit', {
  description:
    'Checks that the store is consistent and matches the actors and the hosts’ kernels. Checks differences twice, since it takes no lock. Repairs what is safe to repair if requested.',
  request: z.strictObject({
    network: referenceSchema.optional(),
    repair: z.boolean().default(false),
    /** An address or name without an endpoint is reported only if it is older than this. */
    graceMs: z.int().min(0).max(3_600_000).default(60_000),
    /** Maximum number of findings in the answer. The counts include all. */
    limit: z.int().min(1).max(1_000).default(200),
  }),
  reply: z.object({
    /** No differences are left. */
    ok: z.boolean(),
    revision: revisionSchema,
    /** 2 if the first check found anything. */
    looks: z.int(),
    examined: z.record(z.string(), z.int()),
    /** Hosts that are up but whose agents did not answer, so their kernels were not checked. */
    silent: z.array(z.string()),
    /** Number of findings by kind. */
    counts: z.record(z.string(), z.int()),
    repaired: z.int(),
    findings: z.array(auditFindingSchema),
  }),
  idempotent: true,
  timeoutMs: 30_000,
});
