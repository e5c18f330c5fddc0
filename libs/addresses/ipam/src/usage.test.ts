import { expect, it } from '@jest/globals';
import type { AddressRecord } from '@skein/contracts';
import type { NetworkRecord } from './records';
import { countUsage } from './usage';

it('counts idle addresses by their kind, and only spares of live hosts as available', () => {
  const subnet = { cidr: '10.1.0.0/24', range: '10.1.0.16/28', gateway: '10.1.0.1', reserved: {} };
  const network = { subnets: [subnet] } as Partial<NetworkRecord> as NetworkRecord;
  const records = [
    {},
    { address: '10.1.0.200' },
    { kind: 'reserved', service: 'api' },
    { state: 'resting', until: 1 },
    { isKept: true },
    { isKept: true, keptAs: 'job' },
    { isKept: true, keptAs: 'spare' },
    { isKept: true, keptAs: 'spare', host: 'h2' },
  ].map(
    (fields, at) =>
      ({
        address: `10.1.0.${16 + at}`,
        state: 'held',
        kind: 'endpoint',
        host: 'h1',
        ...fields,
      }) as AddressRecord,
  );
  const held = { containers: 2, services: 1, spares: 2, jobs: 1, stopped: 1, onDownHosts: 1 };
  expect(countUsage(network, records, 0, new Set(['h2']))).toMatchObject([
    { total: 254, used: 3, resting: 1, reserved: 0, pool: { size: 16, available: 11, held } },
  ]);
});
