import { expect, it } from '@jest/globals';
import type { ShareEndpoint, ShareNetwork } from '@skein/contracts';
import { givenContainer as container } from '../../../test/given-container';
import { listingsField } from './listings';

const network = { discovery: true, discoveryEnv: 'VIRTUAL_HOST' } as ShareNetwork;

it('has long labels, each exposed port, and only the variables that the network names', () => {
  const labels = { ['k'.repeat(200)]: 'v'.repeat(5_000) };
  const inspected = container({
    name: 'app',
    labels,
    env: ['VIRTUAL_HOST=a.test', 'PASSWORD=secret'],
    exposedPorts: ['80', '53/UDP', '8000-8001/tcp'],
  });
  const ports = ['80/tcp', '53/udp', '8000/tcp', '8001/tcp'];
  expect(listingsField(network, undefined, [inspected])).toMatchObject({
    listings: [{ name: 'app', labels, ports, env: ['VIRTUAL_HOST=a.test'] }],
  });
});

it('has no part of labels that are too large', () => {
  const inspected = container({ labels: { route: 'a', users: 'x'.repeat(70_000) } });
  expect(listingsField(network, undefined, [inspected])).toEqual({ listings: 'too-large' });
});

it('is not sent for a network without the option, and is removed when that is turned off', () => {
  const off = {} as ShareNetwork;
  const committed = { listings: 'too-large' } as ShareEndpoint;
  expect(listingsField(off, undefined, [container({})])).toEqual({});
  expect(listingsField(off, committed, [container({})])).toEqual({ listings: null });
});
