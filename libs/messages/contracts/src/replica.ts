// Requests that every replica answers, leader or not, and without a quorum: its status, reads with a chosen
// consistency, the hash of its state, backups, and recovery by an operator.

import * as z from 'zod';
import { backupHeaderSchema } from './backup';
import { clusterStatusSchema, configurationSchema } from './consensus';
import { replicaContract } from './contract';
import { idSchema, revisionSchema } from './names';
import { rangeReplySchema, rangeRequestSchema } from './store';

/** Maximum size of a backup piece in one answer, before base64. */
export const maxBackupPieceBytes = 512 * 1_024;

export const replicaStatusContract = replicaContract('status', {
  description: 'Returns the status of this replica, as reported by itself.',
  request: z.strictObject({}),
  reply: clusterStatusSchema,
  idempotent: true,
});

export const replicaRangeContract = replicaContract('range', {
  description: 'Reads from this replica with the given `consistency`.',
  request: rangeRequestSchema,
  reply: rangeReplySchema,
  idempotent: true,
});

/**
 * Replicas that have applied the same number of entries have equal hashes. The points allow comparing replicas that
 * have not.
 */
export const replicaHashContract = replicaContract('hash', {
  description: "Returns the rolling hash of this replica's state, now and at recent log indexes.",
  request: z.strictObject({}),
  reply: z.object({
    replicaId: idSchema,
    appliedIndex: z.int(),
    revision: revisionSchema,
    hash: z.string(),
    points: z.array(
      z.object({ appliedIndex: z.int(), revision: revisionSchema, hash: z.string() }),
    ),
  }),
  idempotent: true,
});

/**
 * The whole state at one moment, in pieces. The first request has offset 0 and no backup. The answer names the backup,
 * which the replica keeps for a minute after the last request. Each piece can be requested again.
 */
export const backupContract = replicaContract('backup', {
  description: "Returns one part of a backup of this replica's applied state.",
  request: z.strictObject({ backup: idSchema.optional(), offset: z.int().min(0) }),
  reply: z.object({
    backup: idSchema,
    header: backupHeaderSchema,
    offset: z.int(),
    /** Base64. At most `maxBackupPieceBytes` before encoding. */
    data: z.string(),
    done: z.boolean(),
    /** With `done`: the total size in bytes, and its SHA-256 in hexadecimal. */
    size: z.int().optional(),
    sha256: z.string().optional(),
  }),
  idempotent: true,
  timeoutMs: 30_000,
});

/**
 * For a permanently lost quorum. `preview` changes nothing and returns what this replica has, and a token. `confirm`
 * with that token makes this replica the only voter of a new epoch. Entries that only the lost replicas had are lost,
 * so preview every survivor and confirm on the one that has the most. Refused with `quorum_present` while a leader is
 * heard, unless `force` is set.
 */
export const recoverContract = replicaContract('recover', {
  description:
    'Recovers from a permanent loss of quorum: makes this replica the only voter of a new epoch.',
  request: z.strictObject({
    action: z.enum(['preview', 'confirm']),
    /** From the preview. Refused with `preview_outdated` if log or configuration have changed since. */
    token: z.string().min(1).max(128).optional(),
    force: z.boolean().optional(),
  }),
  reply: z.object({
    replicaId: idSchema,
    clusterId: idSchema,
    /** The current epoch, and the next one (after `confirm`: the new one). */
    epoch: z.int(),
    nextEpoch: z.int(),
    term: z.int(),
    lastIndex: z.int(),
    lastTerm: z.int(),
    commitIndex: z.int(),
    appliedIndex: z.int(),
    revision: revisionSchema,
    /** The current configuration. After `confirm`: the new one. */
    configuration: configurationSchema,
    /** Members heard within the last election timeout, including this replica. */
    heard: z.array(idSchema),
    isRecovering: z.boolean(),
    confirmed: z.boolean(),
    token: z.string().optional(),
  }),
  idempotent: false,
  timeoutMs: 10_000,
});

const keySchema = z
  .string()
  .regex(/^[A-Za-z0-9+/]{43}=$/, 'expected 32 bytes in base64')
  .describe('32 bytes in base64');

export const unlockContract = replicaContract('unlock', {
  description: 'Unlocks the encrypted log of a replica. A wrong key is refused with `wrong_key`.',
  request: z.strictObject({ key: keySchema }),
  reply: z.object({ replicaId: idSchema, wasLocked: z.boolean() }),
  idempotent: true,
  timeoutMs: 30_000,
});

/**
 * `data` creates a new data key for everything written from now on. `unlock` wraps the data keys with a new key of the
 * operator.
 */
export const rotateKeyContract = replicaContract('rotate-key', {
  description: "Rotates the key of a replica's encrypted log.",
  request: z.discriminatedUnion('kind', [
    z.strictObject({ kind: z.literal('data') }),
    z.strictObject({ kind: z.literal('unlock'), newKey: keySchema }),
  ]),
  reply: z.object({ replicaId: idSchema, kind: z.enum(['data', 'unlock']) }),
  idempotent: false,
  timeoutMs: 30_000,
});
