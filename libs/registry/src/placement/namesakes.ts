// Reads from the committed state what the rule of placement needs. Pure.

import { placementOf, type Placed, type PlacementFacts } from '@skein/share';
import type { EndpointEntry, EntryState } from '../state/entries';

export interface PlacedEntry extends Placed {
  readonly endpoint: EndpointEntry;
}

/** Returns the running and stopped containers of a network, without those of `compose run`. */
export function placedIn(state: EntryState, networkId: string): PlacedEntry[] {
  const all = [...state.endpointsOf(networkId).values(), ...state.keptOf(networkId).values()];
  return all.flatMap((endpoint) => {
    const placement = placementOf(endpoint);
    return placement && !placement.isOneOff ? { endpoint, host: endpoint.host, placement } : [];
  });
}

export function hostFactsOf(
  state: EntryState,
  networkId: string,
): Pick<PlacementFacts, 'isSpread' | 'hostOf'> {
  return { isSpread: state.network(networkId)?.spread === true, hostOf: (id) => state.host(id) };
}
