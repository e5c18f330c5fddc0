import { expect, it } from '@jest/globals';
import { web } from '../../test';
import { zoneOf } from './entry-zones';

const hosts = Array.from({ length: 10_000 }, (_, at) => `host-${at}`);

function zonesAmong(entryHosts: string[], asked = entryHosts): number[] {
  const network = { ...web, entryHosts };
  return asked.map((host) => zoneOf(network, host));
}

it('each of 10,000 entry hosts has a zone of its own', () => {
  const zones = zonesAmong(hosts).filter((zone) => zone >= 1 && zone <= 0xffff);
  expect(new Set(zones).size).toBe(hosts.length);
});

it('hosts keep their zones when others leave, and when they publish no more', () => {
  const some = hosts.slice(0, 20);
  expect(zonesAmong(some.slice(10), some)).toEqual(zonesAmong(some));
});
