import { expect, it } from '@jest/globals';
import { keys, type KeyValue } from '@skein/contracts';
import { factsOf } from './facts';

const endpoint = {
  id: 'e1',
  networkId: 'n1',
  host: 'h1',
  name: 'a',
  aliases: [],
  labels: {},
  addresses: ['10.1.0.2/24'],
  mac: '02:42:0a:01:00:02',
  created: { request: 'r', at: 1 },
};

function factsOfChange(before: object, after: object) {
  const kvOf = (fields: object, modRevision: number): KeyValue => ({
    key: keys.endpoint('n1', 'e1'),
    value: JSON.stringify({ ...endpoint, ...fields }),
    createRevision: 1,
    modRevision,
    version: modRevision,
  });
  const events = [{ type: 'put' as const, kv: kvOf(after, 2), previous: kvOf(before, 1) }];
  return factsOf({ revision: 2, at: 5, events }).map(({ event, body }) => ({
    verb: event.verb,
    body,
  }));
}

it('reports an update of an endpoint only if its allowed addresses change', () => {
  const allowed = { allowedAddresses: ['10.1.0.100'] };
  expect(factsOfChange({}, allowed)).toMatchObject([{ verb: 'updated', body: allowed }]);
  expect(factsOfChange(allowed, {})).toMatchObject([{ verb: 'updated' }]);
  expect(factsOfChange(allowed, { ...allowed, checks: { web: 'failing' } })).toEqual([]);
});
