// The KV service: ranges, puts, deletions, transactions and compactions. The leader answers them, as it does for clients on NATS.

import { compactContract, stateRoot, type OperationResult } from '@skein/contracts';
import type {
  CompactionRequest,
  CompactionResponse,
  DeleteRangeRequest,
  DeleteRangeResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  RequestOp,
  TxnRequest,
  TxnResponse,
} from '@skein/etcd-protocol';
import type { CallOptions, StoreClient } from '@skein/store-client';
import { demandUsersKeys } from './callers';
import { etcdErrors, etcdErrorOf } from './errors';
import type { Headers } from './headers';
import type { EtcdApiPorts } from './ports';
import { isTooLargeForPrevious, withoutPrevious, withPrevious } from './previous-values';
import { checkPut, checkRange, checkTransaction } from './request-check';
import {
  changes,
  keyValueOf,
  putOperation,
  rangeAnswer,
  rangeOperation,
  revisionNumber,
  transactionOperation,
  transactionResponses,
} from './requests';
import { isCut, wholeRange, type Read } from './whole-range';

export class KeyValues {
  constructor(
    private readonly store: StoreClient,
    private readonly readHere: EtcdApiPorts['readHere'],
    private readonly headers: Headers,
  ) {}

  async range(request: RangeRequest, options: CallOptions): Promise<RangeResponse> {
    checkRange(request);
    const read: Read = request.serializable
      ? (asked) => this.readHere({ ...asked, consistency: 'stale' })
      : (asked) => this.store.range(asked, options);
    const { type: _, ...asked } = rangeOperation(request);
    let reply = await read(asked);
    if (reply.revision === 0 && !request.serializable) {
      await this.leaveRevisionZero(options);
      reply = await read(asked);
    }
    const { revision } = reply;
    const result = isCut(request, reply)
      ? await wholeRange(request, asked.revision || revision, read)
      : reply;
    return { header: this.headers.at(revision), ...rangeAnswer(request, result) };
  }

  async put(request: PutRequest, options: CallOptions): Promise<PutResponse> {
    checkPut(request);
    const operation = putOperation(request);
    demandUsersKeys([operation]);
    const { type: _, ...put } = operation;
    const { revision, previous } = await this.store.put(put, options);
    const prevKv = previous === undefined ? undefined : keyValueOf(previous);
    return { header: this.headers.at(revision), prevKv };
  }

  async deleteRange(
    request: DeleteRangeRequest,
    options: CallOptions,
  ): Promise<DeleteRangeResponse> {
    const transaction = { compare: [], success: [{ requestDeleteRange: request }], failure: [] };
    const { header, responses } = await this.txn(transaction, options);
    const { deleted = 0n, prevKvs = [] } = responses[0]?.responseDeleteRange ?? {};
    return { header, deleted, prevKvs };
  }

  async txn(request: TxnRequest, options: CallOptions): Promise<TxnResponse> {
    checkTransaction(request);
    const { compare, success, failure } = transactionOperation(request);
    demandUsersKeys([{ type: 'txn', compare, success, failure }]);
    let lacksPrevious = false;
    const reply = await this.store
      .txn({ compare, success, failure }, options)
      .catch((thrown: unknown) => {
        if (!isTooLargeForPrevious(thrown)) throw thrown;
        lacksPrevious = true;
        const bare = { success: withoutPrevious(success), failure: withoutPrevious(failure) };
        return this.store.txn({ compare, ...bare }, options);
      })
      .catch((thrown: unknown) => {
        throw isDuplicate(thrown) ? etcdErrors.duplicateKey() : etcdErrorOf(thrown);
      });
    const { revision, succeeded } = reply;
    const operations = succeeded ? request.success : request.failure;
    const read: Read = (asked) => this.store.range(asked, options);
    const hasWritten = reply.results.some(changes);
    try {
      const found = lacksPrevious
        ? await withPrevious(operations, reply.results, hasWritten ? revision - 1 : revision, read)
        : reply.results;
      const results = await this.whole(operations, found, revision, read);
      const responses = transactionResponses(request, { ...reply, results });
      return { header: this.headers.at(revision), succeeded, responses };
    } catch (thrown) {
      // Any other error would say that nothing was written.
      throw hasWritten ? etcdErrors.timedOut() : thrown;
    }
  }

  async compact(request: CompactionRequest, options: CallOptions): Promise<CompactionResponse> {
    const revision = revisionNumber(request.revision);
    if (revision === 0) throw etcdErrors.compacted();
    const reply = await this.store.ask(compactContract, { revision }, options);
    return { header: this.headers.at(reply.revision) };
  }

  /** An empty etcd is at revision 1, and Kubernetes refuses a list of revision 0. Only a write raises the revision. */
  private async leaveRevisionZero(options: CallOptions): Promise<void> {
    const key = `${stateRoot}first-revision`;
    await this.store.put({ key, value: '' }, options);
    await this.store.delete({ key }, options);
  }

  /** Ranges that did not fit into the reply are read again, as of the end of the transaction. */
  private whole(
    operations: readonly RequestOp[],
    results: readonly OperationResult[],
    revision: number,
    read: Read,
  ): Promise<OperationResult[]> {
    return Promise.all(
      results.map(async (result, at) => {
        const { requestRange, requestTxn } = operations[at] ?? {};
        if (result.type === 'txn') {
          const branch = result.succeeded ? requestTxn?.success : requestTxn?.failure;
          const inner = await this.whole(branch ?? [], result.results, revision, read);
          return { ...result, results: inner };
        }
        if (result.type !== 'range' || requestRange === undefined) return result;
        if (!isCut(requestRange, result)) return result;
        return wholeRange(requestRange, revisionNumber(requestRange.revision) || revision, read);
      }),
    );
  }
}

/** The store refuses some transactions that etcd's check lets pass, as a revision has one event per key. */
function isDuplicate(thrown: unknown): boolean {
  const { code, facts } = thrown as { code?: string; facts?: { key?: unknown } };
  return code === 'invalid_request' && facts?.key !== undefined;
}
