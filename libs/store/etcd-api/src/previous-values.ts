// Previous values of any size. The store refuses a write whose previous values exceed one reply; it is then done without them, and
// they are read from the history.

import { SkeinError, type Operation, type OperationResult } from '@skein/contracts';
import { RangeRequest, type RequestOp } from '@skein/etcd-protocol';
import { wholeRange, type Read } from './whole-range';

export function isTooLargeForPrevious(thrown: unknown): boolean {
  const { code, field } = SkeinError.from(thrown);
  return code === 'payload_too_large' && field?.endsWith('previous') === true;
}

export function withoutPrevious(operations: readonly Operation[]): Operation[] {
  return operations.map((operation) => {
    if (operation.type === 'range') return operation;
    if (operation.type !== 'txn') return { ...operation, previous: false };
    const { success, failure } = operation;
    return { ...operation, success: withoutPrevious(success), failure: withoutPrevious(failure) };
  });
}

/** `before`: the revision before the transaction. */
export function withPrevious(
  operations: readonly RequestOp[],
  results: readonly OperationResult[],
  before: number,
  read: Read,
): Promise<OperationResult[]> {
  /** Deletions may overlap, and only the first finds a key. */
  const deleted = new Set<string>();
  const valuesOf = async (span: { key: Buffer; rangeEnd?: Buffer }) =>
    (await wholeRange(RangeRequest.fromPartial(span), before, read)).kvs;

  async function completed(
    operation: RequestOp,
    result: OperationResult,
  ): Promise<OperationResult> {
    const { requestPut, requestDeleteRange, requestTxn } = operation;
    if (result.type === 'txn' && requestTxn !== undefined) {
      const branch = result.succeeded ? requestTxn.success : requestTxn.failure;
      return { ...result, results: await all(branch, result.results) };
    }
    if (result.type === 'put' && requestPut?.prevKv === true) {
      const [previous] = await valuesOf(requestPut);
      return previous === undefined ? result : { ...result, previous };
    }
    if (result.type !== 'delete' || requestDeleteRange === undefined) return result;
    const previous = (await valuesOf(requestDeleteRange)).filter(({ key }) => !deleted.has(key));
    for (const { key } of previous) deleted.add(key);
    return requestDeleteRange.prevKv ? { ...result, previous } : result;
  }

  async function all(asked: readonly RequestOp[], found: readonly OperationResult[]) {
    const whole: OperationResult[] = [];
    for (const [at, result] of found.entries())
      whole.push(await completed(asked[at] ?? {}, result));
    return whole;
  }

  return all(operations, results);
}
