import { expect, it } from '@jest/globals';
import { bridgeName, mappedPortsLink } from '@skein/dataplane';
import { statusRows } from './status-rows';

it("leaves out the neighbor on Docker's bridge, which an audit would take for a leftover", () => {
  const neighbor = { kind: 'neighbor', netns: 'skein-1', mac: '02:42:00:00:00:01' } as const;
  const rows = statusRows('n1', [
    { ...neighbor, device: bridgeName, address: '10.1.0.2' },
    { ...neighbor, device: mappedPortsLink, address: '172.18.0.1' },
  ]);
  expect(rows.map(({ key }) => key)).toEqual(['10.1.0.2']);
});
