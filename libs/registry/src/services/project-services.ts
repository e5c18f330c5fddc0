// Tells which project a service of a network belongs to, and which service a name means. Pure.

import { isOneOff, plainNameOf, projectNameOf, projectOf, serviceNameOf } from '@skein/share';
import { oldestOf, placementOf, type FlowPeer } from '@skein/share';
import type { EndpointEntry, EntryState } from '../state/entries';
import type { FreshView } from '../state/fresh-view';

/** With the stopped containers, which come first. */
function membersIn(state: EntryState, networkId: string): EndpointEntry[] {
  const all = [...state.keptOf(networkId).values(), ...state.endpointsOf(networkId).values()];
  return all.filter((endpoint) => endpoint.service !== undefined && !isOneOff(endpoint));
}

/**
 * Returns the service that a name means to a client of `ownProject`, as the resolver does:
 * `app.shop` is that of `shop`, and `app` the client's own or else the oldest. Any other name is
 * returned as it is.
 */
export function meantService(
  state: EntryState,
  networkId: string,
  name: string,
  ownProject?: string,
): string {
  const owners = membersIn(state, networkId).flatMap((endpoint) => {
    const project = projectNameOf(endpoint);
    return project ? { endpoint, project, since: placementOf(endpoint)?.since ?? 0 } : [];
  });
  const wanted = [name, `${name}.${ownProject}`];
  const owner =
    owners.findLast(({ endpoint, project }) =>
      wanted.includes(`${plainNameOf(endpoint)}.${project}`),
    ) ?? oldestOf(owners.filter(({ endpoint }) => endpoint.service === name));
  return (owner && serviceNameOf(owner.endpoint)) ?? name;
}

/** Returns both ends of a question, with the target as its source would resolve it. */
export function meantSides(
  view: FreshView,
  networkId: string,
  asked: { readonly from: string; readonly to: string },
): { from: string; to: string } {
  const meant = (name: string, project?: string): string => {
    const service = meantService(view.state, networkId, name.toLowerCase(), project);
    return service === name.toLowerCase() ? name : service;
  };
  const from = meant(asked.from);
  const [member] = view.state.servicesOf(networkId).get(from.toLowerCase())?.members.values() ?? [];
  const source = view.endpoint(networkId, from) ?? member;
  return { from, to: meant(asked.to, source && projectNameOf(source)) };
}

/** Returns a function that names a peer's service as rules do: by its plain name and its project. */
export function projectNamer(state: EntryState, networkId: string): (peer: FlowPeer) => FlowPeer {
  const members = new Map(membersIn(state, networkId).map((own) => [serviceNameOf(own), own]));
  return (peer) => {
    const field = peer.kind === 'service' ? 'name' : 'service';
    const member = members.get(peer[field]);
    const project = member && projectOf(member);
    return project ? { ...peer, [field]: member.service, project } : peer;
  };
}
