import { expect, it } from '@jest/globals';
import type { ShareEndpoint, ShareNetwork } from '@skein/contracts';
import { confinementOf } from './confinement';

interface Joined {
  readonly priority?: number;
  readonly objectName?: string;
  readonly hasIpv6?: true;
}

/** The last byte of the container's address, by the name of the network. */
const ownNumbers: Readonly<Record<string, number>> = { a: 2, b: 3 };

/** Returns the network of the first exit. */
function firstOf(joined: Readonly<Record<string, Joined>>): string | undefined {
  const subnets = [
    { cidr: '10.1.0.0/24', gateway: '10.1.0.1' },
    { cidr: 'fd00::/64', gateway: 'fd00::1' },
  ];
  const endpoints = Object.entries(joined).map(([id, { priority, objectName = id }]) => ({
    id,
    engineId: id,
    networkId: id,
    gatewayRank: priority === undefined ? undefined : { priority, network: objectName },
  }));
  const { exits } = confinementOf(
    { key: 'sandbox', endpoints },
    {
      network: (name) => ({ name, confined: true, outbound: true, subnets }) as ShareNetwork,
      endpoint: (id) =>
        ({
          addresses: [
            `10.1.0.${ownNumbers[id]}/24`,
            ...(joined[id]?.hasIpv6 ? ['fd00::2/64'] : []),
          ],
        }) as ShareEndpoint,
    },
  );
  return Object.keys(ownNumbers).find((id) => exits[0]?.address === `10.1.0.${ownNumbers[id]}`);
}

it.each<[string, Record<string, Joined>, string]>([
  ['the first name', { b: {}, a: {} }, 'a'],
  ["Docker's name", { a: { priority: 0, objectName: 'z' }, b: { priority: 0 } }, 'b'],
  ['both families', { a: { priority: 0 }, b: { priority: 0, hasIpv6: true } }, 'b'],
  ['the higher priority', { a: { priority: 0, hasIpv6: true }, b: { priority: 1 } }, 'b'],
  ['a known rank', { a: {}, b: { priority: -1 } }, 'b'],
])('the default route takes the network with %s', (_title, joined, first) => {
  expect(firstOf(joined)).toBe(first);
});
