// How many times longer than configured a replica waits before it gives up on its leader, its quorum or its disk. On a busy machine an
// election does not help: the next leader is as slow, and writes in between have an unknown outcome. So a replica learns from the delays
// that it sees. A leader whose process has ended is still replaced at once.

import type { NodeId, RaftMessage } from '@skein/raft';
import { isLeaders } from './contacts';

/** The timeout becomes this many times the longest recent delay. */
const margin = 4;
/** The default election timeout then reaches `longestElectionMs`. */
const maxPatience = 6;
/**
 * Patience makes no election timeout longer than this. A follower waits up to twice as long, and the registry renews no lease without a
 * leader. So a lost leader is still replaced before the leases of hosts end, after 5 s.
 */
const longestElectionMs = 1_500;
/** Patience is halved after this time without a delay that needs it. */
const memoryMs = 60_000;
/** A member that was silent for longer had failed, and the election was right. */
const longestDelayMs = 5_000;

export interface PatienceSettings {
  readonly electionMs: number;
  readonly heartbeatMs: number;
}

export class Patience {
  #factor = 1;
  #neededAt = 0;
  #writingMs = 0;
  #leader: { readonly id: NodeId; readonly dueAt: number } | undefined;

  constructor(private readonly settings: PatienceSettings) {}

  get factor(): number {
    return this.#factor;
  }

  /** The factor for the election timeout, which may be long already. */
  get electionFactor(): number {
    return Math.min(this.#factor, Math.max(1, longestElectionMs / this.settings.electionMs));
  }

  /** `lateMs`: how late this tick is. `writingMs`: the age of the oldest unfinished write. */
  tick(nowMs: number, lateMs: number, writingMs: number): void {
    if (nowMs - this.#neededAt > memoryMs) {
      this.#factor = Math.ceil(this.#factor / 2);
      this.#neededAt = nowMs;
    }
    this.#learn(lateMs, nowMs);
    // Only a write that has finished counts, so that a disk which hangs does not excuse itself.
    if (writingMs < this.#writingMs) this.#learn(this.#writingMs, nowMs);
    this.#writingMs = writingMs;
  }

  /** A leader's silence ends when it is heard again, or its successor is. So each election for silence makes the next one less eager. */
  heard(message: RaftMessage, nowMs: number): void {
    const { from, kind } = message;
    const isLeading = isLeaders(kind);
    const last = this.#leader;
    if (!isLeading && from !== last?.id) return;
    if (last !== undefined) this.#learn(nowMs - last.dueAt, nowMs);
    const restMs = kind === 'heartbeat' ? (message.restMs ?? 0) : 0;
    const dueAt = nowMs + restMs + this.settings.heartbeatMs;
    this.#leader = isLeading ? { id: from, dueAt } : undefined;
  }

  /** Its process has ended, so its silence is no delay. */
  gone(member: NodeId): void {
    if (member === this.#leader?.id) this.#leader = undefined;
  }

  #learn(delayMs: number, nowMs: number): void {
    const needed = Math.min(maxPatience, Math.ceil((margin * delayMs) / this.settings.electionMs));
    if (delayMs > longestDelayMs || needed < this.#factor) return;
    this.#factor = needed;
    this.#neededAt = nowMs;
  }
}
