// Which networks of Compose an agent reports as used.

import { expect, it } from '@jest/globals';
import { DeclaredObjects } from './declared-objects';
import type { EngineNetwork } from './plugin-core';

const network = {
  id: 'n1',
  name: 'shop-default',
  labels: { 'skein.docker-network': 'shop_default' },
};
const objectOf = (id: string): EngineNetwork => ({
  id,
  name: 'shop_default',
  driver: 'skein',
  addressDriver: 'skein',
  internal: false,
  subnets: [],
  options: {},
  labels: {},
});

it('keeps a network whose object it has found without saved state, until that object is gone', async () => {
  const reports: string[][] = [];
  const messenger = {
    request: async (_: unknown, body: { networks: string[] }) => reports.push(body.networks),
  };
  const declared = new DeclaredObjects({
    hostId: 'h1',
    enrolment: { networks: [network] },
    ask: (work: (link: object) => unknown) => work({ messenger }),
    pluginState: { bindings: new Map(), replacements: new Map(), placeholders: new Map() },
  } as never);
  await declared.report([objectOf('found')]);
  // After `down` and `up`, the new object may declare the network otherwise.
  await declared.report([objectOf('new')]);
  expect(reports).toEqual([['n1'], []]);
});
