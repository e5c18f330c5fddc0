// Validates requests independently of the state: keys, spans, numbers, compares, the depth and size of transactions,
// and duplicate writes. Errors name the field.

import { writesFault } from './footprint';
import {
  refuse,
  type Compare,
  type Fault,
  type Operation,
  type PutOperation,
  type SpanRequest,
  type StoreRequest,
  type TransactionOperation,
} from './types';

/** Operations of a transaction, including nested ones and all branches. */
export const maxOperations = 2_048;
/** Levels of nested transactions, including the outermost. */
export const maxDepth = 4;

/** The first error in a request, or `undefined`. Throws on an unknown kind of request. */
export function requestFault(request: StoreRequest): Fault {
  switch (request.type) {
    case 'put':
    case 'delete':
      return operationFault(request, '', 1);
    case 'txn':
      return sizeFault(request) ?? transactionFault(request, '', 1) ?? writesFault(request);
    case 'grantLease':
      return request.ttlMs > 0 && request.lease !== ''
        ? undefined
        : invalid('ttlMs', 'A lease requires a name and a time-to-live above 0');
    case 'compact':
      return isWhole(request.revision, 1)
        ? undefined
        : invalid('revision', 'A compaction requires a revision of at least 1');
    case 'checkpointLease':
      return request.leases.every(({ remainingMs }) => isWhole(remainingMs, 0))
        ? undefined
        : invalid('leases', 'The remaining time of a lease must be a whole number of milliseconds');
    case 'setSettings':
      return settingsFault(request);
    case 'setProtocol':
      return isWhole(request.version, 1)
        ? undefined
        : invalid('version', 'The protocol version must be at least 1');
    case 'revokeLease':
    case 'expireLease':
    case 'setAlarm':
    case 'clearAlarm':
      return undefined;
    default:
      return unknownKind(request);
  }
}

/** Ignoring a request that other replicas apply would make the states differ. */
function unknownKind(request: never): never {
  const { type } = request as { type: string };
  throw new Error(`store: this release does not know requests of type '${type}'`);
}

function settingsFault(request: Extract<StoreRequest, { type: 'setSettings' }>): Fault {
  for (const name of ['quotaBytes', 'historyRevisions', 'historyMs'] as const) {
    if (!isWhole(request[name] ?? 0, 0)) {
      return invalid(name, 'A setting must be a whole number of at least 0');
    }
  }
  return undefined;
}

function sizeFault(request: TransactionOperation): Fault {
  const operations = [...request.success, ...request.failure];
  if (!operations.some(({ type }) => type === 'txn')) return undefined;
  // Breadth first: the list grows during the loop, up to the limit.
  for (let at = 0; at < operations.length && operations.length <= maxOperations; at += 1) {
    const operation = operations[at];
    if (operation?.type === 'txn') operations.push(...operation.success, ...operation.failure);
  }
  if (operations.length <= maxOperations) return undefined;
  return invalid('success', `A transaction can have at most ${maxOperations} operations`);
}

function transactionFault(request: TransactionOperation, path: string, depth: number): Fault {
  if (depth > maxDepth) {
    return invalid(`${path}type`, `Transactions can be nested at most ${maxDepth} levels deep`);
  }
  for (const [at, compare] of request.compare.entries()) {
    const fault = compareFault(compare, `${path}compare.${at}.`);
    if (fault !== undefined) return fault;
  }
  return (
    branchFault(request.success, `${path}success`, depth) ??
    branchFault(request.failure, `${path}failure`, depth)
  );
}

function compareFault(compare: Compare, path: string): Fault {
  const wantsText = compare.target === 'value' || compare.target === 'lease';
  if (wantsText !== (typeof compare.value === 'string')) {
    const expected = wantsText ? 'text' : 'a number';
    return invalid(`${path}value`, `A comparison of ${compare.target} requires ${expected}`);
  }
  return spanFault(compare, path);
}

function branchFault(operations: readonly Operation[], branch: string, depth: number): Fault {
  for (const [at, operation] of operations.entries()) {
    const fault = operationFault(operation, `${branch}.${at}.`, depth);
    if (fault !== undefined) return fault;
  }
  return undefined;
}

function operationFault(operation: Operation, path: string, depth: number): Fault {
  if (operation.type === 'put') return putFault(operation, path);
  if (operation.type === 'txn') return transactionFault(operation, path, depth + 1);
  return spanFault(operation, path);
}

function putFault(operation: PutOperation, path: string): Fault {
  if (operation.key === '') return emptyKey(path);
  if (operation.ignoreValue === true && operation.value !== '') {
    return invalid(`${path}value`, 'A put that keeps the current value must not have a value');
  }
  if (operation.ignoreLease === true && operation.lease !== undefined) {
    return invalid(`${path}lease`, 'A put that keeps the current lease must not have a lease');
  }
  return undefined;
}

export function spanFault(request: SpanRequest, path = ''): Fault {
  if (request.prefix === true && request.rangeEnd !== undefined) {
    return invalid(`${path}rangeEnd`, "A range has either an end or 'prefix', not both");
  }
  const isSpan = request.prefix === true || request.rangeEnd !== undefined;
  return request.key === '' && !isSpan ? emptyKey(path) : undefined;
}

function emptyKey(path: string): Fault {
  return refuse('key_invalid', 'A key must not be empty', { field: `${path}key` });
}

function invalid(field: string, message: string): Fault {
  return refuse('invalid_request', message, { field });
}

function isWhole(number: number, least: number): boolean {
  return Number.isSafeInteger(number) && number >= least;
}
