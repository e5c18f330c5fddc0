// Requests to the agent of one host, each on a subject of that host.

import * as z from 'zod';
import { snapshotMarksShape } from '@skein/share';
import { agentContract } from './contract';
import { agentFaultSchema } from './faults';
import { idSchema, revisionSchema } from './names';
import { page } from './page';
import { triedWaySchema } from './reachability';
import {
  digestSchema,
  shareDeltaSchema,
  shareEndpointSchema,
  shareServiceSchema,
  shareSchema,
} from './share';

/** Fencing token of the active registry. An agent refuses a push with a lower token than it has seen. */
const fencing = revisionSchema.optional();

/** Maximum number of parts of one push that an agent stores. */
export const maxPushChunks = 256;

/**
 * The registry sends a host its share. The agent answers after it has programmed the kernel, which acknowledges the
 * revision. A delta applies only if the agent has programmed revision `base`; otherwise it changes nothing and answers
 * `snapshotWanted`.
 */
export const programContract = agentContract('program', {
  description: 'Programs the share of the committed state that concerns this host.',
  request: z.discriminatedUnion('kind', [
    z.strictObject({
      kind: z.literal('snapshot'),
      fencing,
      ...snapshotMarksShape,
      revision: revisionSchema,
      digest: digestSchema,
      share: shareSchema,
    }),
    z.strictObject({
      kind: z.literal('delta'),
      fencing,
      base: revisionSchema,
      revision: revisionSchema,
      /** Digest of the share after the delta. */
      digest: digestSchema,
      delta: shareDeltaSchema,
    }),
    /**
     * One chunk of a snapshot or delta that is too large for one message. Chunks are sent in
     * order, each after the answer to the one before.
     */
    z.strictObject({
      kind: z.literal('part'),
      fencing,
      ...snapshotMarksShape,
      /** For a delta. Absent: the chunks are a snapshot. */
      base: revisionSchema.optional(),
      revision: revisionSchema,
      digest: digestSchema,
      /** Starts at 1. */
      part: z.int().min(1),
      parts: z.int().min(1).max(maxPushChunks),
      delta: shareDeltaSchema,
    }),
  ]),
  reply: z.object({
    host: idSchema,
    bootId: z.string(),
    programmed: revisionSchema,
    digest: digestSchema,
    snapshotWanted: z.boolean(),
    /** Everything that could not be programmed. The rest was programmed. */
    faults: z.array(agentFaultSchema),
    /** Nothing is programmed yet: the agent has this many chunks and waits for the next one. */
    partsHeld: z.int().optional(),
    /** The agent is still ending connections that a policy forbids. */
    isEnding: z.boolean().optional(),
  }),
  idempotent: true,
  /** Larger pushes, or those above the NATS server's limit, are sent in chunks. */
  maxBodyBytes: 4 * 1_048_576,
});

export const connectionsEndedContract = agentContract('connections-ended', {
  description:
    'Answers when this host has ended the connections that the policy of a network forbids.',
  request: z.strictObject({ networkId: idSchema }),
  reply: z.object({}),
  idempotent: true,
});

/** Only the host knows whether the container has started again while no manager answered, so only the host releases its addresses. */
export const releaseKeptContract = agentContract('release-kept', {
  description:
    'Releases the addresses that this host keeps for a stopped container, unless it has started again.',
  request: z.strictObject({ endpointId: idSchema }),
  reply: z.object({ isReleased: z.boolean() }),
  idempotent: true,
});

export const reportEndpointsContract = agentContract('report-endpoints', {
  description:
    'Lists the endpoints that this host has programmed, so that a restored store can keep them.',
  request: z.strictObject(page),
  reply: z.object({
    /** Absent: the agent has not been sent a share since the host booted, or could not save it. */
    endpoints: z.array(shareEndpointSchema).optional(),
    cursor: z.string().optional(),
  }),
  idempotent: true,
});

export const reportedServiceSchema = shareServiceSchema.pick({
  id: true,
  networkId: true,
  name: true,
  addresses: true,
});
export type ReportedService = z.output<typeof reportedServiceSchema>;

export const reportServicesContract = agentContract('report-services', {
  description:
    'Lists the addresses of the services that this host has programmed, so that a restored store can keep them.',
  request: z.strictObject(page),
  reply: z.object({ services: z.array(reportedServiceSchema), cursor: z.string().optional() }),
  idempotent: true,
});

export const rowSchema = z.object({
  networkId: idSchema,
  /** `balancer`: from a service address to those of its backends. Only for `keys`. */
  kind: z.enum(['fdb', 'neighbor', 'link', 'balancer']),
  key: z.string(),
  value: z.string(),
});

/** The rows that fit into an agent's answer. If it has this many, more may exist. */
export const maxStatusRows = 5_000;

export const agentStatusContract = agentContract('status', {
  description:
    'Returns what this host has programmed: the revision, networks, kernel entries and the number of repairs.',
  request: z.strictObject({
    network: z.string().max(64).optional(),
    rows: z.boolean().default(false),
    /** With `rows`: only those with these MACs, addresses or names of links. */
    keys: z.array(z.string().max(64)).max(256).optional(),
  }),
  reply: z.object({
    host: idSchema,
    bootId: z.string(),
    programmed: revisionSchema,
    digest: digestSchema,
    networks: z.array(
      z.object({ id: idSchema, name: z.string(), netns: z.string(), endpoints: z.int() }),
    ),
    /** Number of changes that the reconciler made because the kernel state had drifted, by kind. */
    repairs: z.record(z.string(), z.int()),
    /** The members as this host's gossip sees them, including itself. */
    members: z.array(
      z.object({
        host: z.string(),
        state: z.string(),
        incarnation: z.int(),
        /** Smoothed round-trip time of its own probes. Absent until one was answered directly. */
        rttMs: z.number().optional(),
        rttVarianceMs: z.number().optional(),
        udpBlocked: z.literal(true).optional(),
      }),
    ),
    /** Local health of its gossip, as in SWIM's Lifeguard: 0 is healthy. */
    localHealth: z.int().optional(),
    rows: z.array(rowSchema).optional(),
    /** What could not be programmed in the requested networks or on the whole host. */
    faults: z.array(agentFaultSchema).optional(),
    /** With rows: the latest results of probing the paths to other hosts. */
    ways: z.array(triedWaySchema).optional(),
    /**
     * With rows: frames that the filters have dropped since they were created, by network, and those from hosts that
     * are in no network.
     */
    dropped: z.object({ networks: z.record(z.string(), z.int()), strangers: z.int() }).optional(),
  }),
  idempotent: true,
});
