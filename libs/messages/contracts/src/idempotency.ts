// The record of a request with an `Idempotency-Key`: what is needed to recognize a repeated request and to return the
// same answer.

import * as z from 'zod';
import { storedEndpointSchema } from './stored-records';

/** SHA-256 in hexadecimal. */
const digestSchema = z.string().regex(/^[0-9a-f]{64}$/, 'expected 64 hexadecimal digits');

/** A request's key, its digest, and the lease after which the record is deleted. */
export const requestKeySchema = z.strictObject({
  key: digestSchema,
  request: digestSchema,
  lease: z.string().min(1).max(64),
});
export type RequestKey = z.output<typeof requestKeySchema>;

export const idempotencyRecordSchema = z.discriminatedUnion('state', [
  z.object({
    state: z.literal('claimed'),
    request: z.string(),
    owner: z.string(),
    at: z.int(),
    /** Id of the request that took the lock. Absent in a `refusedRecord`. */
    requestId: z.string().optional(),
    /** Revision of the lock. Written when a repetition resumes the request. */
    resumedFrom: z.int().optional(),
    /** In a `refusedRecord`: the digest of the refused request, and its error. */
    refusal: z.object({ request: z.string(), error: z.unknown() }).optional(),
  }),
  z.object({
    state: z.literal('answered'),
    request: z.string(),
    answer: z.object({
      status: z.int(),
      headers: z.record(z.string(), z.string()),
      body: z.unknown(),
    }),
    /** Written by the transaction that it answers, before its revision and results were known. */
    isCommitted: z.literal(true).optional(),
  }),
  /** Written by the same transaction that attached the endpoint, so the two can never differ. */
  z.object({ state: z.literal('attached'), request: z.string(), endpoint: storedEndpointSchema }),
]);
export type IdempotencyRecord = z.output<typeof idempotencyRecordSchema>;

/**
 * An attach was refused. An earlier attach with the same key that is still pending can't succeed any more. Any request
 * may follow.
 */
export const refusedRecord = {
  state: 'claimed',
  request: 'refused',
  owner: 'refused',
  at: 0,
} as const satisfies IdempotencyRecord;
export const isRefusedRecord = (record: IdempotencyRecord): boolean =>
  record.state === 'claimed' && record.owner === refusedRecord.owner;
