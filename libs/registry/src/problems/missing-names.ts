// Says why a container does not find a name. Its host knows only its own networks (P5), so the
// registry adds where else the cluster has that name.

import type { ReportedProblem } from '@skein/contracts';
import { ofNetwork, raise, reportedProblem, textOf } from '@skein/problems';
import type { RaisedProblem, ReportingHost } from '@skein/problems';
import { containerNameOf, dockerNetworkLabel, projectOf } from '@skein/share';
import type { EndpointEntry, EntryState, NetworkEntry } from '../state/entries';
import type { FreshView } from '../state/fresh-view';

export function missingNameProblem(
  view: FreshView,
  host: ReportingHost,
  reported: ReportedProblem,
): RaisedProblem {
  const { state } = view;
  const { name = '', detail: asked } = reported;
  const network = view.network(reported.network ?? '');
  const problem = reportedProblem(host, reported);
  if (network === undefined) return problem;
  const saying = (detail: string): RaisedProblem => ({ ...problem, detail });
  const [own] = bearersOf(state, network.id, name);
  if (own !== undefined) {
    const isUp = state.host(own.host)?.state === 'up';
    const reason = isUp ? own.unready : 'on a host that is down';
    // It may have become ready since the report.
    if (reason === undefined) return problem;
    return saying(
      textOf('name_not_found.unready', { asked, bearer: placeOf(state, own), state: reason }),
    );
  }
  const stopped = view.stoppedNote(network.id, name);
  if (stopped !== '')
    return { ...saying(textOf('name_not_found.stopped', { asked, stopped })), severity: 'broken' };
  const elsewhere = state.networks().flatMap((other) => {
    const [bearer] = bearersOf(state, other.id, name);
    return bearer === undefined ? [] : { network: other, bearer };
  });
  const twin = elsewhere.find((found) => areApart(state, network, found.network));
  if (twin !== undefined) {
    const { patienceMs, hosts } = problem;
    const values = { need: asked, ...otherProject(state, twin.bearer) };
    return raise('project_split', ofNetwork(network.name), values, { patienceMs, hosts });
  }
  const [found] = elsewhere;
  if (found === undefined) return saying(textOf('name_not_found.nowhere', { asked }));
  const values = { asked, bearer: placeOf(state, found.bearer), network: found.network.name };
  return saying(textOf('name_not_found.elsewhere', values));
}

export function bearersOf(state: EntryState, networkId: string, name: string): EndpointEntry[] {
  const members = state.servicesOf(networkId).get(name)?.members.values() ?? [];
  const holder = state.holderOf(networkId, name);
  return [...members, ...(holder ? [holder] : [])];
}

/** Whether Compose has made both networks, and no host has containers in both. */
export function areApart(state: EntryState, one: NetworkEntry, other: NetworkEntry): boolean {
  if (![one, other].every(({ labels }) => dockerNetworkLabel in labels)) return false;
  const hosts = state.hostsOf(one.id).ids(['containers']);
  return hosts.every((host) => state.endpointsOn(other.id, host) === 0);
}

export function otherProject(
  state: EntryState,
  bearer: EndpointEntry,
): Record<'bearer' | 'project' | 'network', string> {
  const network = state.network(bearer.networkId)?.name ?? bearer.networkId;
  return { bearer: placeOf(state, bearer), project: projectOf(bearer) ?? '', network };
}

export function placeOf(state: EntryState, endpoint: EndpointEntry): string {
  return `${containerNameOf(endpoint)} on ${state.host(endpoint.host)?.name ?? endpoint.host}`;
}
