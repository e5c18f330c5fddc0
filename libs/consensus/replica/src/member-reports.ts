// The leader evaluates what members report about themselves: it finds the newest protocol version that all support,
// and compares the hashes of their states.

import type { NodeId } from '@skein/raft';
import type { MemberReport, ReplicaFact, StateHashPoint } from './types';

/** Interval of a member's reports. It also reports at once when it finds a new leader. */
export const reportEveryMs = 1_000;
/** Older reports are ignored. */
const reportTtlMs = 10_000;

export interface MemberReportsPorts {
  own(): MemberReport;
  voters(): readonly NodeId[];
  protocolVersion(): number;
  hashPoints(): readonly StateHashPoint[];
  agreeOnProtocol(version: number, done: () => void): void;
  raiseCorrupt(replica: NodeId, done: () => void): void;
  said(fact: ReplicaFact): void;
}

export class MemberReports {
  private readonly byMember = new Map<NodeId, { report: MemberReport; toldAt: number }>();
  private isAgreeing = false;
  /** Reports are evaluated when one has arrived, and otherwise as often as they are sent. */
  private evaluateAt = 0;
  private accused = new Set<NodeId>();

  constructor(private readonly ports: MemberReportsPorts) {}

  of(member: NodeId): MemberReport | undefined {
    return this.byMember.get(member)?.report;
  }

  heard(report: MemberReport, nowMs: number): void {
    this.byMember.set(report.from, { report, toldAt: nowMs });
    this.evaluateAt = 0;
  }

  takeOffice(): void {
    this.isAgreeing = false;
    this.accused = new Set();
    this.evaluateAt = 0;
  }

  tick(nowMs: number): void {
    if (nowMs < this.evaluateAt) return;
    this.evaluateAt = nowMs + reportEveryMs;
    for (const [member, { toldAt }] of this.byMember) {
      if (nowMs - toldAt > reportTtlMs) this.byMember.delete(member);
    }
    this.agree();
    this.compare();
  }

  /** Invariant: a version is agreed on only when every voter has reported that it supports it. */
  private agree(): void {
    if (this.isAgreeing) return;
    const own = this.ports.own();
    let version = own.protocolMax;
    for (const voter of this.ports.voters()) {
      if (voter !== own.from) version = Math.min(version, this.of(voter)?.protocolMax ?? 0);
    }
    if (version <= this.ports.protocolVersion()) return;
    this.isAgreeing = true;
    this.ports.agreeOnProtocol(version, () => (this.isAgreeing = false));
  }

  /** Compares this replica with each other one at the newest point that both have. */
  private compare(): void {
    const own = this.ports.own();
    for (const [member, { report }] of this.byMember) {
      if (this.accused.has(member)) continue;
      const differing = differenceOf(this.ports.hashPoints(), report.hashPoints);
      if (differing !== undefined) this.accuse(own.from, member, differing);
    }
  }

  /**
   * If two states differ, a third replica shows which one is wrong. Without a third, the other member is reported, as
   * the leader's state is in force.
   */
  private accuse(self: NodeId, other: NodeId, { appliedIndex, hash }: StateHashPoint): void {
    const hashes: Record<NodeId, string> = { [other]: hash };
    const own = hashAt(this.ports.hashPoints(), appliedIndex);
    if (own !== undefined) hashes[self] = own;
    for (const [member, { report }] of this.byMember) {
      const theirs = hashAt(report.hashPoints, appliedIndex);
      if (theirs !== undefined) hashes[member] = theirs;
    }
    const agreeing = (each: string | undefined): number =>
      Object.values(hashes).filter((one) => one === each).length;
    const replica = agreeing(own) < agreeing(hash) ? self : other;
    this.accused.add(other);
    this.ports.said({ kind: 'stateDiffers', replica, appliedIndex, hashes });
    this.ports.raiseCorrupt(replica, () => this.accused.delete(other));
  }
}

/** The newest point that both have, if their hashes differ there. */
export function differenceOf(
  own: readonly StateHashPoint[],
  theirs: readonly StateHashPoint[],
): StateHashPoint | undefined {
  for (let at = theirs.length - 1; at >= 0; at -= 1) {
    const point = theirs[at];
    if (point === undefined) return undefined;
    const mine = hashAt(own, point.appliedIndex);
    if (mine !== undefined) return mine === point.hash ? undefined : point;
  }
  return undefined;
}

function hashAt(points: readonly StateHashPoint[], appliedIndex: number): string | undefined {
  return points.find((point) => point.appliedIndex === appliedIndex)?.hash;
}
