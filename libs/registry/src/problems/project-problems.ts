// The problems of Compose projects: copies of a service that keeps data, and lost hosts. Pure.

import { listed } from '@skein/basics';
import { inNetwork, raise, type RaisedProblem } from '@skein/problems';
import { containerNameOf, projectNameOf, serviceNameOf } from '@skein/share';
import { copyOf, noTurnLabel, withheldOf } from '@skein/share';
import type { EndpointEntry, EntryState, NetworkEntry } from '../state/entries';

const maxNames = 10;

export function copyProblems(
  state: EntryState,
  network: NetworkEntry,
  running: readonly EndpointEntry[],
): RaisedProblem[] {
  return [
    ...secondCopyProblems(state, network, running),
    ...spreadProblems(state, network, running),
  ];
}

/** A second copy is withheld from itself too, so the containers beside it tell all. */
function secondCopyProblems(
  state: EntryState,
  network: NetworkEntry,
  running: readonly EndpointEntry[],
): RaisedProblem[] {
  const withheld = running.flatMap((endpoint) =>
    (withheldOf(endpoint) ?? []).map((name) => ({ name, endpoint })),
  );
  return [...Map.groupBy(withheld, ({ name }) => name)].map(([name, all]) => {
    const endpoints = all.map(({ endpoint }) => endpoint);
    const values = {
      hosts: hostNames(state, endpoints),
      containers: listed([...new Set(endpoints.map(containerNameOf))].sort(), maxNames),
    };
    const hosts = [...new Set(endpoints.map(({ host }) => host))];
    return raise('second_copy', inNetwork(network.name, 'service', name), values, { hosts });
  });
}

/** A copy without a turn shares its clients with each other copy that serves. */
function spreadProblems(
  state: EntryState,
  network: NetworkEntry,
  running: readonly EndpointEntry[],
): RaisedProblem[] {
  const hasNoTurn = ({ labels }: EndpointEntry): boolean => labels[noTurnLabel] !== undefined;
  const serving = running.filter((endpoint) => hasNoTurn(endpoint) || copyOf(endpoint)?.turn);
  const byService = Map.groupBy(
    serving,
    (endpoint) => serviceNameOf(endpoint) ?? containerNameOf(endpoint),
  );
  return [...byService].flatMap(([name, endpoints]) => {
    const hostCount = new Set(endpoints.map(({ host }) => host)).size;
    if (hostCount < 2 || !endpoints.some(hasNoTurn)) return [];
    const hosts = hostNames(state, endpoints);
    return raise('data_spread', inNetwork(network.name, 'service', name), { hosts });
  });
}

function hostNames(state: EntryState, endpoints: readonly EndpointEntry[]): string {
  const names = endpoints.map(({ host }) => state.host(host)?.name ?? host);
  return listed([...new Set(names)].sort(), maxNames);
}

/** A clean shutdown stops the containers before their host is down, so stopped ones count. */
export function projectsOn(state: EntryState, hostId: string): string[] {
  const projects = [...state.networksOf(hostId)]
    .flatMap((id) => [...state.endpointsOf(id).values(), ...state.keptOf(id).values()])
    .filter(({ host, keptAs }) => host === hostId && keptAs === undefined)
    .flatMap((endpoint) => projectNameOf(endpoint) ?? []);
  return [...new Set(projects)].sort();
}
