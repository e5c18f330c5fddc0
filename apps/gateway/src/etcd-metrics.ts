// Metrics of an external etcd, under the names that managers use for themselves, so that the same alerts work.

import type { ClusterStatus, MemberStatus } from '@skein/contracts';
import type { GaugeReading, Meter } from '@skein/telemetry';

type GaugeName = Parameters<Meter['gauge']>[0];
type Read = (status: ClusterStatus) => GaugeReading;

export function measureEtcd(meter: Meter, ask: () => Promise<ClusterStatus>): void {
  let asked: Promise<ClusterStatus> | undefined;
  // All gauges are read at once, and share an answer.
  const status = (): Promise<ClusterStatus> => (asked ??= ask().finally(() => (asked = undefined)));
  const gauge = (name: GaugeName, read: Read): void =>
    meter.gauge(name, async () => read(await status()));
  // 0 would be wrong for what etcd shows only to root.
  const fullGauge = (name: GaugeName, read: Read): void =>
    gauge(name, (found) => (found.isPartial === true ? [] : read(found)));
  gauge('raftTerm', ({ term }) => term);
  meter.gauge('raftHasLeader', () =>
    status().then(
      ({ leaderId }) => Number(leaderId !== null),
      () => 0,
    ),
  );
  fullGauge('raftMemberLag', ({ members }) => byMember(members, ({ lag }) => lag));
  gauge('raftMemberHealthy', ({ members }) => byMember(members, ({ healthy }) => Number(healthy)));
  fullGauge('etcdIsLeader', ({ members }) =>
    byMember(members, ({ role }) => Number(role === 'leader')),
  );
  gauge('storeRevision', ({ revision }) => revision);
  gauge('storeBytes', ({ bytes = NaN }) => bytes);
  gauge('storeQuotaBytes', ({ quotaBytes = NaN }) => quotaBytes);
  gauge('storeAlarms', ({ alarms }) => alarms?.length ?? NaN);
}

function byMember(members: readonly MemberStatus[], read: (member: MemberStatus) => number) {
  return members.map((each) => [{ member: each.id }, read(each)] as const);
}
