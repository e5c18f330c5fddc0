// Access tokens for people and programs that use the gateway: the stored record and what is shown of it. The secret is
// shown once. Only its digest is stored.

import * as z from 'zod';
import { anyCaseNameSchema, idSchema, timeSchema } from './names';
import { causeSchema } from './state';

/** In ascending order: each role may do everything that the earlier ones may. */
export const roles = ['viewer', 'operator', 'admin'] as const;
export type Role = (typeof roles)[number];

/** SHA-256 of a token, in hexadecimal. */
export const tokenDigestSchema = z
  .string()
  .regex(/^[0-9a-f]{64}$/, 'expected the SHA-256 digest of a token in hexadecimal');

export const maxTokenRequestsPerSecond = 100_000;
export const maxTokenNetworks = 20;
const maxTokenPorts = 100;
const accessShape = {
  name: z.string().min(1).max(64),
  role: z.enum(roles),
  /** By name, so that it also has a network that is created again. Absent: the whole cluster. */
  networks: z.array(anyCaseNameSchema).min(1).max(maxTokenNetworks).optional(),
  /** The ports of hosts that a token with `networks` may publish. */
  ports: z.array(z.int().min(1).max(65_535)).max(maxTokenPorts).optional(),
  /** Further requests are refused as `overloaded`. Absent: the gateway's limit. */
  requestsPerSecond: z.int().min(1).max(maxTokenRequestsPerSecond).optional(),
  /** Larger bodies are refused. Absent: the gateway's limit. */
  maxBodyBytes: z.int().min(64).max(1_048_576).optional(),
};

export const accessRecordSchema = z.object({
  ...accessShape,
  id: idSchema,
  digest: tokenDigestSchema,
  created: causeSchema,
  /** Name of the token with which this one was created. */
  by: z.string(),
  /** Absent: it does not expire. */
  expiresAt: timeSchema.optional(),
});
export type AccessRecord = z.output<typeof accessRecordSchema>;

/** Stored separately from the token, so that using a token does not change its record. */
export const accessUseSchema = z.object({ at: timeSchema });

export const accessRequestSchema = z.strictObject({
  ...accessShape,
  /** Absent: it does not expire. */
  ttlMs: z
    .int()
    .min(1_000)
    .max(10 * 366 * 86_400_000)
    .optional(),
});
export type AccessRequest = z.output<typeof accessRequestSchema>;

export const accessViewSchema = accessRecordSchema.omit({ digest: true }).extend({
  state: z.enum(['usable', 'expired']),
  /** Accurate to about ten minutes. Absent: never used, or not yet reported. */
  lastUsedAt: timeSchema.optional(),
});
export type AccessView = z.output<typeof accessViewSchema>;
