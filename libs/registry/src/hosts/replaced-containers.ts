// Finds the containers that got a replacement while their host was down, so that `doctor` can name
// them when they run again. A replica also has a namesake on another host when its own returns.
// So the host's record notes which containers had none when the host went down.

import type { HostRecord } from '@skein/contracts';
import { placedNameOf, shortIdOf } from '@skein/share';
import type { EntryState } from '../state/entries';

/** It keeps a transaction small that marks many hosts as down. */
const maxNotedContainers = 100;

interface Placed {
  readonly id: string;
  /** No other host has a running or stopped container of its name. */
  readonly isSole: boolean;
}

/** Returns the field for the record of a host that goes down. */
export function noteSole(state: EntryState, hostId: string): Pick<HostRecord, 'soleContainers'> {
  const ids = notedIds(containersOn(state, hostId).filter(({ isSole }) => isSole));
  return ids.length === 0 ? {} : { soleContainers: ids };
}

/** Returns the field for the record of a host that registers. */
export function noteReplaced(
  state: EntryState,
  { id: hostId, soleContainers = [], replacedContainers = [] }: HostRecord,
): Pick<HostRecord, 'replacedContainers'> {
  const noted = new Set([...soleContainers, ...replacedContainers]);
  if (noted.size === 0) return {};
  const containers = containersOn(state, hostId);
  const ids = notedIds(containers.filter(({ id, isSole }) => noted.has(id) && !isSole));
  return ids.length === 0 ? {} : { replacedContainers: ids };
}

function notedIds(containers: readonly Placed[]): string[] {
  return [...new Set(containers.map(({ id }) => id))].sort().slice(0, maxNotedContainers);
}

/** A clean shutdown stops the containers before their host is down, so stopped ones count. */
function containersOn(state: EntryState, hostId: string): Placed[] {
  return [...state.networksOf(hostId)].flatMap((networkId) => {
    const all = [...state.endpointsOf(networkId).values(), ...state.keptOf(networkId).values()];
    const own = all.filter(({ host, container }) => host === hostId && container !== undefined);
    if (own.length === 0) return [];
    const elsewhere = new Set(all.filter(({ host }) => host !== hostId).map(placedNameOf));
    return own.map((endpoint) => ({
      id: shortIdOf(endpoint),
      isSole: !elsewhere.has(placedNameOf(endpoint)),
    }));
  });
}
