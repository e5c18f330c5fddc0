// Who has talked to whom in a network. Each host keeps its own flows, and the registry asks for them when somebody looks.

import * as z from 'zod';
import { fewerFlows, flowSchema, type Flow } from '@skein/share';
import { agentContract, registryContract } from './contract';
import { jsonBytes } from './message-size';
import { idSchema, referenceSchema } from './names';

/** In a host's table of one network, and in an answer. */
export const maxFlows = 3_000;
const maxFlowBytes = 800_000;

/** As `fewerFlows`, for one message. */
export function flowsInMessage(
  all: readonly Flow[],
  most = maxFlows,
): { flows: Flow[]; lost: number } {
  for (let limit = most; ; limit >>= 1) {
    const fewer = fewerFlows(all, limit);
    if (jsonBytes(fewer.flows) <= maxFlowBytes) return fewer;
  }
}

export const agentFlowsContract = agentContract('flows', {
  description: 'Lists the flows that this host has counted in a network.',
  request: z.strictObject({ networkId: idSchema }),
  reply: z.object({
    /** A flow that has passed is `allowed` here. */
    flows: z.array(flowSchema),
    /** The flows of its containers to service addresses, with the service as their destination. */
    called: z.array(flowSchema).optional(),
    /** Absent: the host does not collect in this network. */
    since: z.number().optional(),
    /** The network was collecting before this agent started. */
    isRestarted: z.boolean().optional(),
    missed: z.int(),
  }),
  idempotent: true,
});

/** How complete a list of flows is. */
export const flowCoverageSchema = z.object({
  /** The flows that the network's options let hosts count. */
  collected: z.enum(['all', 'denied', 'none']),
  /** When the first of the hosts that answered began to count. */
  since: z.number().optional(),
  /** Names of hosts whose agent has restarted lately, and has found no saved flows. */
  restarted: z.array(z.string()),
  /** Names of the network's hosts that are down or did not answer in time. Their flows are missing. */
  silent: z.array(z.string()),
  /** Connections and flows for which a host or this answer had no room. */
  missed: z.int(),
});
export type FlowCoverage = z.output<typeof flowCoverageSchema>;

export const flowListSchema = flowCoverageSchema.extend({
  flows: z.array(flowSchema),
  /** Only in a dry run of rules: the number of flows that they allow. */
  allowed: z.int().optional(),
});
export type FlowList = z.output<typeof flowListSchema>;

export const flowsContract = registryContract('flows', {
  description: 'Lists who has talked to whom in a network, with counts and verdicts.',
  request: z.strictObject({
    network: referenceSchema,
    /** Only flows that were denied, or would be. */
    denied: z.boolean().optional(),
    /** Each replica and each outside client by itself. */
    endpoints: z.boolean().optional(),
  }),
  reply: flowListSchema,
  idempotent: true,
  timeoutMs: 9_000,
});
