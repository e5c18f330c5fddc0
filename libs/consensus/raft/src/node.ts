// The state of one replica and the transitions that all rules share: terms, roles, commit, and collecting a step's
// effects. The rules are in election, leader, follower and reads.
import { assert } from './assert';
import { restoreConfigurations, type ConfigurationHistory } from './configuration-history';
import { raftDefaults, type CompleteConfig } from './defaults';
import { Durability } from './durability';
import type { LogWrite, RaftEffects } from './effects';
import type { DropReason, RaftRole, StepDownReason } from './facts';
import { listOf, Outbox } from './outbox';
import { LeaderLease } from './lease';
import { beginRecovery, type OwnRecovery } from './own-recovery';
import { Progress } from './progress';
import { isVoter, membersOf } from './quorum';
import { entryBytes, MemoryLog } from './memory-log';
import { FollowerReads, LeaderReads } from './read-queues';
import type { RaftMessage } from './messages';
import type {
  Configuration,
  HardState,
  LogEntry,
  NodeId,
  RaftConfig,
  RestoredState,
  SnapshotHeader,
} from './types';

export class RaftNode {
  readonly id: NodeId;
  readonly config: CompleteConfig;
  readonly log: MemoryLog;
  readonly durability: Durability;
  readonly followerReads: FollowerReads;
  readonly configurations: ConfigurationHistory;
  leaderReads = new LeaderReads();
  lease: LeaderLease;

  role: RaftRole = 'follower';
  term: number;
  vote: NodeId | null;
  leader: NodeId | null = null;
  commit: number;
  /** The last index returned in `apply`, and the last one reported by `applied`. */
  applying: number;
  applied: number;

  /** The snapshot being received, and the one being installed. */
  receiving: { readonly header: SnapshotHeader; readonly size: number } | null = null;
  installing: SnapshotHeader | null = null;
  recovery: OwnRecovery | null;
  private readonly startsNew: boolean;

  /** Ticks since the start, and the driver's clock at the last input that had it. */
  ticks = 0;
  nowMs: number | null = null;
  /** The first reading of the clock after the last message from the leader. Only with leases. */
  private heardMs: number | null = null;
  /** With leases, a restarted member doesn't know which leader's lease it has confirmed. */
  private isLeaderAssumed: boolean;

  electionElapsed = 0;
  heartbeatElapsed = 0;
  electionTimeout = 0;
  /** Replaces `electionTimeout` from the news that the leader is unreachable until it is heard again. */
  successionTimeout: number | null = null;
  isDiskStalled = false;

  votes = new Map<NodeId, boolean>();
  /** The write that makes a candidate's own vote durable. The vote counts only after that. */
  ownVoteWrite: number | null = null;
  isTransferCampaign = false;
  peers = new Map<NodeId, Progress>();
  transferringTo: NodeId | null = null;
  uncommittedBytes = 0;

  out = new Outbox();
  private storedTerm: number;
  private storedVote: NodeId | null;
  private storedCommit: number;
  private storedRecovery: boolean;

  constructor(config: RaftConfig, restored: RestoredState) {
    this.id = config.id;
    this.config = { ...raftDefaults, ...config };
    const { hardState, snapshot } = restored;
    this.log = new MemoryLog(snapshot?.index ?? 0, snapshot?.term ?? 0, restored.entries);
    this.durability = new Durability(this.log.lastIndex);
    this.configurations = restoreConfigurations(restored);
    this.lease = new LeaderLease(this.config.leaseMs);
    this.isLeaderAssumed = this.config.leaseMs !== undefined && hardState.term > 0;
    this.storedRecovery = hardState.isRecovering === true;
    this.applied = restored.applied ?? snapshot?.index ?? 0;
    this.applying = this.applied;
    // A damaged log may be shorter, and its term older, than what was once stored.
    const isDamaged = this.storedRecovery;
    this.term = isDamaged ? Math.max(hardState.term, this.log.lastTerm) : hardState.term;
    this.storedTerm = hardState.term;
    this.vote = this.storedVote = hardState.vote;
    this.storedCommit = hardState.commit;
    const commit = Math.max(hardState.commit, this.applied);
    this.commit = isDamaged ? Math.min(commit, this.log.lastIndex) : commit;
    this.followerReads = new FollowerReads(config.random());
    this.drawElectionTimeout();
    const isVoteLost = hardState.isVoteLost === true;
    this.recovery = isDamaged ? beginRecovery(config.random, isVoteLost) : null;
    this.startsNew = restored.isNew === true;
    this.checkStart();
  }

  /** The disk was empty at the start, and the member has neither voted nor appended since. */
  get isNew(): boolean {
    const isUntouched = this.vote === null && this.log.lastIndex === 0;
    return this.startsNew && isUntouched && this.recovery === null;
  }

  private checkStart(): void {
    const { electionTicks, heartbeatTicks, priority } = this.config;
    assert(priority >= 0 && priority <= 100, 'priority must be from 0 to 100');
    assert(
      heartbeatTicks >= 1 && heartbeatTicks < electionTicks,
      'the heartbeat interval must be below the election timeout',
    );
    assert(this.log.lastTerm <= this.term, 'the log is ahead of the stored term');
    assert(this.commit <= this.log.lastIndex, 'commit beyond the restored log');
    assert(this.applied >= this.log.firstIndex - 1, 'the applied index is before the snapshot');
  }

  get configuration(): Configuration {
    return this.configurations.current;
  }

  /** Whether this member may become leader: a voter with a complete log and a working disk. */
  get canCampaign(): boolean {
    const isWhole = this.recovery === null && this.installing === null;
    return (this.isVoter || this.isVoterYet) && isWhole && !this.isDiskStalled;
  }

  /**
   * Stays a voter until the change that removes its vote is committed: it may be the only member that has the change,
   * and then no other can win (thesis §4.2.2). It campaigns without a vote of its own.
   */
  private get isVoterYet(): boolean {
    return isVoter(this.configurations.at(this.commit).configuration, this.id);
  }

  get isVoter(): boolean {
    return isVoter(this.configuration, this.id);
  }

  /** Whether this member heard its leader recently enough to refuse other candidates. Always true on a leader. */
  get isLeaderAlive(): boolean {
    if (this.leader === null && !this.isLeaderAssumed) return false;
    return this.electionElapsed < this.config.electionTicks || this.isLeasePossible;
  }

  /**
   * Invariant: no vote while a leader may hold a lease based on this member's last response. Delayed ticks can arrive
   * in a burst, so the clock is checked too.
   */
  private get isLeasePossible(): boolean {
    const { leaseMs } = this.config;
    if (leaseMs === undefined) return false;
    if (this.heardMs === null || this.nowMs === null) return this.nowMs !== null;
    return this.nowMs - this.heardMs <= leaseMs * 1.1;
  }

  tick(nowMs: number | undefined): void {
    this.ticks += 1;
    this.electionElapsed += 1;
    this.heartbeatElapsed += 1;
    this.readClock(nowMs);
  }

  /** Ticks and messages bring the driver's clock; the core has no other source of time. */
  readClock(nowMs: number | undefined): void {
    if (nowMs === undefined || this.config.leaseMs === undefined) return;
    this.nowMs = Math.max(this.nowMs ?? nowMs, nowMs);
    this.heardMs ??= this.nowMs;
    if (this.isLeaderAssumed && !this.isLeaderAlive) this.isLeaderAssumed = false;
  }

  heardLeader(): void {
    this.electionElapsed = 0;
    this.successionTimeout = null;
    this.heardMs = null;
    this.isLeaderAssumed = false;
  }

  /**
   * Members with a higher priority campaign earlier: above 50 the range of timeouts shrinks towards the minimum,
   * below 50 the whole range moves later.
   */
  drawElectionTimeout(): void {
    const { electionTicks, random, priority } = this.config;
    const spread = random() * electionTicks * Math.min(1, (100 - priority) / 50);
    const delay = electionTicks * Math.max(0, (50 - priority) / 50);
    this.electionTimeout = electionTicks + Math.floor(spread + delay);
    this.successionTimeout = null;
  }

  /**
   * Invariant: the vote is cleared only when the term changes; stepping down in the same term keeps it (Raft §5.2).
   */
  setTerm(term: number): void {
    assert(term >= this.term, 'the term decreased');
    if (term === this.term) return;
    this.term = term;
    this.vote = null;
  }

  becomeFollower(term: number, leader: NodeId | null, reason?: StepDownReason): void {
    const isNews = term !== this.term || this.role !== 'follower' || leader !== this.leader;
    this.leaveRole(term, leader);
    this.setTerm(term);
    this.role = 'follower';
    this.leader = leader;
    this.electionElapsed = 0;
    this.drawElectionTimeout();
    if (!isNews) return;
    const fact = { kind: 'roleChanged', role: 'follower', term, leader } as const;
    this.out.trace(reason === undefined ? fact : { ...fact, reason });
  }

  /** Clears the state of the current role and term. Pending reads are refused. */
  leaveRole(term: number, leader: NodeId | null): void {
    if (term !== this.term || leader !== this.leader) {
      this.followerReads.rejectAll(this.out, leader);
    }
    if (this.role === 'leader') {
      this.leaderReads.rejectAll(this.out, leader);
      this.leaderReads = new LeaderReads();
      this.lease = new LeaderLease(this.config.leaseMs);
      this.peers = new Map();
    }
    this.transferringTo = null;
    this.votes = new Map();
    this.ownVoteWrite = null;
    this.uncommittedBytes = 0;
  }

  /** Raises the commit index. The caller has checked that the log matches up to here. */
  commitTo(index: number): void {
    if (index <= this.commit) return;
    assert(index <= this.log.lastIndex, `commit ${index} beyond the log`);
    if (this.uncommittedBytes > 0) {
      for (let i = this.commit + 1; i <= index; i += 1) {
        this.uncommittedBytes -= entryBytes(this.log.entryAt(i));
      }
    }
    this.commit = index;
    this.out.trace({ kind: 'commitAdvanced', index });
  }

  append(entry: LogEntry): void {
    this.log.append(entry);
    this.out.write(entry);
    if (entry.kind !== 'configuration') return;
    this.configurations.append(entry);
    this.adoptConfiguration();
  }

  /** A configuration is used as soon as it is appended, committed or not (Raft §6). */
  private adoptConfiguration(): void {
    const { current, currentIndex } = this.configurations;
    this.out.trace({ kind: 'configurationChanged', index: currentIndex, configuration: current });
    if (this.role === 'leader') this.syncPeers(true);
  }

  /** Tracks the progress of every other member of the configuration, sorted by name. */
  syncPeers(isChange: boolean): void {
    const before = this.peers;
    this.peers = new Map();
    for (const id of membersOf(this.configuration)) {
      if (id === this.id) continue;
      const known = before.get(id);
      const peer = known ?? new Progress(id, this.log.lastIndex + 1, this.config);
      // A new member counts as active until the next quorum check.
      if (known === undefined && isChange) peer.isActive = true;
      this.peers.set(id, peer);
    }
  }

  truncateFrom(index: number): void {
    assert(index > this.commit, `truncating the committed entry ${index}`);
    this.log.truncateFrom(index);
    this.durability.truncate(index);
    this.out.truncateFrom = index;
    this.out.trace({ kind: 'logTruncated', from: index });
    if (this.configurations.truncateFrom(index)) this.adoptConfiguration();
  }

  /** The driver holds a snapshot at `index` or later. */
  compactTo(index: number): void {
    assert(index <= this.applied, `compacting to ${index}, applied ${this.applied}`);
    if (index < this.log.firstIndex) return;
    this.log.compactTo(index);
    this.configurations.compactTo(index);
    this.out.trace({ kind: 'logCompacted', index });
  }

  /** The driver has replaced log and state machine with the snapshot. */
  restore({ index, term, configuration, configurationIndex = index }: SnapshotHeader): void {
    assert(index > this.commit, `a snapshot at ${index}, committed ${this.commit}`);
    this.log.restore(index, term);
    this.durability.restore(index);
    this.configurations.restore({ index: configurationIndex, configuration });
    this.commit = this.applying = this.applied = index;
    this.adoptConfiguration();
  }

  snapshotHeader(index: number): SnapshotHeader | null {
    if (index < 1 || index > this.applying) return null;
    const term = this.log.termAt(index);
    if (term === null) return null;
    const { configuration, index: configurationIndex } = this.configurations.at(index);
    return { index, term, configuration, configurationIndex };
  }

  drop(message: RaftMessage, reason: DropReason): void {
    this.out.trace({ kind: 'messageDropped', from: message.from, message: message.kind, reason });
  }

  /** Returns the effects of this step. */
  finish(): RaftEffects {
    const { out } = this;
    const append = this.packWrite();
    const apply = this.takeApplicable();
    this.out = new Outbox();
    return {
      append,
      send: listOf(out.sends),
      apply,
      reads: listOf(out.reads),
      proposals: listOf(out.proposals),
      snapshots: listOf(out.snapshots),
      transfer: out.transfer,
      trace: listOf(out.traces),
    };
  }

  private packWrite(): LogWrite | null {
    const { out } = this;
    const isVoteNews =
      this.term !== this.storedTerm ||
      this.vote !== this.storedVote ||
      this.storedRecovery !== (this.recovery !== null);
    const isLogNews = out.entries !== null || out.truncateFrom !== null;
    if (!isVoteNews && !isLogNews) {
      if (out.thens === null) return null;
      if (!this.durability.hasPending) {
        // Everything that these envelopes depend on is already durable.
        for (const { to, message } of out.thens) out.send(to, message);
        return null;
      }
    }
    const { lastIndex, lastTerm } = this.log;
    const id = this.durability.issue(lastIndex, lastTerm);
    if (isVoteNews && this.role === 'candidate') this.ownVoteWrite = id;
    return {
      id,
      hardState: isVoteNews || isLogNews ? this.packHardState() : null,
      truncateFrom: out.truncateFrom,
      entries: listOf(out.entries),
      lastIndex,
      lastTerm,
      then: listOf(out.thens),
    };
  }

  private packHardState(): HardState | null {
    const { term, vote, commit, recovery } = this;
    const isRecovering = recovery !== null;
    const isVoteNews = term !== this.storedTerm || vote !== this.storedVote;
    const isNews = isVoteNews || isRecovering !== this.storedRecovery;
    if (!isNews && commit === this.storedCommit) return null;
    this.storedTerm = term;
    this.storedVote = vote;
    this.storedCommit = commit;
    this.storedRecovery = isRecovering;
    const hardState = { term, vote, commit };
    if (recovery === null) return hardState;
    return { ...hardState, isRecovering, ...(recovery.isVoteLost ? { isVoteLost: true } : null) };
  }

  /**
   * Invariant: an entry is applied only once it is durable here, so a power failure can't leave the state machine
   * ahead of the log. Nothing is applied while a snapshot is being installed.
   */
  private takeApplicable(): readonly LogEntry[] {
    if (this.installing !== null) return listOf<LogEntry>(null);
    const room = this.config.maxApplyingEntries - (this.applying - this.applied);
    const last = Math.min(this.commit, this.durability.durableIndex, this.applying + room);
    if (last <= this.applying) return listOf<LogEntry>(null);
    const entries = this.log.slice(this.applying + 1, last, Infinity);
    this.applying = last;
    return entries;
  }
}
