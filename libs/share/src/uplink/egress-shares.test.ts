// What egress hosts learn of a network, and what its other hosts learn of them.

import { expect, it } from '@jest/globals';
import { endpoint, host, ids, network, policy } from '../../test/changes';
import { CommittedState, type NetworkFact } from '../index';

const features = ['egress', 'encryption', 'policy'];
const egressRoutes = {
  '0.0.0.0/0': { hosts: ['gate', 'old', 'gone'], from: ['name=a'], source: '203.0.113.10' },
  '192.168.7.0/24': { hosts: ['h1'] },
};

function stateWith(fields: Partial<NetworkFact> = {}): CommittedState {
  const state = new CommittedState();
  const tunnel = { port: 51_830, keys: [] };
  state.apply([
    network('shop', { outbound: true, policy: 'deny', egressRoutes, ...fields }),
    ...['h1', 'gate', 'other'].map((id) => host(id, { features, tunnel })),
    host('old', { features: ['policy'] }),
    endpoint('a', 'shop', 'h1'),
    policy('shop', { name: 'out', from: { any: true }, to: { outside: 'any' } }),
  ]);
  return state;
}

it('an egress host without endpoints gets its own routes and the hosts, and nothing else (P5)', () => {
  const { hosts, networks, endpoints, rules, services } = stateWith().shareOf('gate');
  expect([ids(hosts), endpoints, rules, services]).toEqual([
    ['gate', 'h1'],
    [],
    undefined,
    undefined,
  ]);
  expect(networks[0]?.egressClients).toEqual(['h1']);
  expect(networks[0]?.egressRoutes).toEqual({
    '0.0.0.0/0': { hosts: ['gate'], source: '203.0.113.10' },
  });
  expect(stateWith().shareOf('other').networks).toEqual([]);
});

it('a route keeps only the hosts that can serve, and selects its containers', () => {
  const { networks, endpoints } = stateWith().shareOf('h1');
  expect(networks[0]?.egressRoutes?.['0.0.0.0/0']?.hosts).toEqual(['gate']);
  expect(endpoints[0]?.selectors).toEqual(['name=a']);
});

it('a route outlasts the removal of its last host (P13)', () => {
  const state = stateWith();
  state.apply([{ kind: 'host', id: 'gate', record: null }]);
  expect(state.shareOf('h1').networks[0]?.egressRoutes?.['0.0.0.0/0']?.hosts).toEqual([]);
});

it('in an encrypted network, egress hosts and the hosts with endpoints are peers (P9)', () => {
  const state = stateWith({ encrypted: true });
  expect(['h1', 'gate'].map((id) => ids(state.shareOf(id).peers))).toEqual([
    ['gate', 'h1'],
    ['gate', 'h1'],
  ]);
});
