// What a leader knows about one peer's log, and how much it may send. Probe: one message at a time until the logs
// match. Replicate: a pipeline limited by messages and bytes. Snapshot: no entries.

import type { SnapshotPlace } from './effects';
import type { ReplicationState } from './facts';
import type { NodeId } from './types';
interface Inflight {
  readonly lastIndex: number;
  readonly bytes: number;
}

/** A snapshot being sent to a peer, one chunk at a time. */
export interface SnapshotTransfer {
  /** The chunk being sent. Null until the first one has been read. */
  place: SnapshotPlace | null;
  /** The tick of the last chunk request or acknowledgement. */
  movedAt: number;
}

/** Recovery of a peer whose log was damaged, until it counts again. */
export interface PeerRecovery {
  readonly token: number;
  isVoteLost: boolean;
  /** The peer has answered without the mark since this recovery began. */
  isUnmarked?: boolean;
  /** The peer has acknowledged nothing beyond this index to the current leader. */
  readonly floor: number;
  /** The heartbeat round that a quorum must confirm without this peer, and the commit index when it started. */
  round: number | null;
  commit: number;
  /** The peer is being told that it counts again. */
  isEnding: boolean;
  /** Heartbeats from this round on tell the peer so. */
  endRound: number;
}

/** The leader's clock, in ticks. */
interface Hearer {
  readonly ticks: number;
  readonly config: { readonly electionTicks: number };
}

export interface FlowLimits {
  readonly maxInflightMessages: number;
  readonly maxInflightBytes: number;
}

export class Progress {
  state: ReplicationState = 'probe';
  matchIndex = 0;
  /** The peer has responded since the last quorum check. */
  isActive = false;
  /** Nothing more is sent until the peer responds to an append or a heartbeat. */
  isPaused = false;
  /** The newest heartbeat round that this peer has answered, and when it was sent. */
  ackedRound = 0;
  ackedRoundMs = -Infinity;
  /** The tick of the peer's last message. */
  heardAt = -Infinity;
  /** Only in state `snapshot`. */
  transfer: SnapshotTransfer | null = null;
  /** Not null while the peer is recovering and counts in no quorum. */
  recovery: PeerRecovery | null = null;
  /** Completed recoveries. Messages that still name them are outdated. */
  readonly endedRecoveries = new Set<number>();
  /** The last commit index sent to the peer, so that each one is sent once. */
  sentCommit = 0;
  private inflight: Inflight[] = [];
  private inflightHead = 0;
  private inflightBytes = 0;

  constructor(
    readonly id: NodeId,
    public nextIndex: number,
    private readonly limits: FlowLimits,
  ) {}

  get inflightCount(): number {
    return this.inflight.length - this.inflightHead;
  }

  get isWindowFull(): boolean {
    return (
      this.inflightCount >= this.limits.maxInflightMessages ||
      this.inflightBytes >= this.limits.maxInflightBytes
    );
  }

  /** Whether the peer responded within an election timeout. Unlike `isActive`, not reset by each quorum check. */
  isHeardBy({ ticks, config }: Hearer): boolean {
    return ticks - this.heardAt < config.electionTicks;
  }

  becomeProbe(): void {
    this.enter('probe');
  }

  becomeReplicate(): void {
    this.enter('replicate');
  }

  becomeSnapshot(transfer: SnapshotTransfer): void {
    this.enter('snapshot');
    this.transfer = transfer;
  }

  private enter(state: ReplicationState): void {
    this.state = state;
    this.nextIndex = this.matchIndex + 1;
    this.isPaused = false;
    this.transfer = null;
    this.resetInflight();
  }

  /** The peer's log was damaged and may lack acknowledged entries: probe from `nextIndex`. */
  startRecovery(recovery: PeerRecovery, nextIndex: number): void {
    this.recovery = recovery;
    this.matchIndex = 0;
    this.ackedRound = 0;
    this.ackedRoundMs = -Infinity;
    this.becomeProbe();
    this.nextIndex = nextIndex;
  }

  /** Records an append message that was sent, with `count` entries up to `lastIndex`. */
  sent(lastIndex: number, count: number, bytes: number): void {
    if (this.state === 'probe') {
      this.isPaused = true;
      return;
    }
    if (count > 0) {
      this.nextIndex = lastIndex + 1;
      this.inflight.push({ lastIndex, bytes });
      this.inflightBytes += bytes;
    }
    this.isPaused = this.isWindowFull;
  }

  /** Records that the peer's log matches up to `index`. Returns true if that is new, or ends a probe. */
  accepted(index: number): boolean {
    const isNews = index > this.matchIndex;
    if (isNews) {
      this.matchIndex = index;
      this.nextIndex = Math.max(this.nextIndex, index + 1);
    }
    if (this.state === 'replicate') {
      this.freeUpTo(index);
      if (isNews) this.isPaused = this.isWindowFull;
      return isNews;
    }
    const meets = isNews || index === this.matchIndex;
    if (meets) this.becomeReplicate();
    return meets;
  }

  /** Records a rejected append. Returns false if the rejection is outdated. */
  rejected(prevIndex: number, hintIndex: number): boolean {
    if (prevIndex <= this.matchIndex || this.state === 'snapshot') return false;
    if (this.state === 'replicate') {
      this.becomeProbe();
      return true;
    }
    if (this.nextIndex - 1 !== prevIndex) return false;
    this.nextIndex = Math.max(this.matchIndex + 1, Math.min(prevIndex, hintIndex + 1));
    this.isPaused = false;
    return true;
  }

  private freeUpTo(index: number): void {
    for (;;) {
      const first = this.inflight[this.inflightHead];
      if (first === undefined || first.lastIndex > index) break;
      this.inflightBytes -= first.bytes;
      this.inflightHead += 1;
    }
    // Remove sent messages in bulk: shifting the array for each message would be slow with a long pipeline.
    if (this.inflightHead === this.inflight.length || this.inflightHead > 512) {
      this.inflight.splice(0, this.inflightHead);
      this.inflightHead = 0;
    }
  }

  private resetInflight(): void {
    this.inflight = [];
    this.inflightHead = 0;
    this.inflightBytes = 0;
  }
}
