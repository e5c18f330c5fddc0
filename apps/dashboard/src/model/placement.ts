// The positions in the topology. A host is a box with a cell for each group: its name, and a dot for each endpoint. Unlike in a
// force-directed layout, groups and dots keep their order when others are added or removed. Pure.

import { groupsOf, type Group } from './groups';
import { byName, type World } from './world';

export interface Point {
  readonly x: number;
  readonly y: number;
}

export interface Size {
  readonly width: number;
  readonly height: number;
}

export interface Placement {
  readonly hosts: ReadonlyMap<string, Point>;
  /** Where the name of each group begins. */
  readonly labels: ReadonlyMap<string, Point & { readonly text: string }>;
  readonly endpoints: ReadonlyMap<string, Point>;
  /** The same for all hosts. */
  readonly box: Size;
  /** The height in pixels that the graph needs for readable names. */
  readonly height: number;
  /** Otherwise the hosts stand in rows, without space for labels between them. */
  readonly isRing: boolean;
  /** Slot of each group in its host and of each endpoint in its group, for the next placement. */
  readonly slots: ReadonlyMap<string, Slot>;
}

interface Slot {
  readonly owner: string;
  readonly index: number;
}

export const labelSize = 13;
/** Generous, for the widest usual fonts. */
const letterWidth = 0.58 * labelSize;
/** Longer names lose their middle, since names often differ at their start or end. */
const mostLetters = 32;
/** Distance between lines, and between dots. */
const spacing = 19;
const mostDotsInLine = 10;
const padding = 10;
/** Around the graph, in pixels. */
export const margin = 16;
/** The smallest zoom at which names are readable. */
const readableZoom = 0.8;
/** Between hosts in rows. The name of a host stands in the vertical one. */
const gap = { x: 24, y: 44 };
/** Between hosts on a ring, which leaves space for the tunnels and their labels. */
const ringGap = { x: 120, y: 100 };
const mostOnRing = 8;
/** The graph grows in these steps, to at most this multiple of its width. */
const heightStep = 80;
const mostHeightPerWidth = 2;

/** `area`: the width of the graph and its least height, in pixels. */
export function place(world: World, area: Size, former?: Pick<Placement, 'slots'>): Placement {
  const groups = groupsOf(world).filter(({ host }) => world.hosts.has(host));
  const owners = groups.flatMap(({ id, host, endpoints }) => [
    { id, owner: host },
    ...endpoints.map((endpoint) => ({ id: endpoint.id, owner: id })),
  ]);
  const slots = assignSlots(owners, former?.slots ?? new Map());
  const slotOf = (id: string) => slots.get(id)?.index ?? 0;
  const dotsOf = ({ endpoints }: Group) => largest(endpoints.map(({ id }) => slotOf(id) + 1));
  const dotsInLine = Math.min(mostDotsInLine, largest(groups.map(dotsOf)));
  const letters = Math.min(mostLetters, largest(groups.map(({ name }) => name.length)));
  const labelWidth = letters * letterWidth + spacing / 2;
  const cellWidth = labelWidth + (dotsInLine + 0.5) * spacing;

  const ids = byName(world.hosts.values()).map(({ id }) => id);
  const lines = new Map(ids.map((id) => [id, [] as number[]]));
  for (const group of groups)
    (lines.get(group.host) ?? [])[slotOf(group.id)] = Math.ceil(dotsOf(group) / dotsInLine);
  const cellsIn = (host: string, columns: number) => stack(lines.get(host) ?? [], columns);
  const boxWith = (columns: number): Size => ({
    width: Math.max(4 * spacing, columns * cellWidth) + 2 * padding,
    height: largest(ids.map((id) => cellsIn(id, columns).lines)) * spacing + 2 * padding,
  });
  const mostCells = largest([...lines.values()].map(({ length }) => length));
  const boxes = upTo(Math.min(mostCells, 12)).map(boxWith);
  const { box, centers, height, isRing } = arrange(ids.length, boxes, area);

  const hosts = new Map(ids.map((id, index) => [id, centers[index] ?? origin]));
  const cells = new Map(ids.map((id) => [id, cellsIn(id, boxes.indexOf(box) + 1).cells]));
  const labels = new Map<string, Point & { text: string }>();
  const endpoints = new Map<string, Point>();
  for (const group of groups) {
    const center = hosts.get(group.host) ?? origin;
    const { column = 0, line = 0 } = cells.get(group.host)?.[slotOf(group.id)] ?? {};
    const x = center.x - box.width / 2 + padding + column * cellWidth;
    const y = center.y - box.height / 2 + padding + (line + 0.5) * spacing;
    labels.set(group.id, { x, y, text: shortened(group.name) });
    for (const { id } of group.endpoints) {
      endpoints.set(id, {
        x: x + labelWidth + ((slotOf(id) % dotsInLine) + 0.5) * spacing,
        y: y + Math.floor(slotOf(id) / dotsInLine) * spacing,
      });
    }
  }
  return { hosts, labels, endpoints, box, height, isRing, slots };
}

const origin: Point = { x: 0, y: 0 };
const largest = (counts: readonly number[]): number => counts.reduce((a, b) => Math.max(a, b), 1);
const upTo = (count: number): number[] => Array.from({ length: count }, (_, index) => index + 1);

function shortened(name: string): string {
  const half = mostLetters / 2;
  return name.length <= mostLetters ? name : `${name.slice(0, half - 1)}…${name.slice(-half)}`;
}

/** Known items keep their slots. Each new one gets the lowest free slot of its owner. */
function assignSlots(
  items: readonly { id: string; owner: string }[],
  former: ReadonlyMap<string, Slot>,
): Map<string, Slot> {
  const slots = new Map<string, Slot>();
  const taken = new Map(items.map(({ owner }) => [owner, new Set<number>()]));
  for (const { id, owner } of items) {
    const slot = former.get(id);
    if (slot?.owner !== owner) continue;
    slots.set(id, slot);
    taken.get(owner)?.add(slot.index);
  }
  for (const { id, owner } of items.filter((item) => !slots.has(item.id))) {
    const used = taken.get(owner) ?? new Set();
    let index = 0;
    while (used.has(index)) index += 1;
    used.add(index);
    slots.set(id, { owner, index });
  }
  return slots;
}

/** Puts each cell below the shortest column. `heights` are in lines; a free slot keeps one. */
function stack(heights: readonly (number | undefined)[], columns: number) {
  const ends = upTo(columns).map(() => 0);
  const cells = Array.from(heights, (height = 1) => {
    const line = Math.min(...ends);
    const column = ends.indexOf(line);
    ends[column] = line + height;
    return { column, line };
  });
  return { cells, lines: largest(ends) };
}

interface Arrangement {
  readonly box: Size;
  readonly centers: readonly Point[];
  readonly isRing: boolean;
}

/** Chooses one of the boxes, and the least height at which names are readable. A ring comes first, since rows hide the tunnels. */
function arrange(count: number, boxes: readonly Size[], area: Size) {
  const rings = count > 1 && count <= mostOnRing ? boxes.map((box) => onRing(count, box)) : [];
  const rows = boxes.flatMap((box) =>
    upTo(Math.min(Math.max(1, count), 64)).map((columns) => inRows(count, box, columns)),
  );
  const spareHeight = area.width * mostHeightPerWidth - area.height;
  const steps = Math.max(0, Math.floor(spareHeight / heightStep));
  const heights = upTo(steps + 1).map((step) => area.height + (step - 1) * heightStep);
  const best = [rings, rows].flatMap((kind) => {
    const sized = kind.map((each) => ({ each, size: extentOf(each) }));
    return heights.flatMap((height) => {
      const zoomOf = (size: Size) =>
        Math.min((area.width - 2 * margin) / size.width, (height - 2 * margin) / size.height);
      const [first] = sized.toSorted((a, b) => zoomOf(b.size) - zoomOf(a.size));
      return first === undefined ? [] : [{ ...first.each, height, zoom: zoomOf(first.size) }];
    });
  });
  const readable = best.find(({ zoom }) => zoom >= readableZoom);
  return readable ?? best.reduce((a, b) => (b.zoom > a.zoom ? b : a));
}

function extentOf({ box, centers }: Arrangement): Size {
  const span = (values: number[]) => Math.max(0, ...values) - Math.min(0, ...values);
  return {
    width: span(centers.map(({ x }) => x)) + box.width + 2 * padding,
    height: span(centers.map(({ y }) => y)) + box.height + gap.y,
  };
}

/** The smallest ring on which no two boxes touch. */
function onRing(count: number, box: Size): Arrangement {
  const units = upTo(count).map((number) => {
    const angle = ((number - 1) * 2 * Math.PI) / count - (count === 2 ? Math.PI : Math.PI / 2);
    return { x: Math.cos(angle), y: Math.sin(angle) };
  });
  const distances = units.flatMap((a, index) =>
    units.slice(index + 1).map((b) => ({ x: Math.abs(a.x - b.x), y: Math.abs(a.y - b.y) })),
  );
  // Each two boxes are kept apart in the direction of their larger distance.
  const leastX = Math.min(...distances.filter(({ x, y }) => x >= y).map(({ x }) => x));
  const leastY = Math.min(...distances.filter(({ x, y }) => x < y).map(({ y }) => y));
  const centers = units.map(({ x, y }) => ({
    x: (x / leastX) * (box.width + ringGap.x),
    y: (y / leastY) * (box.height + ringGap.y),
  }));
  return { box, centers, isRing: true };
}

function inRows(count: number, box: Size, columns: number): Arrangement {
  const centers = Array.from({ length: count }, (_, index) => ({
    x: (index % columns) * (box.width + gap.x),
    y: Math.floor(index / columns) * (box.height + gap.y),
  }));
  return { box, centers, isRing: false };
}

export interface Tunnel {
  readonly id: string;
  readonly networkId: string;
  readonly from: string;
  readonly to: string;
}

/** For each network, a tunnel between each two of its hosts. */
export function tunnelsOf({ endpoints, networks }: World): Tunnel[] {
  const known = [...endpoints.values()].filter(({ networkId }) => networks.has(networkId));
  return [...Map.groupBy(known, ({ networkId }) => networkId)].flatMap(([networkId, members]) => {
    const sorted = [...new Set(members.map(({ host }) => host))].sort();
    return sorted.flatMap((from, index) =>
      sorted
        .slice(index + 1)
        .map((to) => ({ id: `${networkId} ${from} ${to}`, networkId, from, to })),
    );
  });
}
