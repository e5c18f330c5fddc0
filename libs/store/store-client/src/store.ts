// The interface of the replicated store, implemented for the cluster (StoreClient) and in memory
// (InMemoryStore). Methods throw SkeinError. Every write is executed at most once, even if it was
// sent several times.

import type {
  KeyValue,
  ReplyOf,
  RequestOf,
  RevisionEvents,
  deleteContract,
  grantLeaseContract,
  keepAliveContract,
  leasesContract,
  putContract,
  rangeContract,
  revokeLeaseContract,
  transactionContract,
} from '@skein/contracts';
import type { OnBehalfOf, RequestContext } from '@skein/messaging';

export type { KeyValue, RevisionEvents };

export type RangeRequest = RequestOf<typeof rangeContract>;
export type RangeReply = ReplyOf<typeof rangeContract>;
export type PutRequest = Omit<RequestOf<typeof putContract>, 'once'>;
export type PutReply = ReplyOf<typeof putContract>;
export type DeleteRequest = Omit<RequestOf<typeof deleteContract>, 'once'>;
export type DeleteReply = ReplyOf<typeof deleteContract>;
export type TransactionRequest = Omit<RequestOf<typeof transactionContract>, 'once'>;
export type TransactionReply = ReplyOf<typeof transactionContract>;
export type GrantLeaseRequest = Omit<RequestOf<typeof grantLeaseContract>, 'once'>;
export type GrantLeaseReply = ReplyOf<typeof grantLeaseContract>;
export type KeepAliveReply = ReplyOf<typeof keepAliveContract>;
export type RevokeLeaseReply = ReplyOf<typeof revokeLeaseContract>;
export type LeasesReply = ReplyOf<typeof leasesContract>;

export interface CallOptions {
  /** How long the call is retried. Default 5 s. A write that times out throws `unknown_outcome`. */
  readonly timeoutMs?: number | undefined;
  /** The request that caused this call. Its id is sent along, and its deadline applies. */
  readonly context?: RequestContext | undefined;
  /** Ids of the requests that caused this call, if there are several or if their deadlines do not apply. */
  readonly onBehalf?: OnBehalfOf | undefined;
}

export interface WatchRequest {
  /** Exactly one of `key` and `prefix` is required. */
  readonly key?: string | undefined;
  readonly prefix?: string | undefined;
  /** With `key`: all keys from there up to this one, exclusive. */
  readonly rangeEnd?: string | undefined;
  /** First revision to deliver. Default: the first one after the watch is open. */
  readonly fromRevision?: number | undefined;
  /** Also deliver the replaced values. */
  readonly previous?: boolean | undefined;
  /** Kinds of events to leave out. */
  readonly filters?: ('noput' | 'nodelete')[] | undefined;
  /** Called with revisions in order. Each revision is delivered once and whole. */
  readonly onEvents: (revisions: RevisionEvents[]) => void;
  /** Everything up to this revision has been delivered. */
  readonly onProgress?: ((revision: number) => void) | undefined;
  /** Revisions up to this one are compacted and cannot be delivered. The watch has ended, and its owner must read the state again. */
  readonly onCompacted?: ((compactRevision: number) => void) | undefined;
}

export interface Watch {
  /** Resolves with the store's revision when the watch is open for the first time. */
  readonly opened: Promise<number>;
  /** Asks for a call of `onProgress` now, if the watch would otherwise report progress only from time to time. */
  askProgress?(): void;
  close(): void;
}

export interface Store {
  /** Most operations, and most comparisons, of a transaction. */
  readonly maxOperations: number;
  /** Linearizable read of a key. */
  get(key: string, options?: CallOptions): Promise<KeyValue | undefined>;
  range(request: RangeRequest, options?: CallOptions): Promise<RangeReply>;
  put(request: PutRequest, options?: CallOptions): Promise<PutReply>;
  delete(request: DeleteRequest, options?: CallOptions): Promise<DeleteReply>;
  txn(request: TransactionRequest, options?: CallOptions): Promise<TransactionReply>;
  grantLease(request: GrantLeaseRequest, options?: CallOptions): Promise<GrantLeaseReply>;
  keepAlive(lease: string, options?: CallOptions): Promise<KeepAliveReply>;
  revokeLease(lease: string, options?: CallOptions): Promise<RevokeLeaseReply>;
  leases(options?: CallOptions): Promise<LeasesReply>;
  watch(request: WatchRequest): Watch;
}
