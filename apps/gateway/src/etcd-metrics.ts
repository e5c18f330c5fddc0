// Metrics of an external etcd, under the names that managers use for themselves, so that the same alerts work.

import type { ClusterStatus, MemberStatus } from '@skein/contracts';
import type { GaugeReading, Meter } from '@skein/telemetry';

export function measureEtcd(meter: Meter, ask: () => Promise<ClusterStatus>): void {
  let asked: Promise<ClusterStatus> | undefined;
  // All gauges are read at once, and share an answer.
  const status = (): Promise<ClusterStatus> => (asked ??= ask().finally(() => (asked = undefined)));
  const ofStatus =
    (read: (status: ClusterStatus) => GaugeReading) => async (): Promise<GaugeReading> =>
      read(await status());
  // 0 would be wrong for what etcd shows only to root.
  const ofFullStatus = (read: (status: ClusterStatus) => GaugeReading) =>
    ofStatus((found) => (found.isPartial === true ? [] : read(found)));
  const byMember =
    (read: (member: MemberStatus) => number) =>
    ({ members }: ClusterStatus): GaugeReading =>
      members.map((each) => [{ member: each.id }, read(each)] as const);
  meter.gauge(
    'raftTerm',
    ofStatus(({ term }) => term),
  );
  meter.gauge('raftHasLeader', () =>
    status().then(
      ({ leaderId }) => Number(leaderId !== null),
      () => 0,
    ),
  );
  meter.gauge('raftMemberLag', ofFullStatus(byMember(({ lag }) => lag)));
  meter.gauge('raftMemberHealthy', ofStatus(byMember(({ healthy }) => Number(healthy))));
  meter.gauge('etcdIsLeader', ofFullStatus(byMember(({ role }) => Number(role === 'leader'))));
  meter.gauge(
    'storeRevision',
    ofStatus(({ revision }) => revision),
  );
  meter.gauge(
    'storeBytes',
    ofStatus(({ bytes = NaN }) => bytes),
  );
  meter.gauge(
    'storeQuotaBytes',
    ofStatus(({ quotaBytes = NaN }) => quotaBytes),
  );
  meter.gauge(
    'storeAlarms',
    ofStatus(({ alarms }) => alarms?.length ?? NaN),
  );
}
