// The problems in the status of the store: its members and its alarms. Pure.

import type { Alarm, ClusterStatus } from '@skein/contracts';
import { ofCluster, ofHost, raise, type RaisedProblem } from '@skein/problems';

type Status = Pick<ClusterStatus, 'store' | 'bytes' | 'quotaBytes' | 'alarms' | 'members'>;

const mebibyte = 2 ** 20;

export function storeProblems(status: Status): RaisedProblem[] {
  const { members, alarms = [], store } = status;
  const unhealthy = store === 'etcd' ? 'member_unhealthy.etcd' : 'member_unhealthy.silent';
  return [
    ...members
      .filter(({ healthy }) => !healthy)
      .map(({ id }) => raise(unhealthy, ofHost({ id }), {})),
    ...alarms.map((alarm) => alarmProblem(alarm, status)),
  ];
}

/** While an alarm is active, the store refuses writes of clients. */
function alarmProblem(
  { alarm, replica }: Alarm,
  { store, bytes = 0, quotaBytes = 0 }: Status,
): RaisedProblem {
  if (store === 'etcd') {
    const guide = alarm === 'nospace' ? 'maintenance: compact, defragment' : 'data corruption';
    return raise('store_alarm.etcd', ofCluster, { alarm, guide });
  }
  if (alarm === 'corrupt') {
    const flag = replica === undefined ? '' : ` --replica ${replica}`;
    const values = { alarm, replica: replica ?? 'a replica', flag };
    return raise('store_alarm.corrupt', ofCluster, values);
  }
  const doubled = Math.ceil((2 * Math.max(bytes, quotaBytes)) / mebibyte);
  // Somebody may have removed the quota already.
  return raise('store_full', ofCluster, { size: quotaBytes === 0 ? undefined : `${doubled}MiB` });
}
