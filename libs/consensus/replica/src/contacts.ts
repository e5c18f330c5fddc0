// Tracks when each member was last heard, who leads, and whether this replica is still a member. It
// reports to the leader once a second, and tells removed replicas that ask for votes that they were
// removed. A removed replica starts no election until a leader contacts it. If the leader is
// silent, it asks the transport whether the leader is still connected.

import {
  decodeConfiguration,
  type LogEntry,
  type NodeId,
  type RaftMessage,
  type RaftStatus,
  type Configuration,
} from '@skein/raft';
import { reportEveryMs } from './member-reports';
import type { MemberReport, ReplicaFact, ReplicaNotice } from './types';

export interface ContactsPorts {
  status(): RaftStatus;
  nowMs(): number;
  tell(to: NodeId, notice: ReplicaNotice): void;
  checkConnection(peer: NodeId): void;
  own(): MemberReport;
  said(fact: ReplicaFact): void;
}

export class Contacts {
  isRemoved = false;
  private readonly heardAt = new Map<NodeId, number>();
  private leader: NodeId | null = null;
  private tellAt = 0;
  /** Since the last message of the leader. */
  private silentTicks = 0;

  constructor(
    private readonly id: NodeId,
    private readonly ports: ContactsPorts,
    private readonly checkAfterTicks: number,
  ) {}

  heard(message: RaftMessage): void {
    const { from, kind } = message;
    this.heardAt.set(from, this.ports.nowMs());
    if (isLeaders(kind)) this.silentTicks = 0;
    if (kind === 'preVote' || kind === 'vote') this.answerStranger(from);
    else if (this.isRemoved && isLeaders(kind)) this.returned(message.term);
  }

  heardWithin(withinMs: number): NodeId[] {
    const since = this.ports.nowMs() - withinMs;
    const heard = [...this.heardAt].filter(([, at]) => at >= since).map(([id]) => id);
    return [...new Set([this.id, ...heard])].sort();
  }

  leaderIs(leader: NodeId | null): void {
    if (leader !== this.leader) this.tellAt = 0;
    this.leader = leader;
  }

  tick(nowMs: number): void {
    if (this.leader === null || this.leader === this.id) return;
    this.silentTicks += 1;
    if (this.silentTicks === this.checkAfterTicks) this.ports.checkConnection(this.leader);
    if (nowMs < this.tellAt) return;
    this.tellAt = nowMs + reportEveryMs;
    this.ports.tell(this.leader, { kind: 'standing', ...this.ports.own() });
  }

  configurationApplied(entry: LogEntry): void {
    const configuration = decodeConfiguration(entry.data);
    if (configuration === null) return;
    this.ports.said({ kind: 'configurationApplied', index: entry.index, configuration });
    const { index } = entry;
    // An older configuration, read again after a restart, says nothing about the current one.
    const isNewest = this.ports.status().configurationIndex === index;
    if (!isNewest) return;
    if (!belongs(this.id, configuration)) this.removed(index);
    // The configuration includes this replica again: an operator may have added it back.
    else if (this.isRemoved) this.returned(this.ports.status().term);
  }

  /** Another replica reports that this one was removed. Accepted if that replica knows a later configuration. */
  toldRemoved(index: number): void {
    if (index > this.ports.status().configurationIndex) this.removed(index);
  }

  private removed(index: number): void {
    if (this.isRemoved) return;
    this.isRemoved = true;
    this.ports.said({ kind: 'removed', index });
  }

  private returned(term: number): void {
    if (term < this.ports.status().term) return;
    this.isRemoved = false;
    this.ports.said({ kind: 'removalEnded' });
  }

  /** Replies only with committed facts: while following a leader, and with a configuration that is not joint. */
  private answerStranger(from: NodeId): void {
    const { configuration, configurationIndex, leader, commitIndex } = this.ports.status();
    const isSettled = leader !== null && configurationIndex <= commitIndex;
    if (!isSettled || belongs(from, configuration)) return;
    this.ports.tell(from, { kind: 'removed', from: this.id, index: configurationIndex });
  }
}

function belongs(id: NodeId, { incoming, outgoing, learners }: Configuration): boolean {
  return incoming.includes(id) || outgoing.includes(id) || learners.includes(id);
}

export function isLeaders(kind: RaftMessage['kind']): boolean {
  return kind === 'append' || kind === 'heartbeat' || kind === 'installSnapshot';
}
