// Transactions that write. Each is wrapped in another one that compares the marker of its slot, so it runs at most once, and the marker
// tells afterwards whether it has run.

import { KVService, type TxnRequest, type TxnResponse } from '@skein/etcd-protocol';
import { asksForRetry, leavesOpen, SkeinError, type Operation } from '@skein/contracts';
import {
  readResults,
  type CallOptions,
  type RangeRequest,
  type Store,
  type TransactionReply,
} from '@skein/store-client';
import type { Time } from '@skein/basics';
import type { EtcdConnection } from './connection';
import { leaseNameOf } from './lease-ids';
import { decodeMarker, encodeMarker, hasPuts, hasWrites } from './markers';
import { outcomeUnknown, type Retries } from './retries';
import { revisionOf, type Transaction, type Wire } from './wire';
import type { Session, Slot, WriteSlots } from './write-slots';

export interface EtcdWritesPorts {
  readonly connection: EtcdConnection;
  readonly wire: Wire;
  readonly time: Time;
  readonly retries: Retries;
  readonly slots: WriteSlots;
  readonly store: Pick<Store, 'range' | 'txn'>;
}

/** A write that is being sent, perhaps repeatedly. */
interface Write {
  readonly number: number;
  readonly request: Transaction;
  /** A copy without an answer may have run, or may still run. */
  isOpen: boolean;
  /** Set if a copy without an answer has run. Then only its results are missing. */
  done?: { readonly succeeded: boolean; readonly revision: number };
}

export class EtcdWrites {
  #lastNumber = 0;

  constructor(private readonly ports: EtcdWritesPorts) {}

  async run(request: Transaction, options?: CallOptions): Promise<TransactionReply> {
    const { retries, slots } = this.ports;
    this.#lastNumber += 1;
    const write: Write = { number: this.#lastNumber, request, isOpen: false };
    const deadline = retries.deadlineOf(options);
    try {
      return await slots.use(deadline, (slot) =>
        retries.write(deadline, (timeoutMs) => this.#attemptOrUnknown(write, slot, timeoutMs)),
      );
    } catch (thrown) {
      if (SkeinError.from(thrown).code !== 'no_space') throw thrown;
      return this.#failureBranch(request, thrown, options);
    }
  }

  /** A full etcd refuses a transaction for the puts of either branch. If the branch that runs only reads, it needs no space. */
  async #failureBranch(
    { compare, failure }: Transaction,
    noSpace: unknown,
    options: CallOptions | undefined,
  ): Promise<TransactionReply> {
    if (compare.length === 0 || hasWrites(failure)) throw noSpace;
    const reply = await this.ports.store.txn({ compare, failure }, options);
    if (reply.succeeded) throw noSpace;
    return reply;
  }

  /** Invariant (P7): the refusal of one copy says nothing about another copy that got no answer. */
  async #attemptOrUnknown(write: Write, slot: Slot, timeoutMs: number): Promise<TransactionReply> {
    try {
      return await this.#attempt(write, slot, timeoutMs);
    } catch (thrown) {
      const error = SkeinError.from(thrown);
      if (!write.isOpen) throw error;
      if (!asksForRetry(error)) throw outcomeUnknown(error);
      const facts = { outcome: 'unknown' };
      throw new SkeinError('unavailable', error.message, { facts, cause: error });
    }
  }

  async #attempt(write: Write, slot: Slot, timeoutMs: number): Promise<TransactionReply> {
    if (write.done !== undefined) return this.#lostReply(write.request, write.done, timeoutMs);
    const session = await this.ports.slots.session(timeoutMs);
    if (slot.session !== session) {
      // The marker that would tell what became of the write has expired.
      if (write.isOpen) throw outcomeUnknown();
      slot.session = session;
      slot.revision = 0;
    }
    for (;;) {
      const answer = await this.#send(write, slot, session, timeoutMs);
      const isFull = answer instanceof SkeinError;
      if (!isFull && answer.succeeded) {
        slot.revision = revisionOf(answer);
        const inner = answer.responses[0]?.responseTxn;
        if (inner === undefined) throw new Error('etcd did not answer the transaction');
        return this.ports.wire.reply(inner, write.request, slot.revision, 1);
      }
      const { isOpen } = write;
      write.isOpen ||= isFull;
      const done = await this.#readMarker(write, slot, session, timeoutMs);
      if (done !== undefined) {
        write.done = done;
        return this.#lostReply(write.request, done, timeoutMs);
      }
      write.isOpen = isOpen;
      if (isFull) throw answer;
    }
  }

  /** Returns `no_space` instead of throwing it, since etcd also answers so after it has applied the transaction that filled it. */
  async #send(
    write: Write,
    slot: Slot,
    session: Session,
    timeoutMs: number,
  ): Promise<TxnResponse | SkeinError> {
    const { connection, slots } = this.ports;
    try {
      return await connection.call(KVService.txn, this.#wrapped(write, slot, session), timeoutMs);
    } catch (thrown) {
      const error = SkeinError.from(thrown);
      if (error.code === 'no_space') return error;
      write.isOpen ||= leavesOpen(error);
      if (error.code === 'lease_not_found' && (await slots.isLost(session, timeoutMs))) {
        throw new SkeinError('unavailable', 'The session with etcd has expired', { cause: error });
      }
      throw error;
    }
  }

  #wrapped({ number, request }: Write, { index, revision }: Slot, session: Session): TxnRequest {
    const key = session.markerKey(index);
    const lease = leaseNameOf(session.lease);
    const marked = (succeeded: boolean, operations: readonly Operation[]): Operation[] => {
      const value = encodeMarker({ write: number, succeeded, at: this.ports.time.wallMs() });
      return [{ type: 'put', key, value, lease }, ...operations];
    };
    const { compare, success, failure } = request;
    const inner = { compare, success: marked(true, success), failure: marked(false, failure) };
    // Before 3.5.33 and 3.6.14, etcd checks its quota only for puts that are not nested, but for those of both branches. This one makes
    // it check. It is in the branch that rarely runs, where it costs neither a write nor one of the 128 operations.
    const counted: Operation = { type: 'put', key: session.markerKey(0), value: '', lease };
    return this.ports.wire.transaction({
      compare: [{ key, target: 'modRevision', operator: '=', value: revision }],
      success: [{ type: 'txn', ...inner }],
      failure: hasPuts([...success, ...failure]) ? [counted] : [],
    });
  }

  /** Brings the slot up to date. Returns what became of the write, if a copy of it has run. */
  async #readMarker(
    write: Write,
    slot: Slot,
    session: Session,
    timeoutMs: number,
  ): Promise<Write['done']> {
    const { connection, wire } = this.ports;
    const request = wire.range({ key: session.markerKey(slot.index) });
    const [marker] = (await connection.call(KVService.range, request, timeoutMs)).kvs;
    const found = marker === undefined ? undefined : decodeMarker(marker.value.toString());
    slot.revision = Number(marker?.modRevision ?? 0);
    if (found?.write !== write.number) return undefined;
    return { succeeded: found.succeeded, revision: slot.revision };
  }

  async #lostReply(
    request: Transaction,
    { succeeded, revision }: NonNullable<Write['done']>,
    timeoutMs: number,
  ): Promise<TransactionReply> {
    const operations = succeeded ? request.success : request.failure;
    const range = (each: RangeRequest) => this.ports.store.range(each, { timeoutMs });
    const results = await readResults(operations, revision, range);
    return { succeeded, revision, results };
  }
}
