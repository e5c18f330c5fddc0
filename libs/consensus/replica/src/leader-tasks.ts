// The leader's tasks: expiring leases and compacting the history. All changes go through the log. Before it expires a
// lease, the leader confirms that it still leads.

import {
  LeaseDeadlines,
  refuse,
  type LeaseRecord,
  type LeaseTimeToLive,
  type Outcome,
  type ReplyByType,
  type Store,
  type StoreCommand,
  type StoreReply,
  type StoreRequest,
} from '@skein/store';
import type { Confirmation } from './read-rounds';
import { type Answer, type ReplicaFact } from './types';

export interface LeaderTasksPorts {
  store(): Store;
  nowMs(): number;
  wallMs(): number;
  submit(request: StoreRequest, answer: Answer<StoreReply>): void;
  confirm(answer: Answer<Confirmation>): void;
  said(fact: ReplicaFact): void;
}

export interface HistoryPolicy {
  /** Revisions kept at least, with their events and old values. Compaction starts at twice this number. */
  readonly historyRevisions: number;
  /** Also compact history older than this, in milliseconds. 0: no limit by age. */
  readonly historyMs: number;
}

/** The remaining time of a lease is saved when it has run this long since the last save. */
const checkpointEveryMs = 5 * 60_000;
const checkpointLooks = 10;
const maxCheckpoints = 256;

export interface LeaseTime extends LeaseRecord {
  readonly remainingMs: number;
}

export class LeaderTasks {
  private readonly deadlines = new LeaseDeadlines();
  private isCompacting = false;
  private isCheckpointing = false;
  private checkpointAt = 0;
  /** Counts the leaderships of this replica, so that callbacks of an earlier one can be recognized. */
  private tenure = 0;
  isLeading = false;

  constructor(
    private readonly ports: LeaderTasksPorts,
    private readonly policy: HistoryPolicy,
  ) {}

  /** When the next lease expires. */
  get dueAtMs(): number {
    return this.isLeading ? this.deadlines.nextMs : Infinity;
  }

  start(): void {
    this.isLeading = true;
    this.tenure += 1;
    this.isCompacting = false;
    this.isCheckpointing = false;
    this.checkpointAt = 0;
    this.deadlines.restart(this.ports.store().leases(), this.ports.nowMs());
  }

  stop(): void {
    this.isLeading = false;
  }

  applied(command: StoreCommand, outcomes: readonly Outcome<StoreReply>[]): void {
    for (let at = 0; at < outcomes.length; at += 1) {
      const request = command.requests[at];
      const outcome = outcomes[at];
      if (request === undefined || outcome?.ok !== true) continue;
      if (request.type === 'grantLease') {
        this.follow((outcome.reply as ReplyByType['grantLease']).lease);
      } else if (request.type === 'checkpointLease') {
        this.deadlines.checkpointed(request.leases);
      } else if (request.type === 'revokeLease' || request.type === 'expireLease') {
        this.follow(request.lease);
      }
    }
  }

  /** A repeated request gets the earlier reply, so only the store tells whether the lease exists now. */
  private follow(lease: string): void {
    const record = this.ports.store().lease(lease);
    if (record === undefined) this.deadlines.ended(lease);
    else this.deadlines.granted(record, this.ports.nowMs());
  }

  tick(nowMs: number): void {
    this.expire(nowMs);
    this.compactIfDue();
    this.checkpointIfDue(nowMs);
  }

  /** The time counts from before leadership was confirmed, so no later leader can have given the lease less time. */
  keepAlive(lease: string, answer: Answer<{ lease: string; ttlMs: number }>): void {
    const askedAt = this.ports.nowMs();
    this.whileLeader((leadership) => {
      if (!leadership.ok) return answer(leadership);
      if (this.deadlines.isNoted(lease)) return this.withdrawNote(lease, askedAt, answer);
      answer(this.renew(lease, askedAt));
    });
  }

  private renew(lease: string, askedAt: number): Outcome<{ lease: string; ttlMs: number }> {
    const ttlMs = this.deadlines.renew(lease, askedAt);
    if (ttlMs !== undefined) return { ok: true, reply: { lease, ttlMs } };
    return noSuchLease(lease);
  }

  /**
   * Invariant: a renewal is answered only after the shorter remaining time in the log has been replaced. Otherwise
   * the next leader would expire the lease too early.
   */
  private withdrawNote(
    lease: string,
    askedAt: number,
    answer: Answer<{ lease: string; ttlMs: number }>,
  ): void {
    const remainingMs = this.ports.store().lease(lease)?.ttlMs ?? 0;
    this.ports.submit({ type: 'checkpointLease', leases: [{ lease, remainingMs }] }, (noted) => {
      if (!noted.ok) return answer(noted);
      // Another checkpoint may have been saved in the meantime.
      if (this.deadlines.isNoted(lease)) return this.withdrawNote(lease, askedAt, answer);
      answer(this.renew(lease, askedAt));
    });
  }

  leases(answer: Answer<readonly LeaseTime[]>): void {
    this.whileLeader((leadership) => {
      if (!leadership.ok) return answer(leadership);
      const now = this.ports.nowMs();
      const leases = this.ports.store().leases();
      const reply = leases.map((lease) => ({
        ...lease,
        remainingMs: Math.round(this.deadlines.remainingMs(lease.lease, now)),
      }));
      answer({ ok: true, reply });
    });
  }

  leaseTimeToLive(lease: string, answer: Answer<LeaseTimeToLive & LeaseTime>): void {
    this.whileLeader((leadership) => {
      if (!leadership.ok) return answer(leadership);
      const found = this.ports.store().leaseTimeToLive(lease);
      if (found === undefined) return answer(noSuchLease(lease));
      const remainingMs = Math.round(this.deadlines.remainingMs(lease, this.ports.nowMs()));
      answer({ ok: true, reply: { ...found, remainingMs } });
    });
  }

  /** Any replica may serve a confirmed read, but only the leader has lease deadlines and watches. */
  whileLeader(answer: Answer<Confirmation>): void {
    this.ports.confirm((confirmed) => {
      answer(confirmed.ok && !this.isLeading ? noLongerLeads : confirmed);
    });
  }

  /**
   * Invariant: a leader that was paused or partitioned must not expire a lease that its successor has renewed. So it
   * confirms its leadership first and then checks the deadline again (etcd#15247).
   */
  private expire(nowMs: number): void {
    const due = this.deadlines.takeExpired(nowMs);
    if (due.length === 0) return;
    const { tenure } = this;
    this.whileLeader((confirmed) => {
      if (tenure !== this.tenure) return;
      for (const lease of due) {
        if (confirmed.ok) this.end(lease, tenure);
        else this.deadlines.endingFailed(lease);
      }
    });
  }

  private end(lease: string, tenure: number): void {
    this.ports.said({ kind: 'leaseExpired', lease });
    const store = this.ports.store();
    const grant = store.status.protocolVersion < 2 ? undefined : store.lease(lease)?.grant;
    const request = { type: 'expireLease', lease } as const;
    this.ports.submit(grant === undefined ? request : { ...request, grant }, ({ ok }) => {
      if (!ok && tenure === this.tenure) this.deadlines.endingFailed(lease);
    });
  }

  /** Settings in the store override this replica's own. */
  private compactIfDue(): void {
    const { historyLength, revision, compactRevision, settings } = this.ports.store().status;
    const kept = settings.historyRevisions || this.policy.historyRevisions;
    const keptMs = settings.historyMs || this.policy.historyMs;
    const byCount = historyLength < kept * 2 ? 0 : revision - kept;
    const byAge = keptMs === 0 ? 0 : this.ports.store().revisionAt(this.ports.wallMs() - keptMs);
    const wanted = Math.max(byCount, byAge);
    if (this.isCompacting || wanted <= compactRevision) return;
    this.isCompacting = true;
    const { tenure } = this;
    this.ports.submit({ type: 'compact', revision: wanted }, ({ ok }) => {
      if (tenure !== this.tenure) return;
      this.isCompacting = false;
      if (ok) this.ports.said({ kind: 'historyCompacted', revision: wanted });
    });
  }

  /** Saves the remaining time of long leases, so that the next leader doesn't restart them at their full time. */
  private checkpointIfDue(nowMs: number): void {
    if (this.isCheckpointing || nowMs < this.checkpointAt) return;
    this.checkpointAt = nowMs + checkpointEveryMs / checkpointLooks;
    if (this.ports.store().status.protocolVersion < 2) return;
    const leases = this.deadlines.dueCheckpoints(nowMs, checkpointEveryMs, maxCheckpoints);
    if (leases.length === 0) return;
    this.isCheckpointing = true;
    const { tenure } = this;
    this.ports.submit({ type: 'checkpointLease', leases }, ({ ok }) => {
      if (tenure !== this.tenure) return;
      this.isCheckpointing = false;
      if (!ok) this.deadlines.notingFailed(leases);
    });
  }

  agreeOnProtocol(version: number, done: () => void): void {
    this.ports.submit({ type: 'setProtocol', version }, ({ ok }) => {
      if (ok) this.ports.said({ kind: 'protocolAgreed', version });
      done();
    });
  }

  /** Alarms need protocol version 2. Before that the difference is only logged, and checked again later. */
  raiseCorrupt(replica: string, done: () => void): void {
    this.ports.submit({ type: 'setAlarm', alarm: 'corrupt', replica }, ({ ok }) => {
      if (!ok) done();
    });
  }
}

const noLongerLeads = refuse('not_leader', 'Replica is no longer the leader');

function noSuchLease(lease: string): ReturnType<typeof refuse> {
  return refuse('lease_not_found', 'Lease not found', { facts: { lease } });
}
