// The hosts that a change of a network concerns.

import type { FreshView } from './fresh-view';

/** The hosts that may send frames of the network. Detached endpoints whose addresses are still held count too: their containers may still run. */
export function hostsOf({ state, detachments }: FreshView, id: string): string[] {
  const holding = [...detachments.values()].flatMap(({ networkId, host }) =>
    networkId === id ? (host ?? []) : [],
  );
  return [...new Set([...state.participantsOf(id).keys(), ...state.entryHostsOf(id), ...holding])];
}

/** There is no wait for a host that is down, but it has not programmed the change either. */
export function withDownHosts(
  { state }: FreshView,
  behind: readonly string[],
  hosts: readonly string[],
): string[] {
  const down = hosts.filter((id) => state.host(id)?.state === 'down');
  return [...new Set([...behind, ...down])].sort();
}
