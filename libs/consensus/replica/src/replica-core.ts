// One replica: combines Raft, the store, pending writes and reads, snapshots, membership and the leader's tasks. It
// handles one input at a time and acts only through its ports.

import {
  createRaft,
  type Configuration,
  type LogEntry,
  type LogWrite,
  type NodeId,
  type ProposalOutcome,
  type Raft,
  type RaftEffects,
  type RaftInput,
  type RaftMessage,
  type RaftStatus,
  type RaftTrace,
  type SnapshotHeader,
  type TransferOutcome,
} from '@skein/raft';
import {
  pausedQuotaBytes,
  refuse,
  requestFault,
  type LeaseTimeToLive,
  type Store,
  type StoreReply,
  type StoreRequest,
} from '@skein/store';
import type { MemberChange, MembersReply } from './members';
import type { LeaseTime, LeaderTasks } from './leader-tasks';
import { componentsOf, type Components } from './components';
import type { Proposals } from './proposals';
import type { Confirmation, ReadLevel, ReadRounds } from './read-rounds';
import {
  demandProtocol,
  raftConfigOf,
  type ReadOptions,
  type ReplicaSettings,
  type ReplicaStart,
} from './settings';
import { startTask } from './snapshots';
import { StepLoop } from './step-loop';
import {
  type Answer,
  type MemberReport,
  type ReplicaListener,
  type ReplicaNotice,
  type ReplicaPorts,
  type TransferReply,
} from './types';

export class ReplicaCore {
  listener: ReplicaListener | undefined;

  private readonly settings: ReplicaSettings;
  private readonly ports: ReplicaPorts;
  private readonly raft: Raft;
  private readonly loop: StepLoop<RaftInput>;
  private readonly proposals: Proposals;
  private readonly reads: ReadRounds;
  private readonly leaderTasks: LeaderTasks;
  private readonly components: Components;
  private current: Store;
  private isDeferred = false;
  private isLeader = false;
  private isInstalling = false;
  private term: number;
  private transferOutcome: TransferOutcome | null = null;
  private forced: ProposalOutcome | undefined;

  constructor({ settings, restored, store, ports }: ReplicaStart) {
    this.settings = settings;
    this.ports = ports;
    this.current = store;
    this.term = restored.hardState.term;
    demandProtocol(store, settings);
    this.raft = createRaft(raftConfigOf(settings), { ...restored, applied: store.appliedIndex });
    this.loop = new StepLoop<RaftInput>({
      run: (input) => this.run(this.raft.step(input)),
      failed: (error) => ports.failed(error),
    });
    // Until all entries known to be committed are applied again after a restart, the state may be older than what was
    // already read.
    const replayTo = restored.hardState.commit;
    this.components = componentsOf(
      {
        settings,
        ports,
        raft: this.raft,
        store: () => this.current,
        input: (input) => this.input(input),
        submit: (request, answer) => this.submit(request, answer),
        defer: () => this.defer(),
        isReplaying: () => this.current.appliedIndex < replayTo,
        ownReport: () => this.ownReport(),
        said: (fact) => this.listener?.said(fact),
      },
      restored,
    );
    ({
      proposals: this.proposals,
      reads: this.reads,
      leaderTasks: this.leaderTasks,
    } = this.components);
  }

  /** The current state. Replaced when a snapshot is installed. */
  get store(): Store {
    return this.current;
  }

  get isLeading(): boolean {
    return this.leaderTasks.isLeading;
  }

  /** This replica believes that it was removed. It starts no election. */
  get isRemoved(): boolean {
    return this.components.contacts.isRemoved;
  }

  /** This replica leads, and no client has read or written lately. Its ticks may then be rare. */
  get isIdle(): boolean {
    return this.components.rest.isAnnounced;
  }

  get snapshotIndex(): number {
    return this.components.snapshots.index;
  }

  /** Writes that have not been answered. Zero before a clean shutdown. */
  get writesInFlight(): number {
    return this.proposals.inFlight;
  }

  status(): RaftStatus {
    return this.raft.status();
  }

  /** On the leader: a member's last report about itself. */
  reportOf(member: NodeId): MemberReport | undefined {
    return member === this.settings.id ? this.ownReport() : this.components.reports.of(member);
  }

  /** Members heard from within the last `withinMs`, including this one. */
  heardWithin(withinMs: number): NodeId[] {
    return this.components.contacts.heardWithin(withinMs);
  }

  /** Malformed requests are refused here and never reach the log. */
  submit(request: StoreRequest, answer: Answer<StoreReply>): void {
    if (this.loop.hasEnded) return answer(takesNoPart);
    const fault = requestFault(request);
    if (fault !== undefined) return answer(fault);
    if (userChanges.has(request.type) && this.current.quotaBytes === pausedQuotaBytes) {
      return answer(paused);
    }
    this.components.rest.busy();
    this.proposals.submit(request, answer);
  }

  /** Answers when `store` may be read at this level, on any replica. Read it inside the callback. */
  read(level: ReadLevel, options: ReadOptions, answer: Answer<Confirmation>): void {
    if (this.loop.hasEnded) return answer(takesNoPart);
    this.components.rest.busy();
    this.reads.at(level, options.maxStalenessMs ?? 0, answer);
  }

  /** Like a linearizable read, but only the leader can answer, and the store stays idle. */
  confirmLeadership(answer: Answer<Confirmation>): void {
    this.leaderTasks.whileLeader(answer);
  }

  keepAlive(lease: string, answer: Answer<{ lease: string; ttlMs: number }>): void {
    this.leaderTasks.keepAlive(lease, answer);
  }

  leases(answer: Answer<readonly LeaseTime[]>): void {
    this.leaderTasks.leases(answer);
  }

  leaseTimeToLive(lease: string, answer: Answer<LeaseTimeToLive & LeaseTime>): void {
    this.leaderTasks.leaseTimeToLive(lease, answer);
  }

  /** The term of an applied entry, if the log still has it. */
  termAt(index: number): number | undefined {
    return this.raft.snapshotHeader(index)?.term;
  }

  /** One change at a time. Answers when the change is committed and in force. */
  changeMembers(change: MemberChange, answer: Answer<MembersReply>): void {
    this.components.rest.busy();
    this.components.members.change(change, answer);
  }

  /** Transfers leadership to `to`, or to the most up-to-date voter. Answers when another replica leads. */
  transfer(to: NodeId | null, answer: Answer<TransferReply>): void {
    this.transferOutcome = null;
    this.components.rest.busy();
    this.input({ kind: 'transferLeadership', to });
    this.components.transfers.started(this.transferOutcome, to, this.ports.clock.nowMs(), answer);
  }

  /**
   * Recovers from a permanently lost quorum: this replica opens a new term as a voter of `configuration`. The caller
   * must have saved the new epoch first, so that messages of the old one are ignored.
   */
  forceConfiguration(configuration: Configuration): ProposalOutcome | undefined {
    this.forced = undefined;
    this.input({ kind: 'forceConfiguration', id: forcedId, configuration });
    return this.forced;
  }

  /**
   * Permanently stops this replica as a member, although its state is intact. It sends and receives nothing more and
   * refuses every request.
   */
  retire(): void {
    if (this.loop.hasEnded) return;
    this.loop.hasEnded = true;
    this.isLeader = false;
    this.leadershipLost();
    this.proposals.giveUp(Infinity);
    this.reads.rejectAll();
  }

  /** The log reports writes that are now durable, in the order they were submitted. */
  durable(writes: readonly LogWrite[]): void {
    if (this.loop.hasEnded) return;
    for (const { then } of writes) for (const envelope of then) this.ports.send(envelope);
    const last = writes.at(-1);
    if (last === undefined) return;
    const { id, lastIndex, lastTerm } = last;
    this.input({ kind: 'appended', id, lastIndex, lastTerm });
  }

  receive(message: RaftMessage): void {
    const nowMs = this.ports.clock.nowMs();
    this.components.contacts.heard(message);
    this.components.patience.heard(message, nowMs);
    this.input({ kind: 'receive', message, nowMs });
    const restUntilMs = this.components.rest.received(message);
    if (restUntilMs === undefined) return;
    // Rests may follow each other without a tick in between. Raft's tick would make a leader send a
    // heartbeat again.
    if (this.isLeader) this.loop.guard(() => this.everyTick(nowMs));
    else this.tick(0);
    this.beginRest(restUntilMs);
  }

  heard(notice: ReplicaNotice): void {
    if (this.loop.hasEnded) return;
    if (notice.kind === 'standing') this.components.reports.heard(notice, this.ports.clock.nowMs());
    else if (notice.kind === 'removed') {
      this.loop.guard(() => this.components.contacts.toldRemoved(notice.index));
    }
  }

  /**
   * Responses to LogPort.saveSnapshot. `readSnapshot` may find that the disk has lost part of the newest snapshot.
   */
  snapshotSaved(header: SnapshotHeader, bytes: number): void {
    this.loop.guard(() => this.components.snapshots.saved(header, bytes));
  }
  snapshotFailed(header: SnapshotHeader, reason: string): void {
    this.loop.guard(() => this.components.snapshots.failed(header, reason));
  }
  snapshotDamaged(): void {
    this.loop.guard(() => this.components.snapshots.damaged());
  }

  /** A response to LogPort.install: log and snapshot are durable, and `store` is the state at `header.index`. */
  installed(header: SnapshotHeader, store: Store): void {
    this.loop.guard(() => {
      const { index, term } = header;
      this.isInstalling = false;
      this.current = store;
      demandProtocol(store, this.settings);
      this.components.snapshots.installed(header);
      this.proposals.giveUp(index);
      this.listener?.storeReplaced(store, header);
      this.listener?.said({ kind: 'snapshotInstalled', index, term });
      this.input({ kind: 'snapshotInstalled', index, term });
      this.reads.applied();
    });
  }

  /** A response to LogPort.install: the snapshot was refused and nothing has changed. */
  installRejected({ index, term }: SnapshotHeader): void {
    this.isInstalling = false;
    this.input({ kind: 'snapshotRejected', index, term });
  }

  /** Call at regular intervals. `outstandingWriteMs`: age of the oldest unfinished log write, or 0. `lateMs`: how late this call is. */
  tick(outstandingWriteMs: number, lateMs = 0): void {
    const nowMs = this.ports.clock.nowMs();
    this.components.patience.tick(nowMs, lateMs, outstandingWriteMs);
    const { factor, electionFactor: patience } = this.components.patience;
    if (outstandingWriteMs > this.settings.diskStallMs * factor)
      this.input({ kind: 'diskStalled' });
    // A replica that catches up can wrongly believe that it was removed. Without ticks it would
    // take its last leader for alive, and refuse its vote for ever.
    this.input({ kind: 'tick', nowMs, patience, isPassive: this.isRemoved });
    const restUntilMs = this.components.rest.ticked();
    this.loop.guard(() => this.everyTick(nowMs));
    if (restUntilMs !== undefined) this.beginRest(restUntilMs);
  }

  /** The response to `defer`: sends the writes and reads collected in this iteration. */
  flush(): void {
    this.isDeferred = false;
    if (this.loop.hasEnded) return;
    this.proposals.flush();
    this.reads.flush();
  }

  input(input: RaftInput): void {
    if (input.kind === 'unreachable') this.components.patience.gone(input.peer);
    this.loop.input(input);
  }

  private defer(): void {
    if (this.isDeferred) return;
    this.isDeferred = true;
    this.ports.defer();
  }

  private beginRest(untilMs: number): void {
    // The last tick may have given the leader work.
    if (this.isLeader && !this.isIdle) return;
    this.components.rest.begin(Math.min(untilMs, this.leaderTasks.dueAtMs));
  }

  private everyTick(nowMs: number): void {
    this.proposals.tick(nowMs);
    this.components.transfers.tick(nowMs);
    this.components.snapshots.tick(this.isInstalling);
    this.components.contacts.tick(nowMs);
    this.components.members.tick(nowMs, this.leaderTasks.isLeading);
    if (this.leaderTasks.isLeading) {
      this.leaderTasks.tick(nowMs);
      this.components.reports.tick(nowMs);
    }
    this.listener?.tick(nowMs);
  }

  private run(effects: RaftEffects): void {
    const { ports } = this;
    if (effects.append !== null) ports.log.write(effects.append);
    for (const { to, message } of effects.send) {
      ports.send({ to, message: this.components.rest.announce(to, message) });
    }
    if (effects.transfer !== null) this.transferOutcome = effects.transfer;
    for (const trace of effects.trace) this.trace(trace);
    for (const outcome of effects.proposals) this.settled(outcome);
    if (effects.apply.length > 0) this.apply(effects.apply);
    for (const outcome of effects.reads) this.reads.settled(outcome);
    for (const task of effects.snapshots) {
      if (task.kind === 'install') this.isInstalling = true;
      startTask(ports.log, task);
    }
  }

  private settled(outcome: ProposalOutcome): void {
    const id = outcome.id ?? 0;
    if (id >= 0) this.proposals.settled(outcome);
    else if (id === forcedId) this.forced = outcome;
    else this.components.members.settled(outcome);
  }

  private trace(trace: RaftTrace): void {
    this.ports.trace(trace);
    if (trace.kind === 'recoveryEnded') this.listener?.said({ kind: 'recovered' });
    if (trace.kind === 'campaignStarted') this.components.rest.end();
    if (trace.kind !== 'roleChanged') return;
    this.components.rest.end();
    const wasLeader = this.isLeader;
    // In a forced recovery, a leader goes from one term to the next without another role.
    const isNewTerm = trace.term !== this.term;
    this.isLeader = trace.role === 'leader';
    this.term = trace.term;
    this.components.contacts.leaderIs(trace.leader);
    this.listener?.roleChanged(this.raft.status());
    if (wasLeader && (!this.isLeader || isNewTerm)) this.leadershipLost();
  }

  private apply(entries: readonly LogEntry[]): void {
    let bytes = 0;
    for (const entry of entries) {
      bytes += entry.data.length;
      if (entry.kind === 'command') this.applyCommand(entry);
      else this.applyOther(entry);
    }
    this.components.snapshots.applied(bytes);
    this.listener?.caughtUp();
    this.reads.applied();
    this.input({ kind: 'applied', index: entries.at(-1)?.index ?? 0 });
  }

  private applyCommand(entry: LogEntry): void {
    const command = this.proposals.commandOf(entry);
    const outcomes = this.current.apply(entry.index, command);
    for (const { type } of command.requests) {
      if (type === 'setProtocol') demandProtocol(this.current, this.settings);
    }
    if (this.leaderTasks.isLeading) this.leaderTasks.applied(command, outcomes);
    this.proposals.applied(entry, outcomes);
  }

  private applyOther(entry: LogEntry): void {
    this.current.apply(entry.index, null);
    this.proposals.applied(entry, []);
    if (entry.kind === 'configuration') {
      this.components.members.applied(entry);
      this.components.contacts.configurationApplied(entry);
    }
    // All entries committed by earlier leaders come before the first entry of this term.
    const isOwnTermOpened = entry.kind === 'noop' && entry.term === this.term && this.isLeader;
    if (!isOwnTermOpened) return;
    this.leaderTasks.start();
    this.components.reports.takeOffice();
    this.listener?.becameLeader(this.term);
  }

  private leadershipLost(): void {
    const wasLeading = this.leaderTasks.isLeading;
    this.leaderTasks.stop();
    this.components.members.leadershipLost();
    this.proposals.leadershipLost(this.ports.clock.nowMs());
    if (wasLeading) this.listener?.steppedDown();
  }

  private ownReport(): MemberReport {
    const { id, protocolMax, version, priority } = this.settings;
    return {
      from: id,
      protocolMax,
      version,
      priority,
      diskLatencyMs: this.ports.log.latencyMs(),
      snapshotIndex: this.components.snapshots.index,
      hashPoints: this.current.hashPoints.slice(-4),
      restMs: this.components.rest.acceptedMs,
    };
  }
}

/** Proposals that the core makes itself have negative ids. */
const forcedId = -1;
/** The next leader may have received the same request. */
const takesNoPart = refuse('unavailable', 'Replica has stopped', {
  facts: { outcome: 'unknown' },
});
const paused = refuse('overloaded', 'Changes are paused while the store is copied');
const userChanges: ReadonlySet<StoreRequest['type']> = new Set([
  ...(['put', 'delete', 'txn', 'grantLease', 'revokeLease'] as const),
]);
