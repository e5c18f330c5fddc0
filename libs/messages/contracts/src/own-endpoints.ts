// Requests of a host to `registry` about its own endpoints: the networks that it may use, and the endpoints of its
// container engine. The host's credential allows these requests only for the host itself.

import * as z from 'zod';
import {
  dockerNetworkLabel,
  listingsSchema,
  maxListingBytes,
  sharedOptionsShape,
  stampSchema,
} from '@skein/share';
import { registryContract } from './contract';
import { endpointFaultSchema, programmedShape } from './faults';
import { createNetworkContract } from './ipam';
import { longListReply, longListRequest } from './long-list';
import { withMaxBytes, withMaxEntries } from './maximums';
import {
  addressSchema,
  cidrSchema,
  endpointNameSchema,
  idSchema,
  givenLabelsSchema,
  labelsSchema,
  macSchema,
  nameSchema,
  newEndpointNameSchema,
  newMacSchema,
  referenceSchema,
  revisionSchema,
  timeSchema,
} from './names';
import { endpointViewSchema } from './registry';
import {
  checkFaultsSchema,
  checksSchema,
  containerSchema,
  defaultRoutesSchema,
  engineSchema,
  hostPortsSchema,
  keptAsSchema,
  networkRecordSchema,
  sandboxSchema,
  subnetRecordSchema,
  unreadySchema,
} from './state';

const speaker = 'host';
/** An endpoint has one check for each service that it backs, which is far fewer. */
const maxChecks = 1_024;
const waitMs = z.int().min(0).max(8_000).default(3_000);

/**
 * What a host is told of a network before it has an endpoint there: name, subnets, options and labels, but no other endpoints
 * (P5).
 */
export const enrolledNetworkSchema = z.object({
  id: idSchema,
  name: nameSchema,
  subnets: z.array(subnetRecordSchema),
  internal: z.boolean(),
  ...sharedOptionsShape,
  labels: labelsSchema,
});
export type EnrolledNetwork = z.output<typeof enrolledNetworkSchema>;

export const enrolmentContract = registryContract('enrolment', {
  description: 'Lists the networks on which this host may have endpoints, by its labels.',
  request: z.strictObject({
    host: idSchema,
    /** Lists only this network, or fails with the reason why the host cannot use it. */
    network: referenceSchema.optional(),
    ...longListRequest,
  }),
  speaker,
  reply: z.object({
    networks: z.array(enrolledNetworkSchema),
    /** Changes whenever the networks change. Heartbeats contain the mark that the host has. */
    mark: z.string(),
    ...longListReply,
  }),
  idempotent: true,
});

const readinessSchema = z.enum(['ready', ...unreadySchema.options]);
export type Readiness = z.output<typeof readinessSchema>;

/** What a runtime knows about the container of an endpoint. */
export const descriptionSchema = z.strictObject({
  name: newEndpointNameSchema.optional(),
  aliases: z.array(newEndpointNameSchema).max(16).optional(),
  service: newEndpointNameSchema.optional(),
  labels: givenLabelsSchema.optional(),
  container: containerSchema.optional(),
  sandbox: sandboxSchema.optional(),
  readiness: readinessSchema.optional(),
  isIpv6Disabled: z.literal(true).optional(),
  defaultRoutes: defaultRoutesSchema.optional(),
  hostPorts: hostPortsSchema.optional(),
  /** Null removes them. */
  listings: withMaxBytes(listingsSchema, maxListingBytes).nullish(),
  /** Replace all earlier results. */
  checks: withMaxEntries(checksSchema, maxChecks).optional(),
  checkFaults: withMaxEntries(checkFaultsSchema, maxChecks).optional(),
});
export type EndpointDescription = z.output<typeof descriptionSchema>;

export const attachOwnContract = registryContract('attach-own', {
  description:
    'Attaches an endpoint of the requesting host with an id that the host chooses. Repeating it with the same id returns the same endpoint.',
  request: z.strictObject({
    host: idSchema,
    network: referenceSchema,
    endpointId: idSchema,
    /** Absent: the agent moves the interface into `sandbox` itself. */
    engine: engineSchema.optional(),
    container: containerSchema.optional(),
    sandbox: sandboxSchema.optional(),
    name: newEndpointNameSchema.optional(),
    aliases: z.array(newEndpointNameSchema).max(16).optional(),
    addresses: z.array(addressSchema).max(8).optional(),
    /** Without `addresses`: the endpoint gets these if all are free and within `ranges`, and otherwise others. */
    preferredAddresses: z.array(addressSchema).min(1).max(8).optional(),
    families: z
      .array(z.enum(['ipv4', 'ipv6']))
      .min(1)
      .max(2)
      .optional(),
    /** Allocate addresses from these parts of subnets, if one is of the address's family. */
    ranges: z.array(cidrSchema).max(2).optional(),
    mac: newMacSchema.optional(),
    labels: givenLabelsSchema.optional(),
    waitMs,
  }),
  speaker,
  reply: z.object({
    endpoint: endpointViewSchema,
    ...programmedShape,
    faults: z.array(endpointFaultSchema),
  }),
  idempotent: true,
  timeoutMs: 8_000,
});

/** Names that other endpoints of the network already have. */
const taken = z.array(z.object({ name: endpointNameSchema, endpointId: idSchema }));

export const describeOwnContract = registryContract('describe-own', {
  description:
    'Updates names, labels, container, sandbox, readiness, default routes and health checks of an endpoint of the requesting host. Absent fields stay unchanged, but a request with container and aliases also removes an absent service. Names that other endpoints hold are shared with them, and returned.',
  request: z.strictObject({
    host: idSchema,
    network: referenceSchema,
    endpointId: idSchema,
    ...descriptionSchema.shape,
    /** How long the answer waits until the hosts of the network have programmed the endpoint. Default: not at all. */
    waitMs: z.int().min(0).max(30_000).optional(),
  }),
  speaker,
  reply: z.object({
    endpoint: endpointViewSchema,
    taken,
    revision: revisionSchema,
  }),
  idempotent: true,
});

export const detachOwnContract = registryContract('detach-own', {
  description:
    'Detaches an endpoint of the requesting host, and releases its addresses. Succeeds if there is no such endpoint.',
  request: z.strictObject({
    host: idSchema,
    network: referenceSchema,
    endpointId: idSchema,
    waitMs,
  }),
  speaker,
  reply: z.object({ wasAttached: z.boolean(), revision: revisionSchema }),
  idempotent: true,
  timeoutMs: 8_000,
});

export const maxEndedOfReport = 32;

export const reportUseContract = registryContract('report-use', {
  description:
    'Tells what the requesting host uses one of its addresses for. The report is ignored unless its version is higher than the stored one.',
  request: z.strictObject({
    host: idSchema,
    bootId: z.string().max(128),
    network: referenceSchema,
    addresses: z.array(cidrSchema).min(1).max(16),
    use: stampSchema,
    /** A container that is `starting` is refused where a new one would be, as on a drained host. */
    state: z.enum(['starting', 'running', 'stopped', 'released']),
    /** Only if it has stopped. */
    keptAs: keptAsSchema.optional(),
    endpointId: idSchema,
    mac: macSchema,
    engine: engineSchema.optional(),
    description: descriptionSchema,
    /** Other endpoints of the host whose containers have ended, and had this MAC or these names. */
    ended: z.array(idSchema).max(maxEndedOfReport).default([]),
    /** If the host no longer holds the addresses, it asks to get them again. */
    isClaim: z.literal(true).optional(),
  }),
  speaker,
  reply: z.object({ taken }),
  idempotent: true,
});

export const maxRunsOfReport = 200;
export const maxRunNameLength = 253;

/** The time for which a container had addresses, by the clock of its host. */
export const runSchema = z.object({
  endpointId: idSchema,
  networkId: idSchema,
  addresses: z.array(cidrSchema).min(1).max(16),
  name: z.string().max(maxRunNameLength).optional(),
  /** Absent: the history has the start already. */
  since: timeSchema.optional(),
  /** Absent: the container still runs. */
  until: timeSchema.optional(),
});
export type Run = z.output<typeof runSchema>;

export const reportRunsContract = registryContract('report-runs', {
  description:
    'Adds to the history the starts and stops of containers that the requesting host could not report in time. Returns the runs whose addresses do not belong to that host.',
  request: z.strictObject({ host: idSchema, runs: z.array(runSchema).max(maxRunsOfReport) }),
  speaker,
  reply: z.object({ refused: z.array(runSchema) }),
  idempotent: true,
});

export const runsRecordSchema = z.object({
  ...reportRunsContract.request.shape,
  request: z.string(),
});
export type RunsRecord = z.output<typeof runsRecordSchema>;

/** Absent: Docker. Each engine of a host has its own list of the networks that it uses. */
const engine = z.literal('podman').optional();

export const declareNetworkContract = registryContract('declare-network', {
  description:
    'Creates a network for the container engine of the requesting host. Returns an existing network with the same name and subnets.',
  request: z.strictObject({ host: idSchema, engine, network: createNetworkContract.request }),
  speaker,
  reply: z.object({ network: networkRecordSchema }),
  idempotent: true,
});

export { dockerNetworkLabel };

export function goesWithLastUser({ labels }: Pick<EnrolledNetwork, 'labels'>): boolean {
  return labels[dockerNetworkLabel] !== undefined;
}

export const useNetworksContract = registryContract('use-networks', {
  description:
    'Lists the networks with the label skein.docker-network that the engine of the requesting host has. Those that no host has are deleted.',
  request: z.strictObject({ host: idSchema, engine, networks: z.array(idSchema).max(4_096) }),
  speaker,
  reply: z.object({}),
  idempotent: true,
});

export const reportStartContract = registryContract('report-start', {
  description: 'Records that the agent of the requesting host has started a container by itself.',
  request: z.strictObject({ host: idSchema, name: z.string().max(1_024) }),
  speaker,
  reply: z.object({}),
  idempotent: false,
});
