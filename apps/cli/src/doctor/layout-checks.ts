// What `skein doctor` says about the layout of the managers. Pure.

import { counted } from '@skein/cli-output';
import type { HostView, ManagerView } from '@skein/contracts';
import type { Finding } from './finding';

/**
 * A tenth of the endpoints, and a fiftieth of the hosts, with which separate processes were measured. In one process, the services share
 * one thread and one limit of memory, and a restart must load all their state at once.
 */
const combinedLimits = { hosts: 100, endpoints: 5_000 };

export function layoutFindings(
  managers: readonly Pick<ManagerView, 'id' | 'layout'>[],
  hosts: readonly Pick<HostView, 'endpoints'>[],
): Finding[] {
  const idsWith = (layout: ManagerView['layout']): string =>
    managers.flatMap((each) => (each.layout === layout ? each.id : [])).join(', ');
  const warning = (detail: string): Finding[] => [{ check: 'layout', state: 'warning', detail }];
  const [combined, separate] = [idsWith('combined'), idsWith('separate')];
  if (combined === '') return [];
  const endpoints = hosts.reduce((sum, each) => sum + each.endpoints, 0);
  if (hosts.length > combinedLimits.hosts || endpoints > combinedLimits.endpoints) {
    const size = `${counted(hosts.length, 'host')} and ${counted(endpoints, 'endpoint')}`;
    return warning(
      `with ${size}, the cluster has outgrown the combined layout: skein cluster layout separate`,
    );
  }
  if (separate === '') return [];
  return warning(
    `is combined on ${combined} and separate on ${separate}: choose one with skein cluster layout LAYOUT`,
  );
}
