// What a host must be according to the cluster's list of managers. Pure.

import type { ManagerEntry } from '@skein/contracts';
import { entryOf, withOwnEntry, type HostDescription } from './host-description';

export function describedBy(host: HostDescription, list: readonly ManagerEntry[]): HostDescription {
  // Its agent has not reached the cluster yet.
  if (list.length === 0) return host;
  const own = list.find(({ id }) => id === host.hostId);
  // Only an entry demotes a manager: a restored list may be older than its promotion.
  if (own === undefined && host.role === 'manager') return host;
  const role =
    own === undefined || own.state === 'left'
      ? 'worker'
      : own.state === 'leaving'
        ? host.role
        : 'manager';
  // NATS keeps its route to a manager that leaves until the services there have stopped.
  const managers = list
    .filter((each) => (each === own ? role === 'manager' : each.state !== 'joining'))
    .map(entryOf);
  const { voters, isVoter: _, publicAddress, layout: current, isConsensusApart, ...rest } = host;
  const layout = own?.layout ?? current;
  // From the start of a promotion, so that this manager has restarted before the other one votes.
  const isApart = layout === 'combined' && (isConsensusApart === true || list.length > 1);
  // A manager knows its own address better than the list, which follows it after a move.
  const described: HostDescription =
    role === 'manager'
      ? withOwnEntry({
          ...rest,
          ...(publicAddress && { publicAddress }),
          ...(layout && { layout }),
          ...(isApart && { isConsensusApart: true }),
          role,
          managers,
        })
      : { ...rest, role, managers };
  if (own?.state !== 'active' && own?.state !== 'leaving') return described;
  // With an empty folder, the only voter in its settings would start a second cluster.
  if (managers.length > 1) return role === 'manager' ? { ...described, isVoter: true } : described;
  return voters === undefined ? described : { ...described, voters };
}
