// Reasons to refuse a request because of the state: missing leases and keys, compacted revisions, an exceeded quota,
// a damaged store, an older protocol version. They depend only on state and request, so every replica refuses the
// same requests.

import { type StoreState } from './state';
import { refuse, type Fault } from './types';

export function leaseFault(state: StoreState, lease: string | undefined, path: string): Fault {
  if (lease === undefined || state.leases.has(lease)) return undefined;
  return refuse('lease_not_found', 'Lease not found', { field: `${path}lease`, facts: { lease } });
}

/** Whether the state as of `revision` can be read; 0 and absent are now. */
export function revisionFault(state: StoreState, revision: number, path: string): Fault {
  if (revision === 0) return undefined;
  if (revision >= state.compactRevision && revision <= state.revision) return undefined;
  return outOfReach(state, revision, path);
}

/** Whether history can be compacted to `revision`, as etcd decides it. */
export function compactionFault(state: StoreState, revision: number): Fault {
  if (revision > state.compactRevision && revision <= state.revision) return undefined;
  return outOfReach(state, revision, '');
}

function outOfReach(state: StoreState, revision: number, path: string): Fault {
  const facts = { revision: state.revision, compactRevision: state.compactRevision };
  const field = `${path}revision`;
  return revision > state.revision
    ? refuse('revision_future', 'Revision is in the future', { field, facts })
    : refuse('revision_compacted', 'Revision has been compacted', { field, facts });
}

/** Whether the store accepts writes at all. */
export function damageFault(state: StoreState): Fault {
  if (state.alarms.length === 0) return undefined;
  const alarm = state.alarms.find((each) => each.alarm === 'corrupt');
  if (alarm === undefined) return undefined;
  const facts = alarm.replica === undefined ? {} : { replica: alarm.replica };
  return refuse(
    'store_corrupt',
    'Store is corrupt: replicas differ, and writes are refused until an operator repairs it',
    { facts },
  );
}

/**
 * Whether the store may grow by `bytes`. The request that would exceed the quota raises the alarm, which remains
 * until an operator clears it.
 */
export function growthFault(state: StoreState, bytes: number): Fault {
  const { quotaBytes } = state.settings;
  const isRaised = state.alarms.some(({ alarm }) => alarm === 'nospace');
  if (!isRaised && (quotaBytes === 0 || state.bytes + bytes <= quotaBytes)) return undefined;
  if (!isRaised) state.alarms = [...state.alarms, { alarm: 'nospace', at: state.at }];
  return refuse('no_space', 'Store quota exceeded', { facts: { bytes: state.bytes, quotaBytes } });
}

export function protocolFault(state: StoreState, needed: number): Fault {
  const { protocolVersion } = state;
  if (needed <= protocolVersion) return undefined;
  const facts = { protocolVersion, needed };
  return refuse('version_unsupported', 'Not supported by all members yet', { facts });
}
