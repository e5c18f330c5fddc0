// Lets the replicas of an idle store rest: they get no ticks until the next heartbeat is due. The
// leader announces each rest in a heartbeat, and the timeout of a follower begins only after it.
// Invariant: a rest only delays ticks, which Raft must tolerate anyway. The leader's lease is
// measured by the clock and gets no longer, so a lease read after a rest asks a quorum.

import type { NodeId, RaftMessage, RaftStatus } from '@skein/raft';
import { isLeaders } from './contacts';
import type { ReplicaSettings } from './settings';
import type { MemberReport } from './types';

export interface RestPorts {
  status(): RaftStatus;
  nowMs(): number;
  reportOf(member: NodeId): MemberReport | undefined;
  /** The factor of the election timeout. */
  patience(): number;
  pauseTicks(untilMs: number): void;
}

/** The store is idle if no client has read or written for this many times the length of a rest. */
const idleRests = 2;
/**
 * Followers rest this many times as long as the leader, so that its heartbeat has more time to
 * arrive.
 */
const followerRests = 1.1;

export class Rest {
  #busyAt: number;
  #isPaused = false;
  /** On the leader: the end of the rest that its last heartbeat has announced. */
  #announcedUntil: number | undefined;
  readonly #unanswered = new Set<NodeId>();

  constructor(
    private readonly settings: Pick<
      ReplicaSettings,
      'restMs' | 'tickMs' | 'electionTicks' | 'random'
    >,
    private readonly ports: RestPorts,
  ) {
    this.#busyAt = ports.nowMs();
  }

  /** Whether this replica leads an idle store. */
  get isAnnounced(): boolean {
    return this.#announcedUntil !== undefined;
  }

  /**
   * The longest rest that this replica accepts now. On a busy machine it shrinks by as much as the
   * longest election timeout grows. So a lost leader is replaced as soon, and the replicas tick
   * often enough to notice further delays.
   */
  get acceptedMs(): number {
    const { restMs, tickMs, electionTicks } = this.settings;
    const addedMs = (this.ports.patience() - 1) * 2 * electionTicks * tickMs;
    return Math.max(0, Math.floor(restMs - addedMs));
  }

  /**
   * A client or a member needs the leader. A follower goes on resting, since only its leader can
   * end that.
   */
  busy(): void {
    this.#busyAt = this.ports.nowMs();
    if (this.isAnnounced) this.end();
  }

  end(): void {
    this.#announcedUntil = undefined;
    this.#unanswered.clear();
    this.#resume();
  }

  /**
   * Adds the rest to a heartbeat of an idle store. The leader keeps ticking until all have
   * answered, so it repeats a lost one.
   */
  announce(to: NodeId, message: RaftMessage): RaftMessage {
    if (message.kind !== 'heartbeat') return message;
    const restMs = this.#plan();
    if (restMs === 0) return message;
    this.#unanswered.add(to);
    return { ...message, restMs };
  }

  /**
   * To be called after Raft has handled the message. Returns the end of the rest that can begin
   * now.
   */
  received(message: RaftMessage): number | undefined {
    if (message.kind === 'heartbeatResponse') {
      const isLast = this.#unanswered.delete(message.from) && this.#unanswered.size === 0;
      return isLast ? this.#announcedUntil : undefined;
    }
    this.busy();
    if (!isLeaders(message.kind)) return undefined;
    if (message.kind !== 'heartbeat' || message.restMs === undefined) {
      this.#resume();
      return undefined;
    }
    const { leader, term } = this.ports.status();
    if (message.from !== leader || message.term !== term) return undefined;
    // Followers that tick at the same moments would split their votes more often.
    const { random, tickMs } = this.settings;
    return this.ports.nowMs() + message.restMs * followerRests + random() * tickMs;
  }

  /**
   * To be called after a tick. Returns the end of the rest of an only member, which sends no
   * heartbeats.
   */
  ticked(): number | undefined {
    this.#isPaused = false;
    if (!this.#isIdle() || this.ports.status().peers.length > 0) return undefined;
    this.#plan();
    return this.#announcedUntil;
  }

  begin(untilMs: number): void {
    this.#isPaused = true;
    this.ports.pauseTicks(untilMs);
  }

  #resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    this.ports.pauseTicks(0);
  }

  /** Returns the length of the next rest, or 0. */
  #plan(): number {
    const restMs = this.#isIdle() ? this.#agreedMs() : 0;
    if (restMs > 0) {
      this.#announcedUntil = this.ports.nowMs() + restMs;
      this.#resume();
    } else if (this.isAnnounced) this.end();
    return restMs;
  }

  #isIdle(): boolean {
    return this.ports.nowMs() - this.#busyAt >= this.settings.restMs * idleRests;
  }

  /**
   * 0 unless every member answers, has the whole log, and accepts a rest. A member of an older
   * release reports none.
   */
  #agreedMs(): number {
    const { role, peers, lastIndex, appliedIndex, transferringTo } = this.ports.status();
    if (role !== 'leader' || appliedIndex < lastIndex || transferringTo !== null) return 0;
    const accepted = peers.map(({ id, isActive, isRecovering = false, matchIndex }) => {
      const isCurrent = isActive && !isRecovering && matchIndex === lastIndex;
      return isCurrent ? (this.ports.reportOf(id)?.restMs ?? 0) : 0;
    });
    return Math.min(this.acceptedMs, ...accepted);
  }
}
