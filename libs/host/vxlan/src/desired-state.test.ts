// Applies several shares to one DesiredState, as an agent does, and compares the result with deriving each share
// alone.

import { expect, it } from '@jest/globals';
import { desiredOf, DesiredState, type OverlayEndpoint, type OverlayShare } from './desired';

const settings = {
  ...{ vtep: '192.0.2.1', vxlanPort: 4_789, netnsPrefix: 'sk-' },
  ...{ hasProbes: true, filtersSources: true, anycast: ['169.254.83.107/32'] },
};
const hosts = [
  { id: 'h1', vtep: '192.0.2.1' },
  { id: 'h2', vtep: '192.0.2.2' },
];
const networks = Array.from({ length: 500 }, (_, at) => ({
  ...{ id: `n${at}`, vni: at + 1, mtu: 1_450 },
  subnets: [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1' }],
}));
const endpoint = (at: number, host: string): OverlayEndpoint => ({
  ...{ id: `${host}-${at}`, networkId: `n${at}`, host, mac: '02:00:00:00:00:0a' },
  addresses: ['10.1.0.2/24'],
});
const endpoints = networks.map((_, at) => endpoint(at, 'h2'));
const share: OverlayShare = { hosts, networks, endpoints };

/** The networks that were derived again. */
function derivedAnew(next: OverlayShare): string[] {
  const state = new DesiredState('h1', settings);
  const before = state.of(share);
  const after = state.of(next);
  expect(after).toEqual(desiredOf(next, 'h1', settings));
  const anew = [...after.networks].filter(([netns, each]) => before.networks.get(netns) !== each);
  return anew.map(([netns]) => netns);
}

const [first, ...others] = endpoints;
const moved = { ...first, host: 'h1', engine: 'docker' } as OverlayEndpoint;
const more = { ...networks[0], id: 'more', vni: 900 } as OverlayShare['networks'][number];

it.each<[string, Partial<OverlayShare>, string[]]>([
  ['nothing', {}, []],
  ['a new network', { networks: [...networks, more] }, ['sk-900']],
  ['a deleted network', { networks: networks.slice(1), endpoints: others }, []],
  ['a new endpoint', { endpoints: [...endpoints, endpoint(7, 'h1')] }, ['sk-8']],
  ['a deleted endpoint', { endpoints: others }, ['sk-1']],
  ['a changed endpoint', { endpoints: [moved, ...others] }, ['sk-1']],
])('derives only the changed ones of 500 networks: %s', (_, change, expected) => {
  expect(derivedAnew({ ...share, ...change })).toEqual(expected);
});

it("derives all networks again if a host's VTEP changes", () => {
  const [self = { id: 'h1', vtep: '192.0.2.1' }] = hosts;
  const next = { ...share, hosts: [self, { id: 'h2', vtep: '192.0.2.9' }] };
  expect(derivedAnew(next)).toHaveLength(500);
});
