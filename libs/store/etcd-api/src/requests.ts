// Translates etcd's requests into those of Skein's store, and the store's replies back.

import {
  withHiddenValue,
  maxKeyBytes,
  maxValueBytes,
  type Compare,
  type KeyValue,
  type Operation,
  type OperationResult,
} from '@skein/contracts';
import {
  Compare_CompareResult as CompareResult,
  Compare_CompareTarget as CompareTarget,
  type KeyValue as EtcdKeyValue,
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
  type Compare as EtcdCompare,
  type DeleteRangeRequest,
  type PutRequest,
  type RangeRequest,
  type RequestOp,
  type ResponseHeader,
  type ResponseOp,
  type TxnRequest,
  valueBytes,
  valueText,
} from '@skein/etcd-protocol';
import {
  comparing,
  type DeleteOperation,
  type PutOperation,
  type RangeOperation,
  type TransactionOperation,
  type TransactionReply,
} from '@skein/store';
import { etcdErrors } from './errors';
import { keyText, leaseName, leaseNumber, spanText } from './text';

export type RangeResult = Extract<OperationResult, { type: 'range' }>;

/** The store takes at most this limit. Higher ones are applied here. */
const maxStoreLimit = 10_000;

const sortFields = {
  [SortTarget.KEY]: 'key',
  [SortTarget.VERSION]: 'version',
  [SortTarget.CREATE]: 'createRevision',
  [SortTarget.MOD]: 'modRevision',
  [SortTarget.VALUE]: 'value',
  [SortTarget.UNRECOGNIZED]: 'key',
} as const;

/** Every client gets Skein's own keys as a viewer does. */
export function keyValueOf(stored: KeyValue): EtcdKeyValue {
  const kv = withHiddenValue(stored);
  return {
    key: Buffer.from(kv.key),
    value: valueBytes(kv.value),
    createRevision: BigInt(kv.createRevision),
    modRevision: BigInt(kv.modRevision),
    version: BigInt(kv.version),
    lease: leaseNumber(kv.lease),
  };
}

/** Throws for a revision that the store cannot have reached. */
export function revisionNumber(revision: bigint): number {
  if (revision > BigInt(Number.MAX_SAFE_INTEGER)) throw etcdErrors.futureRevision();
  return Math.max(0, Number(revision));
}

/** A bound of a filter. 0: none. */
const boundNumber = (revision: bigint): number =>
  Number(revision > BigInt(Number.MAX_SAFE_INTEGER) ? Number.MAX_SAFE_INTEGER : revision);

export function hasFilters(request: RangeRequest): boolean {
  const { minModRevision, maxModRevision, minCreateRevision, maxCreateRevision } = request;
  const bounds = [minModRevision, maxModRevision, minCreateRevision, maxCreateRevision];
  return bounds.some((bound) => bound !== 0n);
}

/**
 * With a field to sort by but no order, etcd first cuts the range to one key more than `limit`, in the order of keys, and then sorts
 * these. Clients rely on what they get, so this API does the same.
 */
function isSortedAfterLimit(request: RangeRequest): boolean {
  const { sortOrder, sortTarget, limit } = request;
  const hasOnlyTarget = sortOrder === SortOrder.NONE && sortTarget !== SortTarget.KEY;
  return hasOnlyTarget && limit > 0n && !hasFilters(request);
}

export function rangeOperation(request: RangeRequest): RangeOperation {
  const { key, rangeEnd, limit, sortOrder, sortTarget, keysOnly, countOnly } = request;
  const sortsLater = isSortedAfterLimit(request);
  const isSorted = !sortsLater && (sortOrder !== SortOrder.NONE || sortTarget !== SortTarget.KEY);
  const order = sortOrder === SortOrder.DESCEND ? 'descending' : 'ascending';
  const storeLimit = Number(limit) + (sortsLater ? 1 : 0);
  const [minMod, maxMod, minCreate, maxCreate] = [
    request.minModRevision,
    request.maxModRevision,
    request.minCreateRevision,
    request.maxCreateRevision,
  ].map(boundNumber) as [number, number, number, number];
  // No key passes an upper bound below 0.
  const isEmpty = maxMod < 0 || maxCreate < 0;
  return {
    type: 'range',
    ...spanText(key, rangeEnd),
    revision: revisionNumber(request.revision),
    ...(limit > 0n && storeLimit <= maxStoreLimit ? { limit: storeLimit } : {}),
    ...(keysOnly && !sortsLater ? { keysOnly } : {}),
    ...(countOnly || isEmpty ? { countOnly: true } : {}),
    ...(isSorted ? { sort: { by: sortFields[sortTarget], order } } : {}),
    ...(minMod > 0 ? { minModRevision: minMod } : {}),
    ...(maxMod > 0 ? { maxModRevision: maxMod } : {}),
    ...(minCreate > 0 ? { minCreateRevision: minCreate } : {}),
    ...(maxCreate > 0 ? { maxCreateRevision: maxCreate } : {}),
  };
}

/** What is left to do with the keys that the store has returned. */
export function rangeAnswer(
  request: RangeRequest,
  { kvs, count, more }: Pick<RangeResult, 'kvs' | 'count' | 'more'>,
): { kvs: EtcdKeyValue[]; count: bigint; more: boolean } {
  const limit = request.limit > 0n ? Number(request.limit) : Infinity;
  let found = kvs;
  if (isSortedAfterLimit(request)) {
    const by = sortFields[request.sortTarget];
    found = kvs.toSorted(comparing({ by, order: 'ascending' }));
    if (request.keysOnly) found = found.map((kv) => ({ ...kv, value: '' }));
  }
  return {
    kvs: found.slice(0, limit).map(keyValueOf),
    count: BigInt(count),
    more: more || found.length > limit,
  };
}

export function putOperation(request: PutRequest): PutOperation {
  const { lease, prevKv, ignoreValue, ignoreLease } = request;
  const key = keyText(request.key);
  const value = valueText(request.value);
  if (key.length > maxKeyBytes || value.length > maxValueBytes) throw etcdErrors.requestTooLarge();
  return {
    type: 'put',
    key,
    value,
    ...(lease === 0n ? {} : { lease: leaseName(lease) }),
    ...(prevKv ? { previous: true } : {}),
    ...(ignoreValue ? { ignoreValue } : {}),
    ...(ignoreLease ? { ignoreLease } : {}),
  };
}

function deleteOperation({ key, rangeEnd, prevKv }: DeleteRangeRequest): DeleteOperation {
  return { type: 'delete', ...spanText(key, rangeEnd), ...(prevKv ? { previous: true } : {}) };
}

const operators = {
  [CompareResult.EQUAL]: '=',
  [CompareResult.GREATER]: '>',
  [CompareResult.LESS]: '<',
  [CompareResult.NOT_EQUAL]: '!=',
  [CompareResult.UNRECOGNIZED]: '=',
} as const;

function compareOf(compare: EtcdCompare): Compare {
  const { key, rangeEnd, result, target } = compare;
  const common = {
    ...(rangeEnd.length === 0 ? { key: keyText(key) } : spanText(key, rangeEnd)),
    operator: operators[result],
  };
  const number = (value: bigint | undefined): number => boundNumber(value ?? 0n);
  switch (target) {
    case CompareTarget.VALUE:
      return { ...common, target: 'value', value: valueText(compare.value ?? Buffer.alloc(0)) };
    case CompareTarget.LEASE:
      return { ...common, target: 'lease', value: compare.lease ? leaseName(compare.lease) : '' };
    case CompareTarget.CREATE:
      return { ...common, target: 'createRevision', value: number(compare.createRevision) };
    case CompareTarget.MOD:
      return { ...common, target: 'modRevision', value: number(compare.modRevision) };
    default:
      return { ...common, target: 'version', value: number(compare.version) };
  }
}

export function transactionOperation(request: TxnRequest) {
  return {
    type: 'txn',
    compare: request.compare.map(compareOf),
    success: request.success.map(operationOf),
    failure: request.failure.map(operationOf),
  } satisfies TransactionOperation;
}

function operationOf(operation: RequestOp): Operation {
  const { requestRange, requestPut, requestDeleteRange, requestTxn } = operation;
  if (requestRange !== undefined) return rangeOperation(requestRange);
  if (requestPut !== undefined) return putOperation(requestPut);
  if (requestDeleteRange !== undefined) return deleteOperation(requestDeleteRange);
  if (requestTxn !== undefined) return transactionOperation(requestTxn);
  throw etcdErrors.keyNotFound();
}

/** Whether an operation of any branch writes. A message can have several operations where the protocol defines one, so all count. */
export function writes(request: TxnRequest): boolean {
  return [...request.success, ...request.failure].some(
    ({ requestPut, requestDeleteRange, requestTxn }) =>
      requestPut !== undefined ||
      requestDeleteRange !== undefined ||
      (requestTxn !== undefined && writes(requestTxn)),
  );
}

/** Inner responses have only a revision: that of the state after the operation. */
const headerAt = (revision: number): ResponseHeader => ({
  clusterId: 0n,
  memberId: 0n,
  revision: BigInt(revision),
  raftTerm: 0n,
});

export const changes = (result: OperationResult): boolean =>
  result.type === 'put' ||
  (result.type === 'delete' && result.deleted > 0) ||
  (result.type === 'txn' && result.results.some(changes));

/** The responses of a transaction that ended at `revision`. */
export function transactionResponses(
  request: TxnRequest,
  { succeeded, results, revision }: TransactionReply,
): ResponseOp[] {
  const before = results.some(changes) ? revision - 1 : revision;
  let hasWritten = false;
  const responses = (
    operations: readonly RequestOp[],
    of: readonly OperationResult[],
  ): ResponseOp[] =>
    of.map((result, at): ResponseOp => {
      const operation = operations[at] ?? {};
      if (result.type === 'txn') {
        const { requestTxn } = operation;
        const branch = result.succeeded ? requestTxn?.success : requestTxn?.failure;
        const inner = responses(branch ?? [], result.results);
        const header = headerAt(0);
        return { responseTxn: { header, succeeded: result.succeeded, responses: inner } };
      }
      hasWritten ||= changes(result);
      const header = headerAt(hasWritten ? before + 1 : before);
      switch (result.type) {
        case 'put':
          return {
            responsePut: { header, prevKv: result.previous && keyValueOf(result.previous) },
          };
        case 'delete': {
          const { deleted, previous = [] } = result;
          const prevKvs = previous.map(keyValueOf);
          return { responseDeleteRange: { header, deleted: BigInt(deleted), prevKvs } };
        }
        case 'range': {
          if (operation.requestRange === undefined) return {};
          return { responseRange: { header, ...rangeAnswer(operation.requestRange, result) } };
        }
      }
    });
  return responses(succeeded ? request.success : request.failure, results);
}
