// The positions of hosts and endpoints in the topology. Unlike in a force-directed layout, hosts keep their places, and each endpoint
// keeps its slot in its host, so that nothing moves when something else is added or removed. Pure.

import { byName, type World } from './world';

export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface Placement {
  readonly hosts: ReadonlyMap<string, Point>;
  readonly endpoints: ReadonlyMap<string, Point>;
  /** Width and height of each host's box. */
  readonly box: number;
  /** Slot of each endpoint in its host, for the next placement. */
  readonly slots: ReadonlyMap<string, Slot>;
}

interface Slot {
  readonly host: string;
  readonly index: number;
}

const spacing = 36;
const padding = 26;
const gap = 96;
/** Gap between rows of hosts. Smaller than `gap`, since no lines need space there. */
const rowGap = 62;
/** More hosts are placed in rows instead of on a ring. */
const mostOnRing = 8;
const leastColumns = 2;

/** `aspect`: width divided by height of the visible area, which rows of hosts fill. */
export function place(world: World, former?: Pick<Placement, 'slots'>, aspect = 1.4): Placement {
  const slots = assignSlots(world, former?.slots ?? new Map());
  const most = Math.max(0, ...[...slots.values()].map(({ index }) => index + 1));
  const columns = Math.max(leastColumns, Math.ceil(Math.sqrt(most)));
  const box = (columns - 1) * spacing + 2 * padding;
  const ids = byName(world.hosts.values()).map(({ id }) => id);
  const hosts = new Map(
    ids.map((id, index) => [id, hostPoint(index, { count: ids.length, box, aspect })]),
  );
  const endpoints = new Map<string, Point>();
  for (const [id, { host, index }] of slots) {
    const center = hosts.get(host);
    if (center === undefined) continue;
    const left = center.x - box / 2 + padding;
    const top = center.y - box / 2 + padding;
    endpoints.set(id, {
      x: left + (index % columns) * spacing,
      y: top + Math.floor(index / columns) * spacing,
    });
  }
  return { hosts, endpoints, box, slots };
}

/** Known endpoints keep their slots. Each new one gets the lowest free slot of its host. */
function assignSlots(world: World, former: ReadonlyMap<string, Slot>): Map<string, Slot> {
  const slots = new Map<string, Slot>();
  const taken = new Map<string, Set<number>>();
  const newcomers: { id: string; host: string }[] = [];
  for (const { id, host } of world.endpoints.values()) {
    const slot = former.get(id);
    if (slot === undefined || slot.host !== host) newcomers.push({ id, host });
    else {
      slots.set(id, slot);
      takenOf(taken, host).add(slot.index);
    }
  }
  for (const { id, host } of newcomers) {
    const used = takenOf(taken, host);
    let index = 0;
    while (used.has(index)) index += 1;
    used.add(index);
    slots.set(id, { host, index });
  }
  return slots;
}

function takenOf<Item>(taken: Map<string, Set<Item>>, key: string): Set<Item> {
  const known = taken.get(key);
  if (known !== undefined) return known;
  const made = new Set<Item>();
  taken.set(key, made);
  return made;
}

function hostPoint(
  index: number,
  { count, box, aspect }: { count: number; box: number; aspect: number },
): Point {
  if (count === 1) return { x: 0, y: 0 };
  const step = box + gap;
  if (count <= mostOnRing) {
    // Wide enough that neighbours on the ring do not overlap, and adapted to the shape of the screen.
    const radius = Math.max(step * 0.75, step / (2 * Math.sin(Math.PI / count)));
    const angle = -Math.PI / 2 + (index * 2 * Math.PI) / count;
    const [wide, tall] = aspect < 1 ? [1, 1.2] : [1.35, 1];
    return { x: wide * radius * Math.cos(angle), y: tall * radius * Math.sin(angle) };
  }
  const rowStep = box + rowGap;
  const columns = columnsFor(count, aspect);
  return { x: (index % columns) * rowStep, y: Math.floor(index / columns) * rowStep };
}

/** The number of columns with which the boxes are largest. */
function columnsFor(count: number, aspect: number): number {
  let [best, size] = [1, 0];
  for (let columns = 1; columns <= count; columns += 1) {
    const room = Math.min(aspect / columns, 1 / Math.ceil(count / columns));
    if (room > size) [best, size] = [columns, room];
  }
  return best;
}

export interface Tunnel {
  readonly id: string;
  readonly networkId: string;
  readonly from: string;
  readonly to: string;
}

/** For each network, a tunnel between each two of its hosts. */
export function tunnelsOf({ endpoints, networks }: World): Tunnel[] {
  const participants = new Map<string, Set<string>>();
  for (const { networkId, host } of endpoints.values()) {
    if (networks.has(networkId)) takenOf(participants, networkId).add(host);
  }
  return [...participants].flatMap(([networkId, hosts]) => {
    const sorted = [...hosts].sort();
    return sorted.flatMap((from, index) =>
      sorted
        .slice(index + 1)
        .map((to) => ({ id: `${networkId} ${from} ${to}`, networkId, from, to })),
    );
  });
}
