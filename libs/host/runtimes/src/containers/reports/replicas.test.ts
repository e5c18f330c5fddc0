import { expect, it } from '@jest/globals';
import type { Share } from '@skein/contracts';
import { replicaIds } from './replicas';

const endpoint = (id: string, more: object = {}): object => ({
  id,
  name: id,
  networkId: 'n1',
  aliases: [],
  ...more,
});
const pair = (first: object, second: object = first): object[] => [
  endpoint('a', first),
  endpoint('b', second),
];
const backends = (...ids: string[]): object[] => [
  { backends: ids.map((endpointId) => ({ endpointId })) },
];
const web = { aliases: ['web'] };

it.each([
  ['with names of their own', { endpoints: pair({}) }, ''],
  ['with one alias', { endpoints: pair(web) }, 'ab'],
  ['of one service', { endpoints: pair({ service: 'web' }) }, 'ab'],
  ['of which one has the name of the other', { endpoints: pair({}, { aliases: ['a'] }) }, 'ab'],
  ['with one alias in two networks', { endpoints: pair(web, { ...web, networkId: 'n2' }) }, ''],
  ['whose alias is their own service', { endpoints: pair({ ...web, service: 'web' }, {}) }, ''],
  ['behind one service address', { services: backends('a', 'b') }, 'ab'],
  ['alone behind a service address', { services: backends('a') }, ''],
  ['that a proxy can list', { networks: [{ id: 'n1', discovery: true }] }, 'ab'],
])('endpoints %s', (_, fields, ids) => {
  const share = { networks: [], endpoints: pair({}), ...fields } as unknown as Share;
  expect([...replicaIds(share)].sort().join('')).toBe(ids);
});
