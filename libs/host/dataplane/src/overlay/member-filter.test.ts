import { expect, it } from '@jest/globals';
import { sampleSettings } from '../sample-host';
import { memberFilter } from './member-filter';

// test/kernel/nftables/nftables-releases.trial.test.ts shows the lost packets, but only if two
// processors are free at the same moment.
it('leads each network to its chain also without the map, which is empty while the chain is written again', () => {
  const chain = memberFilter({ type: 'host', vnis: [7, 8] }, sampleSettings).find(
    (object) => object.kind === 'chain' && object.name === 'sk-vxlan',
  );
  expect(chain).toHaveProperty('rules', [
    expect.stringContaining('vmap'),
    '@th,96,24 7 goto sk-vni7',
    '@th,96,24 8 goto sk-vni8',
  ]);
});
