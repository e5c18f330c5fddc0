// Completes the hosts that are behind after a wait.

import type { FreshView } from './fresh-view';

/** There is no wait for a host that is down, but it has not programmed the change either. */
export function withDownHosts(
  { state }: FreshView,
  behind: readonly string[],
  hosts: readonly string[],
): string[] {
  const down = hosts.filter((id) => state.host(id)?.state === 'down');
  return [...new Set([...behind, ...down])].sort();
}
