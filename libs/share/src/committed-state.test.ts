// Shares derived from the committed state: by table, and compared with a simple implementation over random histories.

import { describe, expect, it } from '@jest/globals';
import * as fc from 'fast-check';
import { endpoint, host, ids, network, policy, ports, service, sorted } from '../test/changes';
import { applyDelta } from '../test/delta';
import {
  CommittedState,
  digestOf,
  emptyShare,
  emptyDelta,
  networkMtu,
  type EndpointFact,
  type HostFact,
  type NetworkFact,
  type Selector,
  type Share,
  type StateChange,
} from './index';

fc.configureGlobal({ seed: 1 });

describe('share of a host', () => {
  const state = new CommittedState();
  state.apply([
    network('web'),
    network('db'),
    ...['h1', 'h2', 'h3', 'h4'].map((id) => host(id)),
    endpoint('a', 'web', 'h1', '/run/netns/a'),
    endpoint('b', 'web', 'h2', '/run/netns/b'),
    endpoint('c', 'db', 'h2'),
    endpoint('d', 'db', 'h3'),
  ]);

  it('has the networks on which the host has endpoints, all their endpoints and their hosts', () => {
    const share = state.shareOf('h2');
    expect(ids(share.networks)).toEqual(['db', 'web']);
    expect(ids(share.endpoints)).toEqual(['a', 'b', 'c', 'd']);
    expect(ids(share.hosts)).toEqual(['h1', 'h2', 'h3']);
  });

  it('has nothing of other networks', () => {
    const share = state.shareOf('h1');
    expect(ids(share.networks)).toEqual(['web']);
    expect(ids(share.endpoints)).toEqual(['a', 'b']);
    expect(ids(share.hosts)).toEqual(['h1', 'h2']);
  });

  it('has only the host itself if it has no endpoints', () => {
    expect(state.shareOf('h4')).toEqual({
      hosts: [{ id: 'h4', vtep: '192.0.2.1', live: true }],
      networks: [],
      endpoints: [],
    });
  });

  it('has names that are not DNS labels in two forms: with dashes, and unchanged', () => {
    const named = new CommittedState();
    const { record, ...change } = endpoint('a', 'web', 'h1') as Extract<
      StateChange,
      { kind: 'endpoint' }
    >;
    const given = { name: 'my_db.1', aliases: ['db', '__'], service: 'pay_api' };
    const put = { ...change, record: { ...record, ...given } as EndpointFact };
    named.apply([network('web'), host('h1'), put]);
    const share = named.shareOf('h1');
    const dashed = { name: 'my-db-1', aliases: ['db'], service: 'pay-api' };
    expect(share.endpoints).toMatchObject([{ ...dashed, given }]);
    // The digest covers only the form with dashes.
    const known = share.endpoints.map(({ given: _, ...rest }) => rest);
    expect(named.digestOf('h1')).toBe(digestOf({ ...share, endpoints: known }));
  });

  it('has sandboxes only for the host’s own endpoints', () => {
    const sandboxes = state.shareOf('h1').endpoints.map(({ id, sandbox }) => [id, sandbox?.netns]);
    expect(Object.fromEntries(sandboxes)).toEqual({ a: '/run/netns/a', b: undefined });
  });
});

describe('the items affected by a change', () => {
  function populated(): CommittedState {
    const state = new CommittedState();
    state.apply([
      network('web'),
      network('db'),
      ...['h1', 'h2', 'h3'].map((id) => host(id)),
      endpoint('a', 'web', 'h1'),
      endpoint('b', 'web', 'h2'),
      endpoint('c', 'db', 'h3'),
    ]);
    return state;
  }

  it('are, for a new endpoint, only that endpoint on all hosts of its network', () => {
    const touched = populated().apply([endpoint('e', 'web', 'h1')]);
    expect([...touched.keys()].sort()).toEqual(['h1', 'h2']);
    expect([...touched.get('h2')!.endpoints]).toEqual(['e']);
    expect(touched.get('h2')!.hosts.size + touched.get('h2')!.networks.size).toBe(0);
  });

  it('are the whole network on a host with its first endpoint', () => {
    const state = populated();
    const before = state.shareOf('h3');
    const touched = state.apply([endpoint('e', 'web', 'h3')]);
    const delta = state.deltaOf('h3', touched.get('h3')!);
    expect(ids(delta.put.networks)).toEqual(['web']);
    expect(ids(delta.put.endpoints)).toEqual(['a', 'b', 'e']);
    expect(ids(delta.put.hosts)).toEqual(['h1', 'h2']);
    expect(sorted(applyDelta(before, delta))).toBe(sorted(state.shareOf('h3')));
  });

  it('are the whole network on a host that loses its last endpoint', () => {
    const state = populated();
    const touched = state.apply([{ kind: 'endpoint', id: 'a', record: null }]);
    const delta = state.deltaOf('h1', touched.get('h1')!);
    expect(delta.removed).toEqual({ hosts: ['h2'], networks: ['web'], endpoints: ['a', 'b'] });
    expect(state.deltaOf('h2', touched.get('h2')!).removed.hosts).toEqual(['h1']);
  });

  it('are, for a host that goes down, that host on those that share a network with it', () => {
    const state = populated();
    const touched = state.apply([host('h2', { state: 'down' })]);
    expect([...touched.keys()].sort()).toEqual(['h1', 'h2']);
    const put = state.deltaOf('h1', touched.get('h1')!).put.hosts;
    expect(put).toEqual([{ id: 'h2', vtep: '192.0.2.1', live: false }]);
  });

  it('are none for data that is in no share', () => {
    expect(populated().apply([host('h2')]).size).toBe(0);
    expect(populated().apply([network('idle')]).size).toBe(0);
  });
});

describe('overlay MTU', () => {
  const record = (mtu?: number): NetworkFact =>
    ({ ...network('web', mtu === undefined ? {} : { mtu }).record }) as NetworkFact;
  const of = (id: string, fields: Partial<HostFact>): HostFact =>
    host(id, fields).record as HostFact;
  const narrowToH3 = of('h1', { pathMtus: [{ host: 'h3', mtu: 1300 }] });
  const encrypted = { ...record(), encrypted: true };
  const subnet = { cidr: 'fd00::/64', gateway: 'fd00::1', reserved: {} };
  const withIpv6 = { ...record(), subnets: [subnet] };
  const table: [string, NetworkFact, HostFact[], number][] = [
    ['asked for', record(1280), [of('h1', { underlayMtu: 9000 })], 1280],
    ['IPv4 underlay', record(), [of('h1', {})], 1450],
    ['IPv6 underlay', record(), [of('h1', { vtep: '2001:db8::1' })], 1430],
    ['smallest host', record(), [of('h1', { underlayMtu: 9000 }), of('h2', {})], 1450],
    [
      'the largest overhead on the smallest link',
      record(),
      [of('h1', { vtep: '::1' }), of('h2', { underlayMtu: 1490 })],
      1420,
    ],
    ['nobody takes part', record(), [], 1450],
    ['a small underlay', record(), [of('h1', { underlayMtu: 1300 })], 1250],
    ['both ends of a narrow path', record(), [narrowToH3, of('h3', {})], 1250],
    ['one end of a narrow path', record(), [narrowToH3, of('h2', {})], 1450],
    ['encrypted', encrypted, [of('h1', { underlayMtu: 1450 })], 1340],
    [
      'encrypted, with room for the padding of a larger host',
      encrypted,
      [of('h1', { underlayMtu: 1450 }), of('h2', {})],
      1326,
    ],
    ['a small underlay, with IPv6', withIpv6, [of('h1', { underlayMtu: 1300 })], 1280],
  ];
  it.each(table)('%s', (_name, of, hosts, expected) => {
    expect(networkMtu(of, hosts)).toBe(expected);
  });

  it('changes for all hosts if one with a smaller underlay MTU joins', () => {
    const state = new CommittedState();
    const small = host('h2', { underlayMtu: 1400 });
    state.apply([network('web'), host('h1'), small, endpoint('a', 'web', 'h1')]);
    expect(state.shareOf('h1').networks[0]?.mtu).toBe(1450);
    const touched = state.apply([endpoint('b', 'web', 'h2')]);
    expect(state.deltaOf('h1', touched.get('h1')!).put.networks[0]?.mtu).toBe(1350);
  });
});

const names = fc.constantFrom('n1', 'n2', 'n3');
const hostNames = fc.constantFrom('h1', 'h2', 'h3', 'h4');
const endpointNames = fc.constantFrom('a', 'b', 'c', 'd', 'e', 'f');
const maybe = <Value>(...values: Value[]) =>
  fc.option(fc.constantFrom(...values), { nil: undefined });
const serviceNames = fc.constantFrom('web', 'db', 'a', 'alias-b');
const removal = (kind: StateChange['kind'], of: fc.Arbitrary<string>) =>
  of.map((id): StateChange => ({ kind, id, record: null }));
const serviceIds = fc.tuple(names, serviceNames).map((parts) => parts.join('/'));
const endpointFields = fc.record({
  service: maybe('web', 'db', 'a'),
  shared: maybe({ aliases: ['alias-b'] }, { name: 'a', aliases: ['web'] }),
  unready: maybe('starting' as const, 'stopped' as const),
  checks: maybe<EndpointFact['checks']>({ web: 'passing' }, { web: 'failing' }),
  defaultRoutes: maybe<EndpointFact['defaultRoutes']>(['ipv4']),
  labels: maybe({ 'skein.service.check': 'tcp:80' }),
});
const port = fc.record({
  protocol: fc.constant('tcp' as const),
  port: fc.constantFrom(80, 81),
  targetPort: fc.constant(80),
  hosts: maybe({ role: 'edge' }),
});
const rule = fc.record({
  name: fc.constantFrom('r1', 'r2', 'r3'),
  from: fc.constantFrom<Selector>({ outside: 'any' }, { any: true }, { service: 'web' }),
  to: fc.constantFrom<Selector>(
    { name: 'a' },
    { service: 'db' },
    { labels: { 'skein.service.check': '' } },
  ),
});
const changes: fc.Arbitrary<StateChange> = fc.oneof(
  names.map((id) => network(id)),
  fc
    .record({
      id: names,
      mtu: maybe(1300, 1400),
      services: maybe('vip' as const, 'auto' as const),
      policy: maybe('deny' as const),
      internal: fc.boolean(),
      egressRoutes: maybe<NetworkFact['egressRoutes']>(
        { '0.0.0.0/0': { hosts: ['h4', 'h1'] } },
        { '192.168.7.0/24': { hosts: ['h2'], from: ['service=web'] }, '::/0': { hosts: ['h4'] } },
      ),
    })
    .map(({ id, ...fields }) => network(id, fields)),
  removal('network', names),
  fc
    .record({
      id: hostNames,
      state: fc.constantFrom('up' as const, 'down' as const),
      underlayMtu: fc.constantFrom(1400, 1500),
      labels: maybe({ role: 'edge' }),
      features: fc.constantFrom(
        undefined,
        [],
        ['ports'],
        ['egress'],
        ['ports', 'policy', 'egress'],
      ),
    })
    .map(({ id, ...fields }) => host(id, fields)),
  removal('host', hostNames),
  {
    weight: 3,
    arbitrary: fc
      .tuple(endpointNames, names, hostNames, maybe('/run/netns/x'), endpointFields)
      .map(([id, net, at, netns, fields]) =>
        endpoint(id, net, at, netns, { ...fields, aliases: [`alias-${id}`] }),
      ),
  },
  removal('endpoint', endpointNames),
  fc.tuple(serviceIds, maybe(['10.1.0.9'])).map(([id, addresses]) => service(id, { addresses })),
  removal('service', serviceIds),
  fc.tuple(serviceIds, fc.array(port, { maxLength: 2 })).map(([id, all]) => ports(id, ...all)),
  removal('ports', serviceIds),
  fc
    .tuple(names, fc.uniqueArray(rule, { selector: ({ name }) => name }))
    .map(([id, rules]) => policy(id, ...rules)),
  removal('policy', names),
);

describe('random histories', () => {
  it('keep every share equal to a newly derived one, by delta and by digest', async () => {
    const all = ['h1', 'h2', 'h3', 'h4'];
    await fc.assert(
      fc.property(
        fc.array(fc.array(changes, { maxLength: 4 }), { maxLength: 40, size: 'max' }),
        (later) => {
          const first = [
            network('n1'),
            network('n2', { policy: 'deny' }),
            ports('n2/web', { protocol: 'tcp', port: 80, targetPort: 80 }),
            ...all.map((id) => host(id, { features: ['ports', 'policy', 'egress'] })),
          ];
          const steps = [first, ...later];
          const state = new CommittedState();
          const records = new Map<string, StateChange>();
          const held = new Map<string, Share>(all.map((id) => [id, emptyShare()]));
          for (const step of steps) {
            for (const change of step) records.set(`${change.kind}/${change.id}`, change);
            const touched = state.apply(step);
            const scratch = new CommittedState();
            scratch.load(records.values());
            for (const hostId of all) {
              const share = state.shareOf(hostId);
              const mine = touched.get(hostId);
              if (mine !== undefined) {
                held.set(hostId, applyDelta(held.get(hostId)!, state.deltaOf(hostId, mine)));
              }
              expect(sorted(share)).toBe(sorted(scratch.shareOf(hostId)));
              expect(sorted(held.get(hostId)!)).toBe(sorted(share));
              expect(state.digestOf(hostId)).toBe(digestOf(share));
              expect(scratch.digestOf(hostId)).toBe(digestOf(share));
            }
          }
        },
      ),
      { numRuns: 100 },
    );
  });

  it('affect only hosts whose share has changed, except for endpoints written without a change', () => {
    const state = new CommittedState();
    state.apply([network('n1'), host('h1'), host('h2'), endpoint('a', 'n1', 'h1')]);
    const touched = state.apply([endpoint('b', 'n1', 'h1')]);
    expect(touched.has('h2')).toBe(false);
    expect(state.deltaOf('h1', touched.get('h1')!)).not.toEqual(emptyDelta());
  });
});
