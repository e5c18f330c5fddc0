// Decides how many spares each host of a network has, and which idle addresses go back to the pool.
// Pure. Idle addresses are spares and those of exited jobs. Only their host can release them (P1),
// so they are bounded while it is still up.

import type { KeptAs, Placement } from '@skein/share';

/** Hosts that are down strand at most this part of a pool in idle addresses. */
const idleFractionOfPool = 1 / 4;

export interface Kept {
  readonly host: string;
  readonly keptAs?: KeptAs | undefined;
  readonly placement?: Placement | undefined;
  /** When it last changed. */
  readonly revision: number;
}

export interface Pool<Item extends Kept> {
  readonly size: number;
  /** The number of addresses that running containers and services have. */
  readonly used: number;
  readonly kept: readonly Item[];
  /** The network's option `spares`. */
  readonly sparesOfHost: number;
  /** The hosts that are up and should have spares, in a fixed order. */
  readonly users: readonly string[];
  readonly isUp: (host: string) => boolean;
}

export interface StockPlan<Item> {
  /** The number of new spares by host. */
  readonly grants: ReadonlyMap<string, number>;
  readonly releases: readonly Item[];
}

export function planStocks<Item extends Kept>(pool: Pool<Item>): StockPlan<Item> {
  const { size, used, kept, sparesOfHost, users, isUp } = pool;
  const idle = kept.filter(({ keptAs }) => keptAs).sort((a, b) => a.revision - b.revision);
  const movable = idle.filter(({ host }) => isUp(host));
  const spares = movable.filter(({ keptAs }) => keptAs === 'spare');
  const jobs = movable.filter(({ keptAs }) => keptAs === 'job');
  // Invariant (P16): the host of a stopped database keeps that service only with its address.
  const spent = jobs.filter(({ placement }) => !placement?.project || placement.isOneOff);
  const stranded = idle.length - movable.length;
  const budget = Math.max(0, Math.floor(size * idleFractionOfPool) - stranded);
  const unused = Math.max(0, size - used - kept.length + spares.length);
  const wanted = Math.min(
    sparesOfHost * users.length,
    // The jobs of one host must not cost all others their spares.
    Math.max(budget - jobs.length, Math.ceil(budget / 2)),
    // Stocks shrink as the pool fills, so that a start seldom waits for another host's release.
    Math.floor(unused / 2),
  );
  const stocks = Map.groupBy(spares, (spare) => spare.host);
  const targets = new Map(users.map((host, at) => [host, Math.ceil((wanted - at) / users.length)]));
  // The newest spares go, because a container has just had them and they should rest.
  const surplus = [...stocks].flatMap(([host, stock]) => stock.slice(targets.get(host) ?? 0));
  const releases = [...surplus, ...spent.slice(0, Math.max(0, jobs.length + wanted - budget))];
  // Addresses count until their host has released them.
  let room = Math.min(budget - movable.length, unused - spares.length);
  const grants = new Map<string, number>();
  for (const [host, target] of targets) {
    const count = Math.min(room, target - (stocks.get(host)?.length ?? 0));
    if (count <= 0) continue;
    grants.set(host, count);
    room -= count;
  }
  return { grants, releases };
}
