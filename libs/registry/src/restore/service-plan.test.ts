import { expect, it } from '@jest/globals';
import type { ShareEndpoint } from '@skein/contracts';
import { planServices } from './service-plan';

const service = (name: string, address: string) => ({
  networkId: 'n1',
  name,
  addresses: [address],
});
const reports = (...hosts: [services: ReturnType<typeof service>[], container?: string][]) =>
  new Map(
    hosts.map(([services, container], at) => {
      const endpoint = { networkId: 'n1', addresses: [`${container}/24`] } as ShareEndpoint;
      const reported = services.map((each) => ({ ...each, id: `n1/${each.name}` }));
      return [
        `h${at}`,
        { bootId: 'b', endpoints: container ? [endpoint] : [], services: reported },
      ];
    }),
  );

it('follows the most hosts if one that was cut off reports outdated services', () => {
  const current = [service('api', '10.0.0.8')];
  const outdated = [service('old', '10.0.0.8'), service('api', '10.0.0.9')];
  expect(planServices([], reports([outdated], [current], [current])).moved).toEqual(current);
});

it('leaves a running container its address', () => {
  const outdated = [service('old', '10.0.0.8')];
  expect(planServices([], reports([outdated], [outdated], [[], '10.0.0.8'])).moved).toEqual([]);
});
