// Several requests to the store in one message, executed in order. Each has its own sequence number, revision and
// result. Clients send all requests of one iteration this way.

import { errorBodySchema } from './each-contract';
import * as z from 'zod';
import { storeContract } from './contract';
import { deleteContract, putContract, rangeContract, transactionContract } from './store';

/** The contracts whose requests can be batched, by their `type`. */
export const batchedContracts = {
  put: putContract,
  delete: deleteContract,
  txn: transactionContract,
  range: rangeContract,
} as const;
export type BatchedType = keyof typeof batchedContracts;

export const maxBatchRequests = 512;
/**
 * Maximum characters of the requests in a batch, and of their replies. Stays below a payload limit of 1 MiB for any
 * text, since a character takes at most six bytes of JSON. A single larger request is allowed.
 */
export const maxBatchCharacters = 160 * 1_024;

/** A request with its `type`. Each is validated separately, so that an invalid one doesn't affect the others. */
const batchedRequestSchema = z.looseObject({ type: z.enum(['put', 'delete', 'txn', 'range']) });

export const batchedReplySchema = z.discriminatedUnion('ok', [
  z.object({ ok: z.literal(true), reply: z.unknown() }),
  z.object({
    ok: z.literal(false),
    error: errorBodySchema,
  }),
  /**
   * The reply did not fit into the message: send the request again alone. A write with a sequence number is still
   * executed only once.
   */
  z.object({ ok: z.literal('alone') }),
]);
export type BatchedReply = z.output<typeof batchedReplySchema>;

export const batchContract = storeContract('batch', {
  description: 'Runs several puts, deletes, transactions and ranges. Each one has its own result.',
  request: z.strictObject({ requests: z.array(batchedRequestSchema).min(1).max(maxBatchRequests) }),
  reply: z.object({ replies: z.array(batchedReplySchema) }),
  idempotent: false,
});
