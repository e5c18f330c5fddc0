// A transaction that also writes the record of its request's idempotency key, so that both are committed or neither.

import {
  keys,
  transactionReplySchema,
  type IdempotencyRecord,
  type KeyValue,
  type Operation,
  type ReplyOf,
  type RequestKey,
  type RequestOf,
  type transactionContract,
} from '@skein/contracts';
import { readResults, type Store } from '@skein/store-client';

export type Transaction = Required<Omit<RequestOf<typeof transactionContract>, 'once'>>;
export type TransactionReply = ReplyOf<typeof transactionContract>;
export type AnsweredRecord = Extract<IdempotencyRecord, { state: 'answered' }>;

/** Runs an operation if a key holds this value, or does not exist. Otherwise reads the key. */
export function ifHeld(key: string, value: string | undefined, operation: Operation): Transaction {
  const expected =
    value === undefined
      ? ({ key, target: 'version', operator: '=', value: 0 } as const)
      : ({ key, target: 'value', operator: '=', value } as const);
  return { compare: [expected], success: [operation], failure: [{ type: 'range', key }] };
}

/** The transaction, with the record as its last operation. */
export function withRecord(
  { compare, success, failure }: Transaction,
  { key, request, lease }: RequestKey,
): Operation {
  const record = (succeeded: boolean): Operation => {
    // A repeated request reads the revision and the results from the history.
    const answer = { status: 200, headers: {}, body: { succeeded, revision: 0, results: [] } };
    const value: AnsweredRecord = { state: 'answered', request, answer, isCommitted: true };
    return { type: 'put', key: keys.idempotency(key), value: JSON.stringify(value), lease };
  };
  return {
    type: 'txn',
    compare,
    success: [...success, record(true)],
    failure: [...failure, record(false)],
  };
}

/** The reply to the transaction without its record. */
export function replyWithoutRecord({ revision, results }: TransactionReply): TransactionReply {
  const [own] = results;
  if (own?.type !== 'txn') throw new Error('The store did not answer the transaction');
  return { succeeded: own.succeeded, revision, results: own.results.slice(0, -1) };
}

/** The reply to an earlier transaction. Throws `request_superseded` if the history no longer has its results. */
export async function earlierReply(
  { answer, isCommitted }: AnsweredRecord,
  { modRevision: revision }: Pick<KeyValue, 'modRevision'>,
  { success, failure }: Transaction,
  store: Pick<Store, 'range'>,
): Promise<TransactionReply> {
  const reply = transactionReplySchema.parse(answer.body);
  if (isCommitted !== true) return reply;
  const operations = reply.succeeded ? success : failure;
  const results = await readResults(operations, revision, (request) => store.range(request));
  return { ...reply, revision, results };
}
