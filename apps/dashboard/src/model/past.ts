// The world at an earlier time, computed by taking back the newest events. Pure.

import type { HistoryEvent } from '@skein/contracts';
import { afterEvents, type World } from './world';

export interface History {
  /** The newest is first. */
  readonly events: readonly HistoryEvent[];
  /** It has all events, back to the first. */
  readonly isWhole: boolean;
  /** The world after these events, or shortly before the newest. */
  readonly today: World;
}

const opposites: Readonly<Record<string, string>> = {
  'network.created': 'network.deleted',
  'network.deleted': 'network.created',
  'endpoint.attached': 'endpoint.detached',
  'endpoint.detached': 'endpoint.attached',
};
const hostTypes = ['host.up', 'host.down', 'host.removed'];

/** Returns the world right after this revision. */
export function worldAt({ events, isWhole, today }: History, revision: number): World {
  const later = events.filter((event) => event.revision > revision);
  const earlier = events.slice(later.length);
  const undoing = later.flatMap((event) => {
    const type = opposites[event.type];
    return type === undefined ? [] : { ...event, type };
  });
  // A host has the state of its last event before that time.
  const ofHosts = new Map(
    later.filter(({ type }) => hostTypes.includes(type)).map((event) => [event.subject, event]),
  );
  const hostsThen = [...ofHosts.values()].map((next) => {
    const last = earlier.find(
      ({ type, subject }) => subject === next.subject && hostTypes.includes(type),
    );
    const before = next.type === 'host.down' ? 'host.up' : 'host.down';
    return last ?? { ...next, type: isWhole ? 'host.removed' : before };
  });
  return { ...afterEvents({ ...today, kept: [] }, [...undoing, ...hostsThen]), revision };
}
