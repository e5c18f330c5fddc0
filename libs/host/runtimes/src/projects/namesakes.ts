// Reads from the share what standing.ts must know about the other containers of a network. Pure.

import type { HostEndpoints } from '@skein/agent';
import { append } from '@skein/basics';
import { givenNames, isEnding } from '@skein/share';
import type { Namesake } from './standing';

export type Namesakes = ReadonlyMap<string, readonly (Namesake & { readonly id: string })[]>;

/** By the network's id and the plain name. A container without a service is found by its names. */
export function readNamesakes(
  endpoints: Pick<HostEndpoints, 'side' | 'stored' | 'cluster' | 'lostHosts'>,
  hostId: string,
): Namesakes {
  const { side, stored, cluster, lostHosts } = endpoints;
  const share = side.share();
  const down = new Set(share.hosts.flatMap(({ id, live }) => (live ? [] : id)));
  // Without a manager, nobody marks a host as down.
  const isUp = (host: string): boolean =>
    host === hostId || !(down.has(host) || (!cluster.hasManager && lostHosts.has(host)));
  const stopped = stored.filter(({ id, isSpare }) => !isSpare && !side.committed(id));
  const namesakes = new Map<string, (Namesake & { id: string })[]>();
  for (const endpoint of [...share.endpoints, ...stopped]) {
    const { id, networkId, host, project, plainName, hostname, copy, use, oneOffOf } = endpoint;
    // Only the endpoints of containers have a use.
    if (use === undefined || oneOffOf !== undefined) continue;
    const { name, aliases, service } = endpoint.lastNames ?? givenNames(endpoint);
    const hasPlainName = plainName === undefined || aliases.includes(plainName);
    const isRunning = side.committed(id) !== undefined && !isEnding(endpoint) && isUp(host);
    const names = [name, ...aliases];
    const namesake = { id, host, project, names, hasPlainName, isRunning, hostname, copy };
    for (const key of service === undefined ? names : [plainName ?? service])
      append(
        namesakes,
        `${networkId} ${service === undefined ? 'name' : 'service'}=${key}`,
        namesake,
      );
  }
  return namesakes;
}
