// Which items of a host's share may have changed. The sets of several revisions can be merged into one update.

import { byKind, shareKinds, type ShareKind } from './share';

export type Touched = Readonly<Record<ShareKind, Set<string>>>;

export function nothingTouched(): Touched {
  return byKind(() => new Set());
}

export function isUntouched(touched: Touched): boolean {
  return shareKinds.every((kind) => touched[kind].size === 0);
}

/** Adds `from` to `into`. */
export function mergeTouched(into: Touched, from: Touched): void {
  for (const kind of shareKinds) for (const id of from[kind]) into[kind].add(id);
}

/** Collects the affected items of every host during one step. */
export class TouchedByHost {
  readonly byHost = new Map<string, Touched>();

  touch(hostId: string, kind: ShareKind, id: string): void {
    let touched = this.byHost.get(hostId);
    if (touched === undefined) this.byHost.set(hostId, (touched = nothingTouched()));
    touched[kind].add(id);
  }

  touchOnAll(hostIds: Iterable<string>, kind: ShareKind, id: string): void {
    for (const hostId of hostIds) this.touch(hostId, kind, id);
  }

  touchAll(hostId: string, kind: ShareKind, ids: Iterable<string>): void {
    for (const id of ids) this.touch(hostId, kind, id);
  }
}
