// The problems of a runtime that has a network of its own under a name that one of Skein's has on
// other hosts. Its containers start without an error, and are alone. Pure.

import { goesWithLastUser, type EnrolledNetwork } from '@skein/contracts';
import { report, type Report } from '@skein/problems';
import { dockerNetworkLabel } from '@skein/share';
import type { RuntimeName } from '../runtime';

type Named = Pick<EnrolledNetwork, 'name' | 'labels'>;

export const engineNameOf = ({ name, labels }: Named): string => labels[dockerNetworkLabel] ?? name;

/** `foreign` has the names of the runtime's networks that are not Skein's. */
export function hiddenNetworkProblems(
  networks: readonly Named[],
  foreign: ReadonlySet<string>,
  { hostId, runtime }: { readonly hostId: string; readonly runtime: RuntimeName },
): Report[] {
  return networks.flatMap((network) => {
    const name = engineNameOf(network);
    if (!foreign.has(name)) return [];
    const id = goesWithLastUser(network) ? 'project_on_bridge' : 'network_hidden';
    return report(id, { host: hostId, name, runtime }, { network: network.name });
  });
}
