// Refuses requests that etcd would refuse, with an error that names the field.

import { SkeinError, type Operation } from '@skein/contracts';
import { maxDepth, type Fault } from '@skein/store';
import type { TransactionRequest } from '@skein/store-client';

/** Operations, and compares, that etcd accepts in a transaction by default, without the two that each write needs itself. */
export const maxEtcdOperations = 128 - 2;

export function refuseFault(fault: Fault): void {
  if (fault === undefined) return;
  const { code, message, ...rest } = fault.refusal;
  throw new SkeinError(code, message, rest);
}

export function refuseLarge({ compare, success, failure }: Required<TransactionRequest>): void {
  const size = Math.max(compare.length, sizeOf(success), sizeOf(failure));
  if (size <= maxEtcdOperations) return;
  const message = `The transaction has ${size} operations or compares; an external etcd takes ${maxEtcdOperations}`;
  const facts = { operations: size, limit: maxEtcdOperations };
  throw new SkeinError('invalid_request', message, { field: 'success', facts });
}

/** As etcd counts: each level of nested transactions uses up the largest of its lists. */
function sizeOf(operations: readonly Operation[], depth = 1): number {
  if (depth > maxDepth) return operations.length;
  const nested = operations.map((operation) => {
    if (operation.type !== 'txn') return 0;
    const { compare, success, failure } = operation;
    return Math.max(compare.length, sizeOf(success, depth + 1), sizeOf(failure, depth + 1));
  });
  return operations.length + Math.max(0, ...nested);
}
