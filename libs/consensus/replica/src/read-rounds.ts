// Reads that need a confirmed state. The reads of one iteration share one read-index request; its
// response is the index that must be applied before they are served. Only one request is pending at
// a time, and reads that arrive meanwhile share the next one.

import type { ReadOutcome } from '@skein/raft';
import { refuse, type Outcome } from '@skein/store';
import { type Answer } from './types';

/** The state includes everything that was committed at `asOfMs` (monotonic). */
export interface Confirmation {
  readonly asOfMs: number;
}

export type ReadLevel = 'linearizable' | 'lease' | 'bounded' | 'stale';

interface Round {
  readonly askedAt: number;
  readonly readers: readonly Answer<Confirmation>[];
}

export interface ReadPorts {
  /** With `leaseNowMs`: a lease that is valid at that time is enough. */
  ask(context: number, leaseNowMs?: number): void;
  appliedIndex(): number;
  /** After a restart: not all entries known to be committed are applied again. */
  isReplaying(): boolean;
  nowMs(): number;
  /** Reads are waiting: call `flush` at the end of the iteration. */
  defer(): void;
}

export class ReadRounds {
  private waiting: Answer<Confirmation>[] = [];
  private waitingForLease: Answer<Confirmation>[] = [];
  private context = 0;
  /** The pending request, not counting those by lease. */
  private pending: number | undefined;
  private readonly asked = new Map<number, Round>();
  private confirmed: (Round & { readonly index: number })[] = [];
  /** When the newest confirmed request was sent. The state is no older than that. */
  freshAsOfMs = -Infinity;

  constructor(private readonly ports: ReadPorts) {}

  /** Answers when the state may be read at this level. */
  at(level: ReadLevel, maxStalenessMs: number, answer: Answer<Confirmation>): void {
    switch (level) {
      case 'linearizable':
        return this.confirm(answer);
      case 'lease':
        return this.confirmByLease(answer);
      case 'bounded':
        return this.confirmFreshness(maxStalenessMs, answer);
      case 'stale':
        if (this.ports.isReplaying()) return answer(stillReplaying);
        return answer({ ok: true, reply: { asOfMs: this.freshAsOfMs } });
    }
  }

  /** Answers when the state includes everything that was committed before this call. */
  confirm(answer: Answer<Confirmation>): void {
    this.waiting.push(answer);
    if (this.pending === undefined) this.ports.defer();
  }

  /** Like `confirm`, but without asking a quorum while the leader's lease is valid. */
  confirmByLease(answer: Answer<Confirmation>): void {
    this.waitingForLease.push(answer);
    this.ports.defer();
  }

  /**
   * Answers when the state is at most `maxStalenessMs` old. The age counts from when a request was sent, not from
   * when its response arrived: responses may have been delayed.
   */
  confirmFreshness(maxStalenessMs: number, answer: Answer<Confirmation>): void {
    const isFresh = (asOfMs: number): boolean => this.ports.nowMs() - asOfMs <= maxStalenessMs;
    const { freshAsOfMs } = this;
    if (isFresh(freshAsOfMs)) return answer({ ok: true, reply: { asOfMs: freshAsOfMs } });
    this.confirm((confirmed) => {
      if (confirmed.ok && isFresh(confirmed.reply.asOfMs)) return answer(confirmed);
      const stalenessMs = Math.round(this.ports.nowMs() - this.freshAsOfMs);
      const facts = {
        maxStalenessMs,
        stalenessMs: Number.isFinite(stalenessMs) ? stalenessMs : null,
      };
      answer(refuse('too_stale', 'Replica data is older than allowed', { facts }));
    });
  }

  settled(outcome: ReadOutcome): void {
    const { context } = outcome;
    const round = this.asked.get(context);
    if (round === undefined) return;
    this.asked.delete(context);
    if (context === this.pending) this.pending = undefined;
    if (outcome.confirmed) {
      this.confirmed.push({ index: outcome.index, ...round });
      this.applied();
    } else {
      const code = outcome.code === 'no_leader' ? 'no_leader' : 'not_leader';
      answerAll(round.readers, refuse(code, 'Leadership is being transferred'));
    }
    if (this.waiting.length > 0) this.ports.defer();
  }

  /** More entries were applied: serves the reads that waited for them. */
  applied(): void {
    if (this.confirmed.length === 0) return;
    const appliedIndex = this.ports.appliedIndex();
    const ready = this.confirmed.filter(({ index }) => index <= appliedIndex);
    if (ready.length === 0) return;
    this.confirmed = this.confirmed.filter(({ index }) => index > appliedIndex);
    for (const { askedAt, readers } of ready) {
      this.freshAsOfMs = Math.max(this.freshAsOfMs, askedAt);
      answerAll(readers, { ok: true, reply: { asOfMs: askedAt } });
    }
  }

  /** Refuses all waiting reads. */
  rejectAll(): void {
    const rounds = [...this.asked.values(), ...this.confirmed];
    const readers = [...rounds.flatMap((round) => round.readers), ...this.waiting];
    this.asked.clear();
    this.confirmed = [];
    const left = [...readers, ...this.waitingForLease];
    this.waiting = [];
    this.waitingForLease = [];
    answerAll(left, refuse('unavailable', 'Replica has stopped'));
  }

  flush(): void {
    if (this.waitingForLease.length > 0) {
      const readers = this.waitingForLease;
      this.waitingForLease = [];
      this.question(readers, true);
    }
    if (this.waiting.length === 0 || this.pending !== undefined) return;
    const readers = this.waiting;
    this.waiting = [];
    this.pending = this.context + 1;
    this.question(readers, false);
  }

  private question(readers: readonly Answer<Confirmation>[], byLease: boolean): void {
    const askedAt = this.ports.nowMs();
    this.context += 1;
    this.asked.set(this.context, { askedAt, readers });
    if (byLease) this.ports.ask(this.context, askedAt);
    else this.ports.ask(this.context);
  }
}

const stillReplaying = refuse('unavailable', 'Replica is still replaying its log');

function answerAll(
  readers: readonly Answer<Confirmation>[],
  answered: Outcome<Confirmation>,
): void {
  for (const answer of readers) answer(answered);
}
