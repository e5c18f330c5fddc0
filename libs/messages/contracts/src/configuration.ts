// What `skein export`, `diff` and `apply` need of the managers: the settings that operators have
// made, and a verdict on a list of requests.

import { publishedPortSchema, serviceOptionsSchema } from '@skein/share';
import * as z from 'zod';
import { ipamContract, registryContract } from './contract';
import { networkFaultSchema } from './faults';
import { cidrSchema, endpointNameSchema, referenceSchema, revisionSchema } from './names';
import { page, pageReply } from './page';
import { networkRecordSchema, policyRecordSchema, serviceRecordSchema } from './state';

const serviceSettingsSchema = z.object({
  name: endpointNameSchema,
  /** Absent: an operator has only published ports for it. */
  declaration: z
    .object({
      options: serviceOptionsSchema.optional(),
      labels: serviceRecordSchema.shape.labels,
      revision: revisionSchema,
    })
    .optional(),
  ports: z.array(publishedPortSchema),
});

const networkSettingsSchema = z.object({
  network: networkRecordSchema,
  revision: revisionSchema,
  rules: policyRecordSchema.shape.rules,
  rulesRevision: revisionSchema,
  services: z.array(serviceSettingsSchema),
  /** The lists are too long for this answer. */
  deviceCount: z.int(),
  recordCount: z.int(),
  /** Compose has created the network, and no operator has changed it or added to it. */
  isOnlyOfCompose: z.boolean(),
  /** Stopped containers count too. */
  hasContainers: z.boolean(),
  /** Why hosts cannot program the network, or a port of these services. */
  hostFaults: z.array(networkFaultSchema),
});
export type NetworkSettingsView = z.output<typeof networkSettingsSchema>;

export const listNetworkSettingsContract = registryContract('list-network-settings', {
  description:
    'Lists what operators have set in each network, without the effects of containers and their labels.',
  request: z.strictObject({ network: referenceSchema.optional(), ...page }),
  reply: z.object({ networks: z.array(networkSettingsSchema), ...pageReply }),
  idempotent: true,
});

export const poolSettingsContract = ipamContract('pool-settings', {
  description: 'Returns the settings by which ipam chooses subnets and addresses.',
  request: z.strictObject({}),
  reply: z.object({
    pools: z.array(z.object({ cidr: cidrSchema, prefixLength: z.int() })),
    excluded: z.array(cidrSchema),
    restMs: z.int(),
  }),
  idempotent: true,
});

const plannedRequestSchema = z.strictObject({
  method: z.enum(['POST', 'PATCH', 'DELETE']),
  path: z.string().max(4_096).meta({ description: 'With its query.' }),
  body: z.record(z.string(), z.unknown()).optional(),
});
export type PlannedRequest = z.output<typeof plannedRequestSchema>;

/** Enough to publish the most ports that a cluster can have one by one, and to close as many. */
const maxPlannedRequests = 50_000;

export const planSchema = z.strictObject({
  requests: z.array(plannedRequestSchema).max(maxPlannedRequests),
  checkRole: z
    .boolean()
    .optional()
    .meta({ description: "Also refuse a request that the caller's role does not allow." }),
});

export const planVerdictSchema = z.object({
  refusal: z
    .object({
      request: z.int().meta({ description: 'The index of the request.' }),
      code: z.string(),
      message: z.string(),
      field: z.string().optional(),
      facts: z.record(z.string(), z.unknown()).optional(),
    })
    .optional(),
});
export type PlanVerdict = z.output<typeof planVerdictSchema>;
