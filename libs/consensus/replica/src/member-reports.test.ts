// How the leader evaluates the reports of members: which state differs, and since when.

import { describe, expect, it } from '@jest/globals';
import { MemberReports } from './member-reports';
import type { MemberReport, ReplicaFact, StateHashPoint } from './types';

const points = (...hashes: [number, string][]): StateHashPoint[] =>
  hashes.map(([appliedIndex, hash]) => ({ appliedIndex, hash }));
const report = (from: string, hashPoints: StateHashPoint[], protocolMax = 2): MemberReport => ({
  from,
  protocolMax,
  version: '',
  priority: 50,
  diskLatencyMs: 0,
  snapshotIndex: 0,
  hashPoints,
});

function leading(own: StateHashPoint[], voters = ['r1', 'r2', 'r3']) {
  const accused: string[] = [];
  const facts: ReplicaFact[] = [];
  const agreed: number[] = [];
  const reports = new MemberReports({
    own: () => report('r1', own),
    voters: () => voters,
    protocolVersion: () => 1,
    hashPoints: () => own,
    agreeOnProtocol: (version) => agreed.push(version),
    raiseCorrupt: (replica) => accused.push(replica),
    said: (fact) => facts.push(fact),
  });
  return { reports, accused, facts, agreed };
}

describe('states of members', () => {
  it('are compared only at entries that both replicas have applied', () => {
    const { reports, accused } = leading(points([1_000, 'a'], [2_000, 'b']));
    reports.heard(report('r2', points([1_000, 'a'], [3_000, 'x'])), 0);
    reports.tick(0);
    expect(accused).toEqual([]);
  });

  it('are reported once if they differ, and the replica that differs from the others is named', () => {
    const { reports, accused, facts } = leading(points([1_000, 'a']));
    reports.heard(report('r2', points([1_000, 'b'])), 0);
    reports.tick(0);
    reports.tick(1);
    expect(accused).toEqual(['r2']);
    expect(facts).toEqual([
      { kind: 'stateDiffers', replica: 'r2', appliedIndex: 1_000, hashes: { r1: 'a', r2: 'b' } },
    ]);
    const alone = leading(points([1_000, 'a']));
    for (const id of ['r2', 'r3']) alone.reports.heard(report(id, points([1_000, 'b'])), 0);
    alone.reports.tick(0);
    expect(new Set(alone.accused)).toEqual(new Set(['r1']));
  });
});

describe('the protocol', () => {
  it('is raised once every voter has reported that it supports the version', () => {
    const { reports, agreed } = leading([]);
    reports.heard(report('r2', [], 2), 0);
    reports.tick(0);
    expect(agreed).toEqual([]);
    reports.heard(report('r3', [], 1), 0);
    reports.tick(0);
    expect(agreed).toEqual([]);
    reports.heard(report('r3', [], 2), 0);
    reports.tick(0);
    expect(agreed).toEqual([2]);
  });

  it('is not raised because of old reports', () => {
    const { reports, agreed } = leading([]);
    for (const id of ['r2', 'r3']) reports.heard(report(id, []), 0);
    reports.tick(60_000);
    expect(agreed).toEqual([]);
  });
});
