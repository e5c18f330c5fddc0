// Services and published ports in shares. committed-state.test.ts has them in its random histories.

import { describe, expect, it } from '@jest/globals';
import { endpoint, host, ids, network, ports, service } from '../../test/changes';
import { CommittedState, digestOf, type EndpointFact, type StateChange } from '../index';

const features = ['services', 'ports'];
const http = { protocol: 'tcp', port: 8080, targetPort: 80 } as const;
const backend = (id: string, at: string, fields: Partial<EndpointFact> = {}) =>
  endpoint(id, 'n', at, undefined, { service: 'web', ...fields });

function stateOf(...changes: StateChange[]): CommittedState {
  const state = new CommittedState();
  const hosts = ['h1', 'h2', 'h3'].map((id) => host(id, { features }));
  const edge = host('edge', { features, labels: { role: 'edge' } });
  state.apply([
    network('n', { services: 'vip', outbound: true, hostAccess: true }),
    ...hosts,
    edge,
    ...changes,
  ]);
  return state;
}

function backendsOf(state: CommittedState, hostId = 'h1'): string[] {
  const web = state.shareOf(hostId).services?.find(({ name }) => name === 'web');
  return web?.backends.map((each) => `${each.endpointId} ${each.state}`) ?? [];
}

describe('the backends of a service', () => {
  const checked = service('n/web', {
    addresses: ['10.1.0.9'],
    options: { check: { type: 'tcp', port: 80 } },
  });
  const [passing, failing] = [
    { checks: { web: 'passing' } },
    { checks: { web: 'failing' } },
  ] as const;
  const other = { service: undefined };
  const down = host('h2', { features, state: 'down' });
  it.each<[string, StateChange[], string[]]>([
    ['are sorted', [backend('b', 'h1'), backend('a', 'h2')], ['a serving', 'b serving']],
    ['drain while they stop', [backend('a', 'h1', { unready: 'stopping' })], ['a draining']],
    ['are gone once stopped', [backend('a', 'h1', { unready: 'stopped' })], ['a gone']],
    [
      'drain while their host is down',
      [backend('a', 'h1'), backend('b', 'h2'), down],
      ['a serving', 'b draining'],
    ],
    [
      'serve while their host is down, if no other can',
      [
        backend('a', 'h1', { unready: 'starting' }),
        backend('b', 'h2'),
        backend('c', 'h2', { unready: 'unhealthy' }),
        backend('d', 'h2', { unready: 'stopped' }),
        down,
      ],
      ['a serving', 'b serving', 'c draining', 'd gone'],
    ],
    [
      'serve before their first health check, if no other is healthy',
      [backend('a', 'h1', { unready: 'starting' }), backend('b', 'h2', { unready: 'unhealthy' })],
      ['a serving', 'b serving'],
    ],
    [
      'stop serving without their health check as soon as another is healthy',
      [backend('a', 'h1', { unready: 'starting' }), backend('b', 'h2')],
      ['a draining', 'b serving'],
    ],
    [
      'need their health check if the service has a check of its own',
      [checked, backend('a', 'h1', { ...passing, unready: 'starting' })],
      ['a draining'],
    ],
    [
      'include the only holder of an alias',
      [backend('a', 'h1', { ...other, aliases: ['web'] })],
      ['a serving'],
    ],
    ['include the only container of that name', [backend('web', 'h1', other)], ['web serving']],
    [
      'exclude a container that is only named like the service',
      [backend('web', 'h1', other), backend('a', 'h1')],
      ['a serving'],
    ],
    [
      'include the holder of a shared name',
      [
        backend('web', 'h1', other),
        backend('a', 'h1', { ...other, shared: { name: 'web', aliases: [] } }),
      ],
      ['a serving', 'web serving'],
    ],
    [
      'serve without a result while none passes',
      [checked, backend('a', 'h1'), backend('b', 'h1', failing)],
      ['a serving', 'b draining'],
    ],
    [
      'wait for a result while another passes',
      [checked, backend('a', 'h1'), backend('b', 'h1', passing)],
      ['a draining', 'b serving'],
    ],
    [
      'do not wait for one that passes but stops',
      [checked, backend('a', 'h1'), backend('b', 'h1', { ...passing, unready: 'stopping' })],
      ['a serving', 'b draining'],
    ],
    [
      'ignore the results of a check that was removed',
      [backend('a', 'h1', failing)],
      ['a serving'],
    ],
  ])('%s', (_name, changes, expected) => {
    expect(backendsOf(stateOf(service('n/web'), ...changes))).toEqual(expected);
  });

  it('give it the options of the newest labels, below those of its record', () => {
    const labeled = (id: string, at: number, check: string) =>
      backend(id, 'h1', {
        created: { at },
        labels: { 'skein.service.check': check, 'skein.service.prefer-local': 'true' },
      });
    const record = service('n/web', { addresses: ['10.1.0.9'], options: { prefersLocal: false } });
    const state = stateOf(record, labeled('a', 2, 'tcp:2'), labeled('b', 1, 'tcp:1'));
    expect(state.shareOf('h1').services?.[0]?.options).toEqual({
      check: { type: 'tcp', port: 2 },
      prefersLocal: false,
    });
  });
});

describe('a share', () => {
  it('has no service without addresses or ports', () => {
    expect(stateOf(service('n/web', {}), backend('a', 'h1')).shareOf('h1')).not.toHaveProperty(
      'services',
    );
  });

  it('has another digest with each later field', () => {
    const variants = [
      [],
      [network('n', { services: 'vip' })],
      [backend('a', 'h1', { defaultRoutes: ['ipv4'] })],
      [service('n/web')],
      [service('n/web'), ports('n/web', http)],
      [service('n/web'), ports('n/web', { ...http, port: 1 })],
    ];
    const digests = variants.map((more) => stateOf(backend('a', 'h1'), ...more).digestOf('h1'));
    expect(new Set(digests).size).toBe(variants.length);
  });
});

describe('a host that publishes a port without having endpoints', () => {
  const published = () =>
    stateOf(
      service('n/web'),
      service('n/db'),
      backend('a', 'h1'),
      backend('b', 'h2', { service: 'db' }),
      ports('n/web', { ...http, hosts: { role: 'edge' } }),
    );

  it('gets that service and the hosts of its backends, and no more (P5)', () => {
    const share = published().shareOf('edge');
    expect([ids(share.hosts), ids(share.services), share.endpoints]).toEqual([
      ['edge', 'h1'],
      ['n/web'],
      [],
    ]);
    expect(share.services?.[0]?.ports).toEqual([http]);
    expect(share.networks[0]).toMatchObject({ id: 'n', entryHosts: ['edge'] });
    expect(share.networks[0]).not.toHaveProperty('outbound');
    expect(share.networks[0]).not.toHaveProperty('hostAccess');
  });

  it('is known to the hosts of the network, which do not get its ports', () => {
    const share = published().shareOf('h2');
    expect([ids(share.hosts), share.networks[0]?.entryHosts]).toEqual([
      ['edge', 'h1', 'h2'],
      ['edge'],
    ]);
    expect(share.services?.map((each) => each.ports)).toEqual([undefined, undefined]);
  });

  it('is told nothing about other services', () => {
    expect(
      published()
        .apply([backend('c', 'h3', { service: 'db' })])
        .has('edge'),
    ).toBe(false);
  });

  it.each([
    ['loses its label', host('edge', { features })],
    ['loses the feature', host('edge', { features: [], labels: { role: 'edge' } })],
    ['is in an internal network', network('n', { internal: true })],
  ])('gets nothing if it %s', (_name, change) => {
    const state = published();
    state.apply([change]);
    expect(state.shareOf('edge').networks).toEqual([]);
  });

  it('sends nothing to a backend whose agent would drop it', () => {
    const state = stateOf(host('h2'), backend('a', 'h1'), backend('b', 'h2'), ports('n/web', http));
    expect(backendsOf(state, 'edge')).toEqual(['a serving']);
  });
});

describe('among 10,000 services, one of them with 1,000 backends', () => {
  const many = Array.from({ length: 10_000 }, (_, at) => [
    service(`n/s${at}`),
    backend(`e${at}`, at < 5 ? 'h3' : 'h1', { service: `s${at}` }),
  ]);
  const large = Array.from({ length: 1_000 }, (_, at) => backend(`w${at}`, 'h2'));
  const state = stateOf(service('n/web'), ...many.flat(), ...large);
  const sentFor = (change: StateChange) =>
    state.deltaOf('h1', state.apply([change]).get('h1')!).put;

  it('a changed backend sends only its service', () => {
    expect(
      ids(sentFor(backend('e7', 'h1', { service: 's7', unready: 'stopping' })).services),
    ).toEqual(['n/s7']);
    expect(sentFor(backend('new', 'h2')).services?.map(({ backends }) => backends.length)).toEqual([
      1_001,
    ]);
  });

  it('a host that goes down sends only the services of its backends', () => {
    // The others keep their last backend.
    state.apply([0, 1, 2].map((at) => backend(`second${at}`, 'h1', { service: `s${at}` })));
    const { services } = sentFor(host('h3', { features, state: 'down' }));
    expect(ids(services)).toEqual(['n/s0', 'n/s1', 'n/s2']);
    expect(state.digestOf('h1')).toBe(digestOf(state.shareOf('h1')));
  });
});
