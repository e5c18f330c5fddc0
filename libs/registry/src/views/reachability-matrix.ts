// Results of the path tests between hosts that are up.

import type { ReplyOf, reachabilityContract } from '@skein/contracts';
import type { Roster } from '../hosts/roster';
import type { FreshView } from '../state/fresh-view';
import { pathReason } from './path-reasons';

export class ReachabilityMatrix {
  constructor(
    private readonly view: FreshView,
    private readonly roster: Roster,
  ) {}

  /** Contains only pairs of hosts that are both up, on existing networks. */
  pairs(): ReplyOf<typeof reachabilityContract> {
    const { state, revision } = this.view;
    const hosts = [...state.hosts()]
      .map(({ id, name, state: hostState }) => ({ id, name, state: hostState }))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
    const up = new Set(hosts.filter((host) => host.state === 'up').map(({ id }) => id));
    const pairs = [...up].flatMap((from) =>
      this.roster.pathsFrom(from).flatMap(({ host: to, network, ...found }) => {
        const name = state.network(network)?.name;
        // Agents keep the time of the last answer.
        if (found.state === 'none') delete found.rttMs;
        if (name === undefined || !up.has(to)) return [];
        const ends = [state.host(from)!, state.host(to)!] as const;
        const reason = pathReason(ends, found, state.host(found.relay ?? ''));
        return [{ from, to, network: name, ...found, ...reason }];
      }),
    );
    return { revision, hosts, pairs };
  }
}
