// Finds the hosts whose release knows neither DNS records nor rules with `device=`.

import { featuresOf } from '@skein/contracts';
import { withAddresses } from '@skein/share';
import type { EntryState, HostEntry } from '../state/entries';

/** The feature `records` tells the release, since it needs nothing of the kernel. */
export function olderHostsIn(state: EntryState, networkId: string): HostEntry[] {
  return state
    .hostsOf(networkId)
    .ids(withAddresses)
    .flatMap((id) => state.host(id) ?? [])
    .filter((host) => !featuresOf(host).includes('records'));
}
