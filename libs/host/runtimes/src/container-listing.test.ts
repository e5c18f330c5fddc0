import { expect, it } from '@jest/globals';
import type { ShareEndpoint, ShareNetwork } from '@skein/contracts';
import { listingsField, type Inspected } from './container-listing';

const network = { discovery: true, discoveryEnv: 'VIRTUAL_HOST' } as ShareNetwork;

function container(config: Partial<Inspected['Config']>): Inspected {
  const Config = { Image: 'app', Labels: {}, ...config };
  return { Id: 'c'.repeat(64), Name: '/app', Created: '2026-01-01T00:00:00Z', State: {}, Config };
}

it('has long labels, each exposed port, and only the variables that the network names', () => {
  const labels = { ['k'.repeat(200)]: 'v'.repeat(5_000) };
  const inspected = container({
    Labels: labels,
    Env: ['VIRTUAL_HOST=a.test', 'PASSWORD=secret'],
    ExposedPorts: { 80: {}, '53/UDP': {}, '8000-8001/tcp': {} },
  });
  const ports = ['80/tcp', '53/udp', '8000/tcp', '8001/tcp'];
  expect(listingsField(network, undefined, [inspected])).toMatchObject({
    listings: [{ name: 'app', labels, ports, env: ['VIRTUAL_HOST=a.test'] }],
  });
});

it('has no part of labels that are too large', () => {
  const inspected = container({ Labels: { route: 'a', users: 'x'.repeat(70_000) } });
  expect(listingsField(network, undefined, [inspected])).toEqual({ listings: 'too-large' });
});

it('is not sent for a network without the option, and is removed when that is turned off', () => {
  const off = {} as ShareNetwork;
  const committed = { listings: 'too-large' } as ShareEndpoint;
  expect(listingsField(off, undefined, [container({})])).toEqual({});
  expect(listingsField(off, committed, [container({})])).toEqual({ listings: null });
});
