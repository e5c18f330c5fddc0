// Requests that only services of release 0.1 send. While a cluster is upgraded, services of today answer them.

import { errorBodySchema } from './each-contract';
import * as z from 'zod';
import { defineContract } from './contract';
import { requestKeySchema } from './idempotency';
import { allocateContract, maxBatch } from './ipam';
import { idSchema, referenceSchema } from './names';
import { endpointSpecSchema, endpointViewSchema } from './registry';

/** Of the registry, to `ipam`. Its writes are made by the registry itself where the answer says that they were not. */
export const allocateWithContract = defineContract({
  service: 'ipam',
  verb: 'allocate-with',
  description: 'As `allocate`, for registries of release 0.1.',
  request: allocateContract.request.extend({ rider: z.looseObject({}) }),
  reply: allocateContract.reply.extend({ isRiderWritten: z.boolean() }),
  idempotent: false,
});

/** Of the gateway, to the registry. */
export const gatheredAttachesContract = defineContract({
  service: 'registry',
  verb: 'create-endpoints-each',
  description: 'Attaches endpoints of several requests, for gateways of release 0.1.',
  request: z.strictObject({
    network: referenceSchema,
    attaches: z
      .array(
        z.strictObject({
          endpoint: endpointSpecSchema,
          request: z.string().min(1).max(128),
          once: requestKeySchema.optional(),
        }),
      )
      .min(1)
      .max(maxBatch),
    waitMs: z.int().min(0).max(30_000).default(3_000),
  }),
  reply: z.object({
    attached: z.array(
      z.discriminatedUnion('ok', [
        z.object({
          ok: z.literal(true),
          endpoint: endpointViewSchema,
          isReplayed: z.literal(true).optional(),
          faults: z.array(
            z.object({ endpointId: idSchema, code: z.string(), message: z.string() }),
          ),
        }),
        z.object({ ok: z.literal(false), error: errorBodySchema }),
      ]),
    ),
    behind: z.array(idSchema),
  }),
  idempotent: false,
  timeoutMs: 15_000,
});
