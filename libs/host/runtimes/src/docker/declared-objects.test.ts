// Which networks of Compose an agent reports as used.

import { expect, it } from '@jest/globals';
import { Mutex } from '@skein/basics';
import { DeclaredObjects } from './declared-objects';
import type { EngineNetwork } from './plugin-core';

const network = { id: 'n1', engineName: 'shop_default' };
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
  const reports: boolean[] = [];
  const declared = new DeclaredObjects({
    usedNetworks: {
      mutex: new Mutex(),
      report: (isUsed: (asked: object) => boolean) => reports.push(isUsed(network)),
    },
    pluginState: { bindings: new Map(), replacements: new Map(), placeholders: new Map() },
  } as never);
  await declared.report([objectOf('found')]);
  // After `down` and `up`, the new object may declare the network otherwise.
  await declared.report([objectOf('new')]);
  expect(reports).toEqual([true, false]);
});
