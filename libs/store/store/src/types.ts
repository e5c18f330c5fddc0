// Requests, replies and records of the store. They match the store's contracts, but without a dependency on a schema
// library.

/** One key as of one revision. `version` 0 and an empty value mark a tombstone. */
export interface KeyValue {
  readonly key: string;
  readonly value: string;
  readonly createRevision: number;
  readonly modRevision: number;
  readonly version: number;
  readonly lease?: string;
}

/** One key, all keys from `key` up to `rangeEnd` (exclusive), or all keys that start with `key`. */
export interface SpanRequest {
  readonly key: string;
  readonly rangeEnd?: string;
  readonly prefix?: boolean;
}

export interface Sort {
  readonly by: 'key' | 'version' | 'createRevision' | 'modRevision' | 'value';
  readonly order: 'ascending' | 'descending';
}

export interface RangeRequest extends SpanRequest {
  /** 0 or absent: no limit. Applied after sorting and filtering. */
  readonly limit?: number;
  /** Read at this revision. 0 or absent: the current one. */
  readonly revision?: number;
  readonly keysOnly?: boolean;
  readonly countOnly?: boolean;
  /** Descending by key. Ignored if `sort` is given. */
  readonly descending?: boolean;
  /** Equal entries are in ascending key order. */
  readonly sort?: Sort;
  /** Inclusive bounds; 0 or absent: none. They select keys but don't change `count`. */
  readonly minModRevision?: number;
  readonly maxModRevision?: number;
  readonly minCreateRevision?: number;
  readonly maxCreateRevision?: number;
}

export interface RangeReply {
  readonly revision: number;
  /**
   * Ends early, with `more`, if the reply would exceed `maxReplyBytes`. Contains at least one key if there is one.
   */
  readonly kvs: KeyValue[];
  /** Number of keys in the span, ignoring limit and bounds. */
  readonly count: number;
  readonly more: boolean;
}

export interface Compare extends SpanRequest {
  readonly target: 'version' | 'createRevision' | 'modRevision' | 'value' | 'lease';
  readonly operator: '=' | '!=' | '<' | '>';
  readonly value: string | number;
}

export interface PutOperation {
  readonly type: 'put';
  readonly key: string;
  readonly value: string;
  readonly lease?: string;
  readonly previous?: boolean;
  /** Keep the key's current value; `value` must be empty. Refused with `key_not_found` if the key doesn't exist. */
  readonly ignoreValue?: boolean;
  /** Keep the key's current lease; `lease` must be absent. Refused as above. */
  readonly ignoreLease?: boolean;
}
export interface DeleteOperation extends SpanRequest {
  readonly type: 'delete';
  readonly previous?: boolean;
}
export interface RangeOperation extends RangeRequest {
  readonly type: 'range';
}
/** Compares see the state before the outermost transaction. At most `maxDepth` levels. */
export interface TransactionOperation {
  readonly type: 'txn';
  readonly compare: readonly Compare[];
  readonly success: readonly Operation[];
  readonly failure: readonly Operation[];
}
export type Operation = PutOperation | DeleteOperation | RangeOperation | TransactionOperation;

export type OperationResult =
  | { readonly type: 'put'; readonly previous?: KeyValue }
  | { readonly type: 'delete'; readonly deleted: number; readonly previous?: KeyValue[] }
  | {
      readonly type: 'range';
      readonly kvs: KeyValue[];
      readonly count: number;
      readonly more: boolean;
    }
  | {
      readonly type: 'txn';
      readonly succeeded: boolean;
      readonly results: OperationResult[];
    };

/** A client's name and sequence number. Each pair is applied once; repetitions get the stored reply. */
export interface Once {
  readonly client: string;
  readonly sequence: number;
  /** The client has received all replies below this number, so they can be deleted. */
  readonly settledBelow?: number;
}

interface Repeatable {
  readonly once?: Once;
}
export interface TransactionRequest extends TransactionOperation, Repeatable {}

export type AlarmKind = 'nospace' | 'corrupt';

interface AlarmName {
  /** `nospace`: the quota was exceeded. `corrupt`: a replica's state differs from the others'. */
  readonly alarm: AlarmKind;
  /** The replica concerned. Absent: the whole store. */
  readonly replica?: string;
}
export interface Alarm extends AlarmName {
  /** When it was raised, in milliseconds since the epoch. */
  readonly at: number;
}

/** With this quota, replicas refuse all changes of keys and leases until the quota is changed. For copying the store. */
export const pausedQuotaBytes = 1;

/** Replicated settings. 0 means unset, which is the default. */
export interface StoreSettings {
  /** Puts are refused when `StoreStatus.bytes` would exceed this. */
  readonly quotaBytes: number;
  /** The leader compacts the history to this many revisions or this age. */
  readonly historyRevisions: number;
  readonly historyMs: number;
}

/** The remaining time of leases, saved for the next leader. The full time or more deletes the saved value. */
export interface LeaseCheckpoint {
  readonly lease: string;
  readonly remainingMs: number;
}

/**
 * The requests in a log entry. Only the leader itself creates `expireLease`, `checkpointLease` and `setProtocol`.
 * Requests that need a newer version than `StoreStatus.protocolVersion` are refused.
 */
export type StoreRequest =
  | (PutOperation & Repeatable)
  | (DeleteOperation & Repeatable)
  | TransactionRequest
  | ({ readonly type: 'grantLease'; readonly ttlMs: number; readonly lease?: string } & Repeatable)
  | ({ readonly type: 'revokeLease'; readonly lease: string } & Repeatable)
  /** `grant` as in the lease's record, so that a later lease of the same name is not affected. */
  | { readonly type: 'expireLease'; readonly lease: string; readonly grant?: number }
  | { readonly type: 'checkpointLease'; readonly leases: readonly LeaseCheckpoint[] }
  | ({ readonly type: 'compact'; readonly revision: number } & Repeatable)
  | ({ readonly type: 'setAlarm' } & AlarmName & Repeatable)
  /** Without `replica`: the alarms of all replicas. */
  | ({ readonly type: 'clearAlarm' } & AlarmName & Repeatable)
  | ({ readonly type: 'setSettings' } & Partial<StoreSettings> & Repeatable)
  | { readonly type: 'setProtocol'; readonly version: number };

/** One log entry: the requests collected in one turn. Each has its own revision and result. */
export interface StoreCommand {
  /**
   * The leader's clock when it proposed the entry, in milliseconds since the epoch. The store has no other source of
   * time.
   */
  readonly at: number;
  readonly requests: readonly StoreRequest[];
}

export type RefusalCode =
  | 'key_invalid'
  | 'key_not_found'
  | 'invalid_request'
  | 'lease_not_found'
  | 'lease_exists'
  | 'request_superseded'
  | 'revision_compacted'
  | 'revision_future'
  | 'payload_too_large'
  | 'no_space'
  | 'store_corrupt'
  | 'version_unsupported';

/** Why a request was refused. Nothing of it was applied. */
export interface Refusal<Code = RefusalCode> {
  readonly code: Code;
  readonly message: string;
  readonly field?: string;
  readonly facts?: Readonly<Record<string, unknown>>;
}

export type Outcome<Reply> =
  | { readonly ok: true; readonly reply: Reply }
  | { readonly ok: false; readonly refusal: Refusal };

export interface PutReply {
  readonly revision: number;
  readonly previous?: KeyValue;
}
export interface DeleteReply {
  readonly revision: number;
  readonly deleted: number;
  readonly previous?: KeyValue[];
}
export interface TransactionReply {
  readonly succeeded: boolean;
  readonly revision: number;
  readonly results: OperationResult[];
}
export interface GrantLeaseReply {
  readonly lease: string;
  readonly ttlMs: number;
  readonly revision: number;
}
export interface RevokeLeaseReply {
  readonly revision: number;
  readonly deleted: number;
}
export interface CompactReply {
  readonly revision: number;
  readonly compactRevision: number;
}

export interface CheckpointLeaseReply {
  readonly revision: number;
}
export interface AlarmReply {
  readonly revision: number;
  /** Whether the alarm was newly raised, or for `clearAlarm` existed. */
  readonly changed: boolean;
}
export interface SettingsReply extends StoreSettings {
  readonly revision: number;
}
export interface ProtocolReply {
  readonly revision: number;
  readonly protocolVersion: number;
}

/** The reply to each kind of request. */
export interface ReplyByType {
  put: PutReply;
  delete: DeleteReply;
  txn: TransactionReply;
  grantLease: GrantLeaseReply;
  revokeLease: RevokeLeaseReply;
  expireLease: RevokeLeaseReply;
  compact: CompactReply;
  checkpointLease: CheckpointLeaseReply;
  setAlarm: AlarmReply;
  clearAlarm: AlarmReply;
  setSettings: SettingsReply;
  setProtocol: ProtocolReply;
}
export type StoreReply = ReplyByType[keyof ReplyByType];

export interface StoreEvent {
  readonly type: 'put' | 'delete';
  readonly kv: KeyValue;
  readonly previous?: KeyValue;
}

/** All events of one revision, in the order of their operations. */
export interface RevisionEvents {
  readonly revision: number;
  readonly at: number;
  readonly events: StoreEvent[];
}

export interface LeaseRecord {
  readonly lease: string;
  readonly ttlMs: number;
  readonly keys: number;
  /** Number of the grant. Distinguishes the lease from a later one of the same name. */
  readonly grant: number;
  /** The remaining time saved by a leader. Absent: the full time. */
  readonly remainingMs?: number;
}

/** A lease with its keys. */
export interface LeaseTimeToLive extends LeaseRecord {
  readonly attached: string[];
}

/** An error, or `undefined`. */
export type Fault = { readonly ok: false; readonly refusal: Refusal } | undefined;

export function refuse(
  code: RefusalCode,
  message: string,
  rest: { field?: string; facts?: Readonly<Record<string, unknown>> } = {},
): { ok: false; refusal: Refusal } {
  return { ok: false, refusal: { code, message, ...rest } };
}
