// The leader's lease: until when no other leader can have been elected. It starts when an answered heartbeat round
// was sent, not when the answers arrived.

interface SentRound {
  /** This round and later ones were sent at `sentMs` or later. */
  readonly first: number;
  readonly sentMs: number;
}

export class LeaderLease {
  private sent: SentRound[] = [];
  private isForfeited = false;

  constructor(private readonly leaseMs: number | undefined) {}

  get isPossible(): boolean {
    return this.leaseMs !== undefined && !this.isForfeited;
  }

  /**
   * After a member was told to campaign it may do so at any time, whatever the others have promised. So there is no
   * lease for the rest of the term.
   */
  forfeit(): void {
    this.isForfeited = true;
  }

  noteRound(first: number, sentMs: number): void {
    if (this.leaseMs === undefined) return;
    this.sent.push({ first, sentMs });
    const oldest = sentMs - this.leaseMs;
    while (this.sent.length > 1 && (this.sent[0] as SentRound).sentMs < oldest) this.sent.shift();
  }

  /** The earliest time at which `round` can have been sent. -Infinity if that is too long ago. */
  sentAt(round: number): number {
    for (let i = this.sent.length - 1; i >= 0; i -= 1) {
      const { first, sentMs } = this.sent[i] as SentRound;
      if (first <= round) return sentMs;
    }
    return -Infinity;
  }

  /** `ackedMs`: when the newest round answered by a quorum was sent. */
  holds(ackedMs: number, nowMs: number): boolean {
    return this.leaseMs !== undefined && this.isPossible && nowMs < ackedMs + this.leaseMs;
  }
}
