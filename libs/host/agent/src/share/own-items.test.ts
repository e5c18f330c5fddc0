// What a container gets when it starts again without a manager.

import { expect, it } from '@jest/globals';
import type { Share, ShareEndpoint, ShareService } from '@skein/contracts';
import type { ShareIntake } from './share-intake';
import { newerUseOf } from './own-items';

const stored: ShareEndpoint = {
  id: 'old',
  networkId: 'n1',
  host: 'h1',
  name: 'app-1',
  aliases: [],
  addresses: ['10.1.0.2/24'],
  mac: '02:00:00:00:00:01',
  selectors: ['label:tier=front'],
  allowedAddresses: ['10.1.0.100/32'],
};
const service = (name: string, more: object = {}): ShareService => ({
  id: `n1/${name}`,
  networkId: 'n1',
  name,
  addresses: [],
  backends: [],
  ...more,
});
const ofShop = service('app.shop', {
  backendHosts: ['h1'],
  onlyOf: { project: 'shop', service: 'app' },
});
const shareWith = (...services: ShareService[]): Share => ({
  hosts: [],
  networks: [],
  endpoints: [],
  services,
});

function started(name: string, labels?: Record<string, string>) {
  const committed = { share: shareWith(service('app'), ofShop), endpoint: () => undefined };
  const description = { name, service: 'app', labels };
  const stamp = { grant: 'old', version: 1, writer: 'a' };
  const own = { ...stored, id: 'new', state: 'running' as const, stamp, description };
  return newerUseOf(own, stored, committed as unknown as ShareIntake);
}

it('inherits no rights from the container that had its addresses (P10)', () => {
  const { selectors, allowedAddresses } = started('other', { tier: 'back' }).endpoint ?? {};
  expect({ selectors, allowedAddresses }).toEqual({});
});

it.each([
  ['its project', { 'com.docker.compose.project': 'shop' }, ['app', 'app.shop']],
  ['no other project', { 'com.docker.compose.project': 'blog' }, ['app']],
  ['no project while its labels are unknown', undefined, ['app']],
])('gets the published ports of %s (P13)', (_, labels, services) => {
  expect(started('app-1', labels).services).toEqual(services);
});
