import { describe, expect, it } from '@jest/globals';
import { groupsOf } from './groups';
import { place, tunnelsOf, type Point } from './placement';
import { worldOf, type Endpoint, type World } from './world';

type Attached = readonly [id: string, host: string, networkId: string];

function worldWith(hosts: number, endpoints: readonly Attached[]): World {
  return worldOf({
    revision: 1,
    hosts: Array.from({ length: hosts }, (_, index) => ({
      id: `h${index + 1}`,
      name: `h${index + 1}`,
      state: 'up' as const,
    })),
    networks: [
      { id: 'n1', name: 'web' },
      { id: 'n2', name: 'db' },
    ],
    endpoints: endpoints.map(([id, host, networkId]) => ({
      id,
      host,
      networkId,
      name: id,
      addresses: [],
    })),
  });
}

const onFirst = (...ids: string[]) => ids.map((id): Attached => [id, 'h1', 'n1']);

const area = { width: 720, height: 400 };

const spread = (count: number, hosts: number, nameOf: (index: number) => string) =>
  worldWith(
    hosts,
    Array.from({ length: count }, (_, index) => [nameOf(index), `h${(index % hosts) + 1}`, 'n1']),
  );

describe('placement', () => {
  it.each([
    ['containers', ['a', 'b', 'c', 'd']],
    ['replicas of a service', ['web-1', 'web-2', 'web-3', 'web-4']],
  ])('moves no %s when one is removed, and gives its slot to the next new one', (_, names) => {
    const before = place(worldWith(2, onFirst(...names.slice(0, 3))), area);
    const after = place(worldWith(2, onFirst(...names.slice(1))), area, before);
    const [a, b, c] = names.map((name) => before.endpoints.get(name));
    expect(names.slice(1).map((name) => after.endpoints.get(name))).toEqual([b, c, a]);
  });

  it.each(
    [1, 2, 3, 4, 5, 8, 9, 50].flatMap((hosts) => [[hosts, 12] as const, [hosts, 2_000] as const]),
  )('keeps the boxes of %d hosts apart, and %d endpoints apart and inside them', (count, size) => {
    const world = spread(size, count, (index) => `service${index % 37}-${index}`);
    const { hosts, endpoints, box } = place(world, area);
    const centers = [...hosts.values()];
    const overlap = (a: Point, b: Point, part = 1) =>
      Math.abs(a.x - b.x) < part * box.width && Math.abs(a.y - b.y) < part * box.height;
    expect(centers.filter((a) => centers.some((b) => a !== b && overlap(a, b)))).toEqual([]);
    expect(new Set([...endpoints.values()].map(({ x, y }) => `${x} ${y}`)).size).toBe(size);
    const outside = [...world.endpoints.values()].filter(
      ({ id, host }) => !overlap(endpoints.get(id)!, hosts.get(host)!, 0.5),
    );
    expect(outside).toEqual([]);
  });

  it('places a cluster without hosts', () => {
    expect(place(worldWith(0, []), area)).toMatchObject({ hosts: new Map(), height: 400 });
  });

  it('grows only when names would be too small, and only so far', () => {
    const heightOf = (count: number) =>
      place(
        spread(count, 3, (index) => `job${index}`),
        area,
      ).height;
    expect(heightOf(12)).toBe(400);
    expect(heightOf(200)).toBeGreaterThan(400);
    expect(heightOf(2_000)).toBeLessThanOrEqual(2 * area.width);
  });

  it('keeps the start and the end of a long name', () => {
    const { labels } = place(worldWith(1, onFirst(`shop-${'x'.repeat(60)}-worker`)), area);
    expect([...labels.values()].map(({ text }) => text)).toEqual([
      'shop-xxxxxxxxxx…xxxxxxxxx-worker',
    ]);
  });
});

describe('groups', () => {
  const namesOf = (...endpoints: Partial<Endpoint>[]) => {
    const common = { networkId: 'n1', host: 'h1', name: 'a', addresses: [] };
    const all = endpoints.map((each, index) => ({ ...common, id: `e${index}`, ...each }));
    const world = worldOf({ revision: 1, hosts: [], networks: [], endpoints: all });
    return groupsOf(world).map(({ name }) => name);
  };
  const web = (name: string) => ({ name, service: 'web' });

  it.each<[string, Partial<Endpoint>[], string[]]>([
    ['Compose', [web('shop-web-1'), web('shop-web-2')], ['shop-web ×2']],
    ['Compose 1', [web('shop_web_1'), web('shop_web_2')], ['shop_web ×2']],
    ['two projects', [web('shop-web-1'), web('blog-web-1')], ['blog-web', 'shop-web']],
    ['Swarm', [web('web.1.k3j2'), web('web.2.p0q9')], ['web ×2']],
    ['two hosts', [web('a'), { ...web('b'), host: 'h2' }], ['web', 'web']],
    ['two networks', [web('shop-web-1'), { ...web('shop-web-1'), networkId: 'n2' }], ['shop-web']],
    ['a name in use', [{ ...web('e-1f'), sharedName: 'shop-web-1' }], ['shop-web']],
    ['no service', [{ name: 'db-1' }, { name: 'job-1' }, { name: 'job-2' }], ['db-1', 'job ×2']],
  ])('are named for %s', (_, endpoints, names) => {
    expect(namesOf(...endpoints)).toEqual(names);
  });
});

describe('tunnels', () => {
  it('join hosts that share a network, once each', () => {
    const tunnels = tunnelsOf(
      worldWith(3, [
        ['a', 'h1', 'n1'],
        ['b', 'h2', 'n1'],
        ['c', 'h2', 'n1'],
        ['d', 'h2', 'n2'],
        ['e', 'h3', 'n2'],
      ]),
    );
    expect(tunnels.map(({ id }) => id)).toEqual(['n1 h1 h2', 'n2 h2 h3']);
  });
});
