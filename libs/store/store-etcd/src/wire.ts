// Translates requests of the store to etcd's, and the answers back. Keys get the prefix of this cluster.

import {
  Compare_CompareResult as CompareResult,
  Compare_CompareTarget as CompareTarget,
  RangeRequest_SortOrder as SortOrder,
  RangeRequest_SortTarget as SortTarget,
  type RangeRequest as EtcdRange,
  type Compare as EtcdCompare,
  type KeyValue as EtcdKeyValue,
  type RangeResponse,
  type RequestOp,
  type ResponseHeader,
  type ResponseOp,
  type TxnRequest,
  type TxnResponse,
  valueBytes,
  valueText,
} from '@skein/etcd-protocol';
import type {
  Compare,
  KeyValue,
  Operation,
  OperationResult,
  TransactionOperation,
} from '@skein/contracts';
import type { RangeRequest, TransactionReply, TransactionRequest } from '@skein/store-client';
import { leaseIdOf, leaseNameOf } from './lease-ids';

const noBytes = Buffer.alloc(0);
const zeroByte = Buffer.from([0]);

export type Transaction = Required<TransactionRequest>;

interface SpanRequest {
  readonly key: string;
  readonly rangeEnd?: string | undefined;
  readonly prefix?: boolean | undefined;
}

const results = {
  '=': CompareResult.EQUAL,
  '!=': CompareResult.NOT_EQUAL,
  '<': CompareResult.LESS,
  '>': CompareResult.GREATER,
} as const;
const sortTargets = {
  key: SortTarget.KEY,
  version: SortTarget.VERSION,
  createRevision: SortTarget.CREATE,
  modRevision: SortTarget.MOD,
  value: SortTarget.VALUE,
} as const;

export class Wire {
  constructor(private readonly prefix: string) {}

  keyOf(key: string): Buffer {
    return Buffer.from(this.prefix + key);
  }

  textOf(key: Buffer): string {
    return key.toString().slice(this.prefix.length);
  }

  /** Whether a key of etcd belongs to this cluster. */
  isOwn(key: Buffer): boolean {
    return key.toString().startsWith(this.prefix);
  }

  leaseIdOf(name: string): bigint {
    return leaseIdOf(name, this.prefix);
  }

  spanOf({ key, rangeEnd, prefix }: SpanRequest): { key: Buffer; rangeEnd: Buffer } {
    const from = this.keyOf(key);
    if (prefix === true) {
      return { key: from.length === 0 ? zeroByte : from, rangeEnd: afterPrefix(from) };
    }
    if (rangeEnd === undefined) return { key: from, rangeEnd: noBytes };
    // Nothing lies before an empty end; to etcd it would mean a single key.
    const end = rangeEnd === '' ? from : this.keyOf(rangeEnd);
    return { key: from.length === 0 ? zeroByte : from, rangeEnd: end };
  }

  range(request: RangeRequest): EtcdRange {
    const { limit = 0, revision = 0, keysOnly, countOnly, descending, sort, consistency } = request;
    const { by = 'key', order = descending === true ? 'descending' : 'ascending' } = sort ?? {};
    const isPlain = by === 'key' && order === 'ascending';
    const direction = order === 'ascending' ? SortOrder.ASCEND : SortOrder.DESCEND;
    return {
      ...this.spanOf(request),
      limit: BigInt(limit),
      revision: BigInt(revision),
      sortOrder: isPlain ? SortOrder.NONE : direction,
      sortTarget: sortTargets[by],
      serializable: consistency === 'stale',
      keysOnly: keysOnly === true,
      countOnly: countOnly === true,
      minModRevision: BigInt(request.minModRevision ?? 0),
      maxModRevision: BigInt(request.maxModRevision ?? 0),
      minCreateRevision: BigInt(request.minCreateRevision ?? 0),
      maxCreateRevision: BigInt(request.maxCreateRevision ?? 0),
    };
  }

  compare({ target, operator, value, ...span }: Compare): EtcdCompare {
    const { key, rangeEnd } = this.spanOf(span);
    const common = { key, rangeEnd, result: results[operator] };
    switch (target) {
      case 'version':
        return { ...common, target: CompareTarget.VERSION, version: BigInt(value) };
      case 'createRevision':
        return { ...common, target: CompareTarget.CREATE, createRevision: BigInt(value) };
      case 'modRevision':
        return { ...common, target: CompareTarget.MOD, modRevision: BigInt(value) };
      case 'value':
        return { ...common, target: CompareTarget.VALUE, value: valueBytes(String(value)) };
      case 'lease': {
        const lease = value === '' ? 0n : this.leaseIdOf(String(value));
        return { ...common, target: CompareTarget.LEASE, lease };
      }
    }
  }

  operation(operation: Operation): RequestOp {
    switch (operation.type) {
      case 'range':
        return { requestRange: this.range(operation) };
      case 'put': {
        const { key, value, lease, previous, ignoreValue, ignoreLease } = operation;
        return {
          requestPut: {
            key: this.keyOf(key),
            value: valueBytes(value),
            lease: lease === undefined ? 0n : this.leaseIdOf(lease),
            prevKv: previous === true,
            ignoreValue: ignoreValue === true,
            ignoreLease: ignoreLease === true,
          },
        };
      }
      case 'delete':
        return {
          requestDeleteRange: { ...this.spanOf(operation), prevKv: operation.previous === true },
        };
      case 'txn':
        return { requestTxn: this.transaction(operation) };
    }
  }

  transaction({ compare, success, failure }: Omit<TransactionOperation, 'type'>): TxnRequest {
    return {
      compare: compare.map((each) => this.compare(each)),
      success: success.map((each) => this.operation(each)),
      failure: failure.map((each) => this.operation(each)),
    };
  }

  /** `skipped`: results at the start that are not those of the transaction. */
  reply(
    { succeeded, responses }: TxnResponse,
    { success, failure }: Transaction,
    revision: number,
    skipped = 0,
  ): TransactionReply {
    const results = this.results(responses.slice(skipped), succeeded ? success : failure);
    return { succeeded, revision, results };
  }

  result(response: ResponseOp, operation: Operation): OperationResult {
    const { responseRange, responsePut, responseDeleteRange, responseTxn } = response;
    if (operation.type === 'range' && responseRange !== undefined) {
      return { type: 'range', ...this.found(responseRange) };
    }
    if (operation.type === 'put' && responsePut !== undefined) {
      const { prevKv } = responsePut;
      return { type: 'put', ...(prevKv && { previous: this.keyValue(prevKv) }) };
    }
    if (operation.type === 'delete' && responseDeleteRange !== undefined) {
      const { deleted, prevKvs } = responseDeleteRange;
      const previous = prevKvs.map((kv) => this.keyValue(kv));
      const result = { type: 'delete', deleted: Number(deleted) } as const;
      return operation.previous === true ? { ...result, previous } : result;
    }
    if (operation.type === 'txn' && responseTxn !== undefined) {
      const { succeeded, responses } = responseTxn;
      const operations = succeeded ? operation.success : operation.failure;
      return { type: 'txn', succeeded, results: this.results(responses, operations) };
    }
    throw new Error(`etcd answered a ${operation.type} with another type of reply`);
  }

  results(responses: readonly ResponseOp[], operations: readonly Operation[]): OperationResult[] {
    return operations.map((operation, at) => this.result(responses[at] ?? {}, operation));
  }

  found({ kvs, count, more }: RangeResponse): { kvs: KeyValue[]; count: number; more: boolean } {
    return { kvs: kvs.map((kv) => this.keyValue(kv)), count: Number(count), more };
  }

  keyValue(kv: EtcdKeyValue): KeyValue {
    const { key, value, createRevision, modRevision, version, lease } = kv;
    return {
      key: this.textOf(key),
      value: valueText(value),
      createRevision: Number(createRevision),
      modRevision: Number(modRevision),
      version: Number(version),
      ...(lease === 0n ? {} : { lease: leaseNameOf(lease) }),
    };
  }
}

export function revisionOf({ header }: { readonly header?: ResponseHeader | undefined }): number {
  return Number(header?.revision ?? 0);
}

/** The first key after all that start with these bytes. One zero byte stands for the end of all keys. */
function afterPrefix(prefix: Buffer): Buffer {
  for (let at = prefix.length - 1; at >= 0; at -= 1) {
    const byte = prefix[at] ?? 0;
    if (byte < 0xff) return Buffer.concat([prefix.subarray(0, at), Buffer.from([byte + 1])]);
  }
  return zeroByte;
}
