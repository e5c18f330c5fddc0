// Checks requests like etcd, in the same order, so that clients get the same errors. See v3rpc/key.go of etcd.

import type {
  Compare,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from '@skein/etcd-protocol';
import { etcdErrors } from './errors';

/** Compares, operations of the success branch, and those of the failure branch. Nested transactions share it. */
export const maxTxnOperations = 128;

export function checkRange({ key, sortOrder, sortTarget }: RangeRequest): void {
  demandKey({ key });
  if (sortOrder < 0 || sortOrder > 2 || sortTarget < 0 || sortTarget > 4)
    throw etcdErrors.invalidSort();
}

export function checkPut({ key, value, lease, ignoreValue, ignoreLease }: PutRequest): void {
  demandKey({ key });
  if (ignoreValue && value.length > 0) throw etcdErrors.valueProvided();
  if (ignoreLease && lease !== 0n) throw etcdErrors.leaseProvided();
}

export function demandKey({ key }: Pick<Compare | DeleteRangeRequest, 'key'>): void {
  if (key.length === 0) throw etcdErrors.emptyKey();
}

export function checkTransaction(request: TxnRequest): void {
  checkOperations(request, maxTxnOperations);
  writesOf(request.success);
  writesOf(request.failure);
}

function checkOperations({ compare, success, failure }: TxnRequest, limit: number): void {
  const count = Math.max(compare.length, success.length, failure.length);
  if (count > limit) throw etcdErrors.tooManyOperations();
  compare.forEach(demandKey);
  for (const operation of [...success, ...failure]) checkOperation(operation, limit - count);
}

function checkOperation(operation: RequestOp, limit: number): void {
  const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation;
  if (requestRange !== undefined) checkRange(requestRange);
  else if (requestPut !== undefined) checkPut(requestPut);
  else if (requestDeleteRange !== undefined) demandKey(requestDeleteRange);
  else if (requestTxn !== undefined) checkOperations(requestTxn, limit);
  else throw etcdErrors.keyNotFound();
}

interface Writes {
  /** Keys as Latin-1 text, which keeps the order of their bytes. */
  readonly puts: Set<string>;
  readonly deletions: DeleteRangeRequest[];
}

/** Throws if two operations that can both run write the same key. Several deletions may overlap. */
function writesOf(operations: readonly RequestOp[]): Writes {
  const deletions = operations.flatMap(({ requestDeleteRange }) => requestDeleteRange ?? []);
  const puts = new Set<string>();
  const add = (key: string, isExclusive = false): void => {
    if ((puts.has(key) && !isExclusive) || deletions.some((each) => deletes(each, key)))
      throw etcdErrors.duplicateKey();
  };
  for (const { requestTxn } of operations) {
    if (requestTxn === undefined) continue;
    const success = writesOf(requestTxn.success);
    const failure = writesOf(requestTxn.failure);
    for (const key of success.puts) add(key);
    for (const key of success.puts) puts.add(key);
    // Only one of the two branches runs.
    for (const key of failure.puts) add(key, success.puts.has(key));
    for (const key of failure.puts) puts.add(key);
    deletions.push(...success.deletions, ...failure.deletions);
  }
  for (const { requestPut } of operations) {
    if (requestPut === undefined) continue;
    const key = requestPut.key.toString('latin1');
    add(key);
    puts.add(key);
  }
  return { puts, deletions };
}

function deletes({ key, rangeEnd }: DeleteRangeRequest, put: string): boolean {
  const from = key.toString('latin1');
  if (rangeEnd.length === 0) return put === from;
  const end = rangeEnd.toString('latin1');
  return put >= from && (end === '\0' || put < end);
}
