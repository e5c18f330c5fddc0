// `Idempotency-Key`: a request is executed once for each key, and repetitions get the same answer. Where a request is one commit, the key
// is part of it: a transaction of the store, or an attach, for which the registry commits the key. Then a crash cannot leave the outcome
// unknown. Other requests lock the key before they run, and store the answer afterwards. A refused
// request had no effect, so its lock is deleted. If the outcome is unknown, the lock stays, and a
// repetition resumes the request (resume.ts).

import { createHash, randomUUID } from 'node:crypto';
import {
  idempotencyRecordSchema,
  isRefusedRecord,
  keys,
  ownLeases,
  SkeinError,
  undefinedIf,
  type IdempotencyRecord,
  type KeyValue,
  type Operation,
  type RequestKey,
} from '@skein/contracts';
import type { Store } from '@skein/store-client';
import {
  earlierReply,
  ifHeld,
  replyWithoutRecord,
  withRecord,
  type AnsweredRecord,
  type Transaction,
  type TransactionReply,
} from './keyed-transaction';
import { renameField } from '../errors/rename-field';
import { unknownIf, unknownOutcome, type Execution } from './resume';

export const keepMs = 24 * 3_600_000;
const hourMs = 3_600_000;

/** How long a repetition waits for the first request to be answered. */
const waitForFirstMs = 10_000;
/** The same if the request can be resumed. That is safe while the first one still runs, but more work. */
const resumeAfterMs = 2_000;
const pollMs = 100;
/** An older lock was left by a gateway that has stopped. */
const lockLimitMs = 60_000;

/**
 * Errors of a transaction that may be possible without the record: if the store is full, if it has members of an older release, or if the
 * transaction is as large or as deeply nested as it can be.
 */
const mayBeDueToRecord: ReadonlySet<string> = new Set([
  'no_space',
  'version_unsupported',
  'invalid_request',
  'payload_too_large',
]);

export interface KeyedRequest {
  readonly key: string;
  readonly caller: string;
  readonly requestId: string;
  /** Equal for equal requests only. */
  readonly fingerprint: string;
}

/** The stored part of an answer, which repeated requests get. */
export interface StoredAnswer {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: unknown;
}

type Run = (transaction: Transaction) => Promise<TransactionReply>;

/** The answer to an earlier request with the key. */
interface Earlier {
  readonly record: AnsweredRecord;
  readonly kv: KeyValue;
}

type LockRecord = Extract<IdempotencyRecord, { state: 'claimed' }>;

/** The lock of an earlier request that has no answer. */
interface Unanswered {
  readonly lock: LockRecord & { readonly requestId: string };
  readonly kv: KeyValue;
}

/** This request has locked the key, with this value. */
interface Lock {
  readonly once: RequestKey;
  readonly value: string;
  readonly execution: Execution;
}

export class Idempotency {
  /** The latest lease that this gateway has granted. */
  #granted: { readonly lease: string; readonly done: Promise<void> } | undefined;

  constructor(
    private readonly store: Pick<Store, 'txn' | 'range' | 'grantLease'>,
    private readonly now: () => number = Date.now,
  ) {}

  /** For requests whose key is committed together with the result: a repetition gets the result of the first. */
  async committing<Result>(
    request: KeyedRequest,
    attempt: (once: RequestKey) => Promise<Result>,
  ): Promise<Result> {
    const lease = leaseName(this.now());
    const once = { key: keyOf(request), request: digest(request.fingerprint), lease };
    if (this.#granted?.lease !== lease) this.#granted = { lease, done: this.#grant(lease) };
    try {
      await this.#granted.done;
    } catch (thrown) {
      this.#granted = undefined;
      throw thrown;
    }
    try {
      return await attempt(once);
    } catch (thrown) {
      if (SkeinError.from(thrown).code !== 'lease_not_found') throw thrown;
      await this.#grant(lease);
      return attempt(once);
    }
  }

  /** Runs a transaction of the store, which also commits the key. */
  async transaction(
    request: KeyedRequest,
    body: Transaction,
    run: Run,
  ): Promise<{ reply: TransactionReply; isReplayed: boolean }> {
    const commit = async (once: RequestKey) => {
      const first = await this.#unlessUsed(once, withRecord(body, once), (each) =>
        run(each).catch(renameField(/^success\.0\./, '')),
      );
      if ('lock' in first) throw unknownOutcome();
      if (!('record' in first)) return { reply: replyWithoutRecord(first), isReplayed: false };
      const reply = await earlierReply(first.record, first.kv, body, this.store);
      return { reply, isReplayed: true };
    };
    try {
      return await this.committing(request, commit);
    } catch (thrown) {
      if (!mayBeDueToRecord.has(SkeinError.from(thrown).code)) throw thrown;
    }
    const answer = async () => ({ status: 200, headers: {}, body: await run(body) });
    const { stored, replayed } = await this.once(request, answer);
    return { reply: stored.body as TransactionReply, isReplayed: replayed };
  }

  /**
   * Locks the key, executes the request and stores the answer. `canResume`: `answer` can continue
   * an unanswered request.
   */
  async once(
    request: KeyedRequest,
    answer: (execution?: Execution) => Promise<StoredAnswer>,
    canResume = false,
  ): Promise<{ stored: StoredAnswer; replayed: boolean }> {
    // A full store cannot take a key, but must still take deletes. It refuses any request that
    // needs space by itself.
    const lock = await this.committing(request, (once) =>
      this.#lock(once, request.requestId, canResume),
    ).catch(undefinedIf('no_space'));
    if (lock === undefined) return { stored: await answer(), replayed: false };
    if ('record' in lock) return { stored: lock.record.answer, replayed: true };
    let made: StoredAnswer;
    try {
      made = await answer(lock.execution);
    } catch (thrown) {
      // The error of a resumed request says nothing about its earlier attempts.
      if (!hadNoEffect(thrown) || lock.execution.resumedFrom !== undefined) throw thrown;
      if ((await this.#settle(lock, undefined)) === undefined) throw thrown;
      // A repetition has resumed the request meanwhile, and its result may be the reason for the refusal.
      return this.once(request, answer, canResume);
    }
    const other = await this.#settle(lock, made);
    if (other?.state === 'answered') return { stored: other.answer, replayed: true };
    return { stored: made, replayed: false };
  }

  async #lock(once: RequestKey, requestId: string, canResume: boolean): Promise<Lock | Earlier> {
    const { request } = once;
    const owner = randomUUID();
    const record: LockRecord = { state: 'claimed', request, owner, at: this.now(), requestId };
    const value = JSON.stringify(record);
    const run: Run = (transaction) => this.store.txn(transaction);
    for (;;) {
      const first = await this.#unlessUsed(once, putRecord(once, value), run, canResume);
      if ('record' in first) return first;
      if (!('lock' in first)) return { once, value, execution: { owner, requestId } };
      const { lock, kv } = first;
      // With another value, the first request can no longer delete the lock.
      const execution = { ...lock, resumedFrom: lock.resumedFrom ?? kv.modRevision };
      const resumed = JSON.stringify(execution);
      const { succeeded } = await run(ifHeld(kv.key, kv.value, putRecord(once, resumed))).catch(
        unknownIf('no_space'),
      );
      if (succeeded) return { once, value: resumed, execution };
    }
  }

  /** Runs the operation if the key is unused. Otherwise returns the earlier answer, and waits for it if necessary. */
  async #unlessUsed(
    { key, request }: RequestKey,
    operation: Operation,
    run: Run,
    canResume = false,
  ): Promise<TransactionReply | Earlier | Unanswered> {
    const startedAt = this.now();
    let held: string | undefined;
    for (;;) {
      const reply = await run(ifHeld(keys.idempotency(key), held, operation));
      if (reply.succeeded) return reply;
      const { kv, record } = recordIn(reply);
      // After a refusal, the key can be used again.
      held = record && isRefusedRecord(record) ? kv?.value : undefined;
      if (kv === undefined || record === undefined || held !== undefined) continue;
      if (record.request !== request) {
        const message = 'This Idempotency-Key was used for another request';
        throw new SkeinError('idempotency_key_reused', message, { field: 'Idempotency-Key' });
      }
      if (record.state === 'answered') return { record, kv };
      // Not expected: only the attach route stores this state, and the fingerprint contains the route.
      if (record.state === 'attached') throw unknownOutcome();
      const { requestId } = record;
      const isDue = this.now() - Math.min(record.at, startedAt) >= resumeAfterMs;
      if (canResume && isDue && requestId !== undefined)
        return { lock: { ...record, requestId }, kv };
      if (this.now() - record.at > lockLimitMs) throw unknownOutcome();
      if (this.now() - startedAt >= waitForFirstMs) {
        const message = 'The first request with this key is still in progress';
        throw new SkeinError('deadline_exceeded', message, { field: 'Idempotency-Key' });
      }
      await new Promise((resolve) => setTimeout(resolve, pollMs));
    }
  }

  /**
   * Stores the answer or deletes the lock; if the store fails, the lock stays. Returns the record
   * if another attempt has changed it.
   */
  async #settle(
    lock: Lock,
    answer: StoredAnswer | undefined,
  ): Promise<IdempotencyRecord | undefined> {
    const { once, value, execution } = lock;
    const key = keys.idempotency(once.key);
    const record = { state: 'answered', request: once.request, answer };
    const operation: Operation =
      answer === undefined ? { type: 'delete', key } : putRecord(once, JSON.stringify(record));
    const reply = await this.store.txn(ifHeld(key, value, operation)).catch(() => undefined);
    const { kv, record: other } = recordIn(reply);
    const isResumed = other?.state === 'claimed' && other.owner === execution.owner;
    if (kv === undefined || answer === undefined || !isResumed) return other;
    return this.#settle({ ...lock, value: kv.value }, answer);
  }

  /** The keys of an hour share one lease. Errors are ignored, since another gateway may have granted it; only a full store counts. */
  async #grant(lease: string): Promise<void> {
    await this.store.grantLease({ ttlMs: keepMs + hourMs, lease }).catch((thrown: unknown) => {
      if (SkeinError.from(thrown).code === 'no_space') throw thrown;
    });
  }
}

const putRecord = ({ key, lease }: RequestKey, value: string): Operation => ({
  type: 'put',
  key: keys.idempotency(key),
  value,
  lease,
});

/** The record that `ifHeld` has read instead of running its operation. */
function recordIn(reply: TransactionReply | undefined): {
  kv?: KeyValue;
  record?: IdempotencyRecord;
} {
  const found = reply?.results[0];
  const kv = found?.type === 'range' ? found.kvs[0] : undefined;
  return kv === undefined
    ? {}
    : { kv, record: idempotencyRecordSchema.parse(JSON.parse(kv.value)) };
}

export function leaseName(at: number): string {
  return ownLeases.idempotency(Math.floor(at / hourMs));
}

/** An `internal` error may have occurred after the request took effect. */
function hadNoEffect(thrown: unknown): boolean {
  const { code } = SkeinError.from(thrown);
  return code !== 'unknown_outcome' && code !== 'internal';
}

function keyOf({ caller, key }: KeyedRequest): string {
  return digest(`${caller}\n${key}`);
}

function digest(text: string): string {
  return createHash('sha256').update(text).digest('hex');
}
