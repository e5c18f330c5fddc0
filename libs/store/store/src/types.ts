// Requests, replies and records of the store. Those that clients see come from the contracts.

import type * as contracts from '@skein/contracts';
import type {
  Compare,
  Operation,
  ReplyOf,
  RequestOf,
  TransactionOperation,
} from '@skein/contracts';
import { SkeinError, type ErrorBody, type ErrorCode } from '@skein/errors';

export type { KeyValue, OperationResult, RevisionEvents, StoreEvent } from '@skein/contracts';
export type { Compare, Operation, TransactionOperation };

/** One key, all keys from `key` up to `rangeEnd` (exclusive), or all keys that start with `key`. */
export type SpanRequest = Pick<Compare, 'key' | 'rangeEnd' | 'prefix'>;

export type PutOperation = Extract<Operation, { type: 'put' }>;
export type DeleteOperation = Extract<Operation, { type: 'delete' }>;
export type RangeOperation = Extract<Operation, { type: 'range' }>;
export type RangeRequest = Omit<RangeOperation, 'type'>;
export type Sort = NonNullable<RangeRequest['sort']>;

/** A client's name and sequence number. Each pair is applied once; repetitions get the stored reply. */
export type Once = NonNullable<RequestOf<typeof contracts.putContract>['once']>;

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
export type StoreSettings = Omit<ReplyByType['setSettings'], 'revision'>;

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

/** One log entry: the requests collected in one iteration. Each has its own revision and result. */
export interface StoreCommand {
  /**
   * The leader's clock when it proposed the entry, in milliseconds since the epoch. The store has no other source of
   * time.
   */
  readonly at: number;
  readonly requests: readonly StoreRequest[];
}

/** Why a request was refused. Nothing of it was applied. */
export type Refusal = ErrorBody;

export type Outcome<Reply> =
  | { readonly ok: true; readonly reply: Reply }
  | { readonly ok: false; readonly refusal: Refusal };

export type RangeReply = ReplyOf<typeof contracts.rangeContract>;
export type TransactionReply = ReplyOf<typeof contracts.transactionContract>;

/** The reply to each kind of request. */
export interface ReplyByType {
  put: ReplyOf<typeof contracts.putContract>;
  delete: ReplyOf<typeof contracts.deleteContract>;
  txn: TransactionReply;
  grantLease: ReplyOf<typeof contracts.grantLeaseContract>;
  revokeLease: ReplyOf<typeof contracts.revokeLeaseContract>;
  expireLease: ReplyOf<typeof contracts.revokeLeaseContract>;
  compact: ReplyOf<typeof contracts.compactContract>;
  checkpointLease: { readonly revision: number };
  /** `changed`: the alarm was newly raised. */
  setAlarm: { readonly revision: number; readonly changed: boolean };
  clearAlarm: ReplyOf<typeof contracts.clearAlarmContract>;
  setSettings: ReplyOf<typeof contracts.setSettingsContract>;
  setProtocol: { readonly revision: number; readonly protocolVersion: number };
}
export type StoreReply = ReplyByType[keyof ReplyByType];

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
  code: ErrorCode,
  message: string,
  rest: Pick<Refusal, 'field' | 'facts'> = {},
): { ok: false; refusal: Refusal } {
  return { ok: false, refusal: { code, message, ...rest } };
}

/** Returns the reply, or throws the refusal as the error that callers get. */
export function replyOrThrow<Reply>(outcome: Outcome<Reply>): Reply {
  if (outcome.ok) return outcome.reply;
  const { code, message, ...rest } = outcome.refusal;
  throw new SkeinError(code, message, rest);
}
