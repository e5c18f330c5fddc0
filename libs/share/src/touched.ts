// Which items of a host's share may have changed. The sets of several revisions can be merged into one update.

export interface Touched {
  readonly hosts: Set<string>;
  readonly peers: Set<string>;
  readonly networks: Set<string>;
  readonly endpoints: Set<string>;
  readonly services: Set<string>;
  readonly rules: Set<string>;
  readonly records: Set<string>;
}

export function nothingTouched(): Touched {
  return {
    hosts: new Set(),
    peers: new Set(),
    networks: new Set(),
    endpoints: new Set(),
    services: new Set(),
    rules: new Set(),
    records: new Set(),
  };
}

export function isUntouched(touched: Touched): boolean {
  return Object.values(touched).every(({ size }: Set<string>) => size === 0);
}

/** Adds `from` to `into`. */
export function mergeTouched(into: Touched, from: Touched): void {
  for (const id of from.hosts) into.hosts.add(id);
  for (const id of from.peers) into.peers.add(id);
  for (const id of from.networks) into.networks.add(id);
  for (const id of from.endpoints) into.endpoints.add(id);
  for (const id of from.services) into.services.add(id);
  for (const id of from.rules) into.rules.add(id);
  for (const id of from.records) into.records.add(id);
}

/** Collects the affected items of every host during one step. */
export class TouchedByHost {
  readonly byHost = new Map<string, Touched>();

  touch(hostId: string, kind: keyof Touched, id: string): void {
    let touched = this.byHost.get(hostId);
    if (touched === undefined) this.byHost.set(hostId, (touched = nothingTouched()));
    touched[kind].add(id);
  }

  touchOnAll(hostIds: Iterable<string>, kind: keyof Touched, id: string): void {
    for (const hostId of hostIds) this.touch(hostId, kind, id);
  }

  touchAll(hostId: string, kind: keyof Touched, ids: Iterable<string>): void {
    for (const id of ids) this.touch(hostId, kind, id);
  }
}
