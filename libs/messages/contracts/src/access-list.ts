// Everybody who can get into a cluster, and the removal of a person.

import * as z from 'zod';
import { roles } from './access';
import { authorSchema } from './author';
import { idSchema, timeSchema } from './names';
import { causeSchema } from './state';

export const personSchema = z.string().trim().min(1).max(64);

export const accessEntrySchema = z.object({
  kind: z
    .enum([
      'token',
      'join-token',
      'device',
      'nats-credentials',
      'configured-token',
      'rootless-user',
    ])
    .meta({
      description:
        "`configured-token`: it is in the gateway's settings, as that of root is. `rootless-user`: root on a host has admitted the containers of this account to a network.",
    }),
  id: z.string(),
  /** A join token has the name of its host, if it is for one. */
  name: z.string().optional(),
  role: z.enum(roles).optional(),
  /** Only for a device or a rootless user. */
  network: z.string().optional(),
  /** Only for a rootless user. */
  host: z.string().optional(),
  /** The label `owner` of a device. */
  owner: z.string().optional(),
  /** Absent: an earlier release has created it. */
  author: authorSchema.optional(),
  createdAt: timeSchema.optional(),
  expiresAt: timeSchema.optional(),
  /** Absent: never, or not known. NATS reports no uses. */
  lastUsedAt: timeSchema.optional(),
});
export type AccessEntry = z.output<typeof accessEntrySchema>;

export const accessRemovalRequestSchema = z.strictObject({
  keep: z.array(z.string().trim().min(1).max(320)).max(1_000).default([]).meta({
    description: 'What stays. Each is an id, a name that only one entry has, or `NETWORK/DEVICE`.',
  }),
  dryRun: z.boolean().default(false),
});
export type AccessRemovalRequest = z.output<typeof accessRemovalRequestSchema>;

export const accessRemovalSchema = z.object({
  /** With `dryRun`: what would be removed. */
  removed: z.array(accessEntrySchema),
  kept: z.array(accessEntrySchema),
  /** What Skein cannot take back, or cannot tell, each with the operator's step. */
  remaining: z.array(z.object({ what: z.string(), step: z.string() })),
  /** These hosts may still let a removed device in. Absent: none. */
  unconfirmedHosts: z.array(z.string()).optional(),
});
export type AccessRemoval = z.output<typeof accessRemovalSchema>;

/** Managers sign credentials for NATS by themselves. The record only lets operators see them. */
export const natsCredentialRequestSchema = z.strictObject({
  name: personSchema,
  expiresAt: timeSchema,
});
export const natsCredentialRecordSchema = z.object({
  ...natsCredentialRequestSchema.shape,
  id: idSchema,
  created: causeSchema,
});
export type NatsCredentialRecord = z.output<typeof natsCredentialRecordSchema>;
