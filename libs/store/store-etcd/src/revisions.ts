// The revisions of a store that was copied into etcd. Hosts, the registry's history and watches ignore revisions below those that they have
// seen, but etcd counts from 1, and no request raises its revision by more than one. So the copy writes down an offset, and every service
// adds it to etcd's revisions. This is done where messages leave and enter; the rest of the adapter knows only the store's revisions.

import {
  Compare_CompareResult as CompareResult,
  KVService,
  WatchService,
  type Compare,
  type CompactionRequest,
  type KeyValue,
  type RangeRequest,
  type RequestOp,
  type ResponseHeader,
  type TxnRequest,
  type WatchRequest,
} from '@skein/etcd-protocol';
import { SkeinError } from '@skein/contracts';

/** The parts of etcd's answers that have revisions. */
interface Answer {
  readonly header?: ResponseHeader | undefined;
  readonly kvs?: readonly KeyValue[];
  readonly prevKv?: KeyValue | undefined;
  readonly prevKvs?: readonly KeyValue[];
  readonly responses?: readonly object[];
  readonly events?: readonly { readonly kv?: KeyValue; readonly prevKv?: KeyValue }[];
  compactRevision?: bigint;
}

export class Revisions {
  /** For an etcd without a copy. */
  static readonly own = new Revisions(0, 0);
  readonly #offset: bigint;

  /** `since`: the first revision that can be read. Those before were the copying itself. */
  constructor(
    offset: number,
    readonly since: number,
  ) {
    this.#offset = BigInt(offset);
  }

  /** The request with etcd's revisions. Throws `revision_compacted` for revisions before the copy. */
  toEtcd<Request>(path: string, request: Request): Request {
    if (this.since === 0) return request;
    switch (path) {
      case KVService.range.path:
        return this.#range(request as RangeRequest) as Request;
      case KVService.txn.path:
        return this.#transaction(request as TxnRequest) as Request;
      case KVService.compact.path: {
        const { revision, physical } = request as CompactionRequest;
        return { revision: this.#read(revision), physical } as Request;
      }
      case WatchService.watch.path:
        return this.#watch(request as WatchRequest) as Request;
      default:
        return request;
    }
  }

  /** Changes the answer itself, since it may have many keys. */
  fromEtcd<Response>(response: Response): Response {
    if (this.#offset !== 0n) this.#raise(response as Answer);
    return response;
  }

  #raise(answer: Answer): void {
    const { header, kvs, prevKv, prevKvs, responses, events, compactRevision } = answer;
    if (header !== undefined && header.revision !== 0n) header.revision += this.#offset;
    if (compactRevision) answer.compactRevision = compactRevision + this.#offset;
    for (const kv of kvs ?? []) this.#raiseKey(kv);
    for (const kv of prevKvs ?? []) this.#raiseKey(kv);
    this.#raiseKey(prevKv);
    for (const event of events ?? []) {
      this.#raiseKey(event.kv);
      this.#raiseKey(event.prevKv);
    }
    for (const response of responses ?? []) {
      for (const inner of Object.values(response) as (Answer | undefined)[]) {
        if (inner !== undefined) this.#raise(inner);
      }
    }
  }

  /** A deleted key has no create revision. */
  #raiseKey(kv: KeyValue | undefined): void {
    if (kv === undefined) return;
    if (kv.createRevision !== 0n) kv.createRevision += this.#offset;
    if (kv.modRevision !== 0n) kv.modRevision += this.#offset;
  }

  #read(revision: bigint): bigint {
    if (revision === 0n) return 0n;
    if (revision >= BigInt(this.since)) return revision - this.#offset;
    const facts = { compactRevision: this.since };
    throw new SkeinError('revision_compacted', 'Revision is from before the copy', { facts });
  }

  #range(request: RangeRequest): RangeRequest {
    // 0 is no bound, and every key of etcd is above it.
    const least = (bound: bigint) => (bound > this.#offset ? bound - this.#offset : 0n);
    // No key of etcd has revision 1.
    const most = (bound: bigint) => (bound === 0n ? 0n : least(bound) || 1n);
    return {
      ...request,
      revision: this.#read(request.revision),
      minModRevision: least(request.minModRevision),
      maxModRevision: most(request.maxModRevision),
      minCreateRevision: least(request.minCreateRevision),
      maxCreateRevision: most(request.maxCreateRevision),
    };
  }

  #transaction({ compare, success, failure }: TxnRequest): TxnRequest {
    return {
      compare: compare.map((each) => this.#compare(each)),
      success: success.map((each) => this.#operation(each)),
      failure: failure.map((each) => this.#operation(each)),
    };
  }

  #operation(operation: RequestOp): RequestOp {
    const { requestRange, requestTxn } = operation;
    if (requestRange !== undefined) return { requestRange: this.#range(requestRange) };
    if (requestTxn !== undefined) return { requestTxn: this.#transaction(requestTxn) };
    return operation;
  }

  #compare(compare: Compare): Compare {
    const { createRevision, modRevision } = compare;
    if (createRevision !== undefined) {
      return { ...compare, createRevision: this.#compared(createRevision, compare.result) };
    }
    if (modRevision === undefined) return compare;
    return { ...compare, modRevision: this.#compared(modRevision, compare.result) };
  }

  /** Absent keys have revision 0 on both sides. All others are above the offset, so what is not is equal to none of them. */
  #compared(revision: bigint, result: Compare['result']): bigint {
    if (revision === 0n) return 0n;
    if (revision > this.#offset) return revision - this.#offset;
    switch (result) {
      case CompareResult.LESS:
        return 1n;
      case CompareResult.GREATER:
        return 0n;
      default:
        return -1n;
    }
  }

  #watch(request: WatchRequest): WatchRequest {
    const { createRequest } = request;
    if (createRequest === undefined) return request;
    const startRevision = this.#read(createRequest.startRevision);
    return { ...request, createRequest: { ...createRequest, startRevision } };
  }
}
