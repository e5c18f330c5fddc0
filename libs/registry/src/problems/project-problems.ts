// The problems of where services run: second copies, labels that say too little, and lost hosts.
// Pure.

import { listed } from '@skein/basics';
import { inNetwork, raise, timeText, type RaisedProblem } from '@skein/problems';
import { admitsAll, claimedName, hostsWith, projectNameOf } from '@skein/share';
import { hostFactsOf, placedIn, type PlacedEntry } from '../placement/namesakes';
import type { EntryState, NetworkEntry } from '../state/entries';
import { placeOf } from './missing-names';

const maxNames = 10;

export function placementProblems(state: EntryState, network: NetworkEntry): RaisedProblem[] {
  const all = placedIn(state, network.id);
  const services = Map.groupBy(all, ({ placement }) => claimedName(placement));
  return [...services].flatMap(([name, members]) => {
    const subject = inNetwork(network.name, 'service', name);
    const running = members.filter(({ endpoint }) => state.endpoint(endpoint.id));
    const { second = [], first = [] } = Object.groupBy(running, ({ placement }) =>
      placement.belongsTo ? 'second' : 'first',
    );
    const problems: RaisedProblem[] = [];
    // The containers of a host that is down may have ended with it.
    const idle = second.filter(({ host }) => state.host(host)?.state === 'up');
    if (idle.length > 0) {
      const values = { second: copiesText(state, idle), first: firstText(state, members) };
      problems.push(raise('second_copy', subject, values, { hosts: hostIdsOf(idle) }));
    }
    const ids = hostIdsOf(first);
    const facts = hostFactsOf(state, network.id);
    // A container that is starting has the placement, but not yet the labels.
    const described = first.filter(({ endpoint }) => endpoint.container !== undefined);
    if (described.some(({ placement }) => !admitsAll(placement, ids, facts)))
      problems.push(
        raise('data_spread', subject, { hosts: hostNames(state, ids), ids: ids.join() }),
      );
    return problems;
  });
}

function firstText(state: EntryState, members: readonly PlacedEntry[]): string {
  const first = members.filter(({ placement }) => !placement.belongsTo);
  if (first.length > 0) return copiesText(state, first);
  const hosts = members[0] ? hostsWith(members[0].placement, members) : [];
  return hosts.length > 0 ? `${hostNames(state, hosts)}, which has no container of it` : 'no host';
}

/** An age would change the problem with each look, so the text has the time of the start. */
function copiesText(state: EntryState, copies: readonly PlacedEntry[]): string {
  const texts = copies.map(({ endpoint }) => {
    const time = timeText(endpoint.created.at);
    const now = state.endpoint(endpoint.id) ? 'running since' : 'stopped, last started';
    return `${placeOf(state, endpoint)} (${now} ${time})`;
  });
  return listed(texts.sort(), maxNames);
}

function hostIdsOf(members: readonly PlacedEntry[]): string[] {
  return [...new Set(members.map(({ host }) => host))].sort();
}

function hostNames(state: EntryState, ids: readonly string[]): string {
  return listed(ids.map((id) => state.host(id)?.name ?? id).sort(), maxNames);
}

/** A clean shutdown stops the containers before their host is down, so stopped ones count. */
export function projectsOn(state: EntryState, hostId: string): string[] {
  const projects = [...state.networksOf(hostId)]
    .flatMap((id) => [...state.endpointsOf(id).values(), ...state.keptOf(id).values()])
    .filter(({ host, keptAs }) => host === hostId && keptAs === undefined)
    .flatMap((endpoint) => projectNameOf(endpoint) ?? []);
  return [...new Set(projects)].sort();
}
