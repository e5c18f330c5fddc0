// Requests to the key-value store. Only the Raft leader answers them. Semantics are those of etcd v3 (one revision per
// transaction). Keys and values are text, so that they are readable in the NATS CLI.

import * as z from 'zod';
import { storeContract } from './contract';
import { revisionSchema, timeSchema } from './names';

export const maxKeyBytes = 1_024;
export const maxValueBytes = 512 * 1_024;
export const maxOperations = 2_048;

export const keySchema = z.string().max(maxKeyBytes);
const valueSchema = z.string().max(maxValueBytes);
export const leaseIdSchema = z.string().min(1).max(64);

/** One key as of one revision. `version` 0 and an empty value mark a deletion. */
export const keyValueSchema = z.object({
  key: z.string(),
  value: z.string(),
  createRevision: revisionSchema,
  modRevision: revisionSchema,
  version: z.int(),
  lease: leaseIdSchema.optional(),
});
export type KeyValue = z.output<typeof keyValueSchema>;

/**
 * `rangeEnd` is exclusive. `prefix: true` selects all keys that start with `key`. At most one of the two may be given.
 */
export const spanShape = {
  key: keySchema,
  rangeEnd: keySchema.optional(),
  prefix: z.boolean().optional(),
};

/** A client and its sequence number. The store executes each pair once and returns the same reply to repetitions. */
export const onceSchema = z.strictObject({
  client: z.string().min(1).max(64),
  sequence: z.int().min(1),
  /** All lower sequence numbers have been answered, so their stored replies can be deleted. */
  settledBelow: z.int().min(0).optional(),
});
const once = onceSchema.optional();

export const rangeShape = {
  ...spanShape,
  limit: z.int().min(0).max(10_000).optional(),
  /** Read the state at this revision. Absent or 0: the current one. */
  revision: revisionSchema.optional(),
  keysOnly: z.boolean().optional(),
  countOnly: z.boolean().optional(),
  descending: z.boolean().optional(),
  /** Sort before `limit` is applied. Absent: by key, ascending. Takes precedence over `descending`. */
  sort: z
    .strictObject({
      by: z.enum(['key', 'version', 'createRevision', 'modRevision', 'value']),
      order: z.enum(['ascending', 'descending']),
    })
    .optional(),
  /** Inclusive bounds; 0 or absent: none. They select keys but don't change `count`. */
  minModRevision: revisionSchema.optional(),
  maxModRevision: revisionSchema.optional(),
  minCreateRevision: revisionSchema.optional(),
  maxCreateRevision: revisionSchema.optional(),
};
/**
 * `linearizable` (default): confirm the leadership first. `lease`: like `linearizable`, but without that while the
 * leader's lease is valid. `bounded`: from a replica that is at most `maxStalenessMs` behind. `stale`: from memory, at
 * once.
 */
export const consistencySchema = z.enum(['linearizable', 'lease', 'bounded', 'stale']);

export const rangeRequestSchema = z.strictObject({
  ...rangeShape,
  consistency: consistencySchema.optional(),
  /** For `bounded`. Refused with `too_stale` if the replica is further behind. */
  maxStalenessMs: z.int().min(0).max(3_600_000).optional(),
});
/** A reply has at most about 700 KiB. A longer range ends early with `more`. */
export const rangeReplySchema = z.object({
  revision: revisionSchema,
  kvs: z.array(keyValueSchema),
  /** Number of keys in the span, regardless of the limit. */
  count: z.int(),
  more: z.boolean(),
});

const putShape = {
  key: keySchema,
  value: valueSchema,
  lease: leaseIdSchema.optional(),
  previous: z.boolean().optional(),
  /** Keep the key's current value (or lease). The key must exist, and `value` must be empty (`lease` absent). */
  ignoreValue: z.boolean().optional(),
  ignoreLease: z.boolean().optional(),
};
const deleteShape = { ...spanShape, previous: z.boolean().optional() };

export const compareSchema = z.strictObject({
  ...spanShape,
  target: z.enum(['version', 'createRevision', 'modRevision', 'value', 'lease']),
  operator: z.enum(['=', '!=', '<', '>']),
  value: z.union([valueSchema, z.int()]),
});
export type Compare = z.output<typeof compareSchema>;

const writeOrReadSchemas = [
  z.strictObject({ type: z.literal('put'), ...putShape }),
  z.strictObject({ type: z.literal('delete'), ...deleteShape }),
  z.strictObject({ type: z.literal('range'), ...rangeShape }),
] as const;

/** A nested transaction, at most four levels in all. Compares see the state before the outermost transaction. */
export interface TransactionOperation {
  type: 'txn';
  compare: readonly Compare[];
  success: readonly Operation[];
  failure: readonly Operation[];
}
export type Operation = z.output<(typeof writeOrReadSchemas)[number]> | TransactionOperation;

const branchSchema = z.lazy(() => z.array(operationSchema).max(maxOperations));
export const operationSchema: z.ZodType<Operation, Operation> = z.discriminatedUnion('type', [
  ...writeOrReadSchemas,
  z.strictObject({
    type: z.literal('txn'),
    compare: z.array(compareSchema).max(maxOperations),
    success: branchSchema,
    failure: branchSchema,
  }),
]);

const plainResultSchemas = [
  z.object({ type: z.literal('put'), previous: keyValueSchema.optional() }),
  z.object({
    type: z.literal('delete'),
    deleted: z.int(),
    previous: z.array(keyValueSchema).optional(),
  }),
  z.object({
    type: z.literal('range'),
    kvs: z.array(keyValueSchema),
    count: z.int(),
    more: z.boolean(),
  }),
] as const;
export type OperationResult =
  | z.output<(typeof plainResultSchemas)[number]>
  | { type: 'txn'; succeeded: boolean; results: OperationResult[] };
export const operationResultSchema: z.ZodType<OperationResult> = z.discriminatedUnion('type', [
  ...plainResultSchemas,
  z.object({
    type: z.literal('txn'),
    succeeded: z.boolean(),
    results: z.lazy(() => z.array(operationResultSchema)),
  }),
]);

export const transactionRequestSchema = z.strictObject({
  compare: z.array(compareSchema).max(maxOperations).default([]),
  success: z.array(operationSchema).max(maxOperations).default([]),
  failure: z.array(operationSchema).max(maxOperations).default([]),
  once,
});
export const transactionReplySchema = z.object({
  succeeded: z.boolean(),
  /** The store's revision after the request. Increased by one if anything was written. */
  revision: revisionSchema,
  results: z.array(operationResultSchema),
});

export const storeEventSchema = z.object({
  type: z.enum(['put', 'delete']),
  /** For a deletion: the key, the modRevision of the tombstone, an empty value and version 0. */
  kv: keyValueSchema,
  previous: keyValueSchema.optional(),
});
export type StoreEvent = z.output<typeof storeEventSchema>;

/** All events of one revision, in order, as a watch receives them. */
export const revisionEventsSchema = z.object({
  revision: revisionSchema,
  at: timeSchema,
  events: z.array(storeEventSchema),
});
export type RevisionEvents = z.output<typeof revisionEventsSchema>;

/**
 * Revisions from the store itself. They are not validated again, because that would take longer than processing them.
 */
const writtenRevisions = z
  .array(z.custom<z.output<typeof revisionEventsSchema>>())
  .meta({ description: 'Revisions and their events.' });

/**
 * Published by the leader on a watch's `deliver` subject. `after` is the revision that the receiver must have reached.
 * A revision that is too large for one message is split. Each message then starts with a chunk of
 * it, numbered by `part` from 1; all but the last contain nothing else and leave `through` at the
 * previous revision. `StoreClient` joins the chunks.
 */
export const watchMessageSchema = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('events'),
    watch: z.string(),
    after: revisionSchema,
    through: revisionSchema,
    revisions: writtenRevisions,
    part: z.int().min(1).optional(),
    /**
     * In a chunk without events: the previous value of the next event, which did not fit into one
     * message with it.
     */
    previous: keyValueSchema.optional(),
  }),
  z.object({
    kind: z.literal('progress'),
    watch: z.string(),
    after: revisionSchema,
    through: revisionSchema,
    /** The store is idle, and the next message may come this much later than usual. */
    restMs: z.int().min(0).optional(),
  }),
  z.object({
    kind: z.literal('canceled'),
    watch: z.string(),
    code: z.string(),
    compactRevision: revisionSchema.optional(),
  }),
]);
export type WatchMessage = z.output<typeof watchMessageSchema>;

export const rangeContract = storeContract('range', {
  description: 'Gets a key or a range of keys.',
  request: rangeRequestSchema,
  reply: rangeReplySchema,
  idempotent: true,
});
export const putContract = storeContract('put', {
  description: 'Puts a value into a key.',
  request: z.strictObject({ ...putShape, once }),
  reply: z.object({ revision: revisionSchema, previous: keyValueSchema.optional() }),
  idempotent: false,
});
export const deleteContract = storeContract('delete', {
  description: 'Deletes a key or a range of keys.',
  request: z.strictObject({ ...deleteShape, once }),
  reply: z.object({
    revision: revisionSchema,
    deleted: z.int(),
    previous: z.array(keyValueSchema).optional(),
  }),
  idempotent: false,
});
export const transactionContract = storeContract('txn', {
  description:
    'Runs a transaction: compares, then applies one of two lists of operations atomically, at one revision.',
  request: transactionRequestSchema,
  reply: transactionReplySchema,
  idempotent: false,
});
export const watchContract = storeContract('watch', {
  description:
    'Creates or renews a watch. Events are published to `deliver`, starting at the given revision, until the watch is canceled or expires.',
  request: z.strictObject({
    watch: z.string().min(1).max(64),
    ...spanShape,
    /** The first revision to send. Absent: only new ones. */
    fromRevision: revisionSchema.optional(),
    deliver: z.string().min(1).max(256),
    previous: z.boolean().optional(),
    /** Kinds of events to leave out. */
    filters: z
      .array(z.enum(['noput', 'nodelete']))
      .max(2)
      .optional(),
  }),
  reply: z.object({ revision: revisionSchema, renewWithinMs: z.int() }),
  idempotent: true,
});
export const closeWatchContract = storeContract('close-watch', {
  description: 'Cancels a watch.',
  request: z.strictObject({ watch: z.string().min(1).max(64) }),
  reply: z.object({}),
  idempotent: true,
});
export const grantLeaseContract = storeContract('grant-lease', {
  description: 'Grants a lease. Keys attached to it are deleted when it expires.',
  request: z.strictObject({
    ttlMs: z
      .int()
      .min(500)
      .max(86_400_000 * 30),
    lease: leaseIdSchema.optional(),
    once,
  }),
  reply: z.object({ lease: leaseIdSchema, ttlMs: z.int(), revision: revisionSchema }),
  idempotent: false,
});
export const keepAliveContract = storeContract('keep-alive', {
  description: 'Renews a lease for its full time-to-live.',
  request: z.strictObject({ lease: leaseIdSchema }),
  reply: z.object({ lease: leaseIdSchema, ttlMs: z.int() }),
  idempotent: true,
});
export const revokeLeaseContract = storeContract('revoke-lease', {
  description: 'Revokes a lease and deletes the keys attached to it.',
  request: z.strictObject({ lease: leaseIdSchema, once }),
  reply: z.object({ revision: revisionSchema, deleted: z.int() }),
  idempotent: false,
});
export const leaseRecordSchema = z.object({
  lease: leaseIdSchema,
  ttlMs: z.int(),
  /** Distinguishes the lease from an earlier one of the same name. */
  grant: z.int(),
  remainingMs: z.int(),
  keys: z.int(),
  /** Set for Skein's own leases. Users can't renew or revoke them, or attach keys to them. */
  owner: z.literal('skein').optional(),
});
export const leasesContract = storeContract('leases', {
  description: 'Lists leases and their remaining time.',
  request: z.strictObject({}),
  reply: z.object({
    leases: z.array(leaseRecordSchema),
  }),
  idempotent: true,
});
