// Addresses are held for one boot of a host. If the next boot repeats the request, it takes them over.

import { beforeEach, describe, expect, it } from '@jest/globals';
import { keys, type AddressRecord } from '@skein/contracts';
import {
  addressesOf,
  allocate,
  create,
  reset,
  run,
  store,
  batchOn,
  view,
} from '../test/batch-fixture';

const of = (bootId: string) => allocate(['a', { bootId }], ['b', { bootId }]);
const held = (): AddressRecord[] =>
  store.addresses('web').filter(({ kind }) => kind === 'endpoint');

beforeEach(() => {
  reset();
  create({ cidr: '10.0.0.0/24' }, { cidr: 'fd00::/64' });
});

describe('an allocation that is repeated by another boot of the host', () => {
  it('returns the same addresses and holds them for the new boot', () => {
    const first = addressesOf(run(of('first')));
    expect(addressesOf(run(of('second')))).toEqual(first);
    expect(held().map(({ bootId }) => bootId)).toEqual(Array(4).fill('second'));
    const { revision } = store;
    expect(addressesOf(run(of('second')))).toEqual(first);
    expect(store.revision).toBe(revision);
  });

  it('holds them for the new host', () => {
    run(of('first'));
    run(allocate(['a', { host: 'h2', bootId: 'other' }]));
    const others = held().filter(({ host }) => host === 'h2');
    expect(others.map(({ endpointId, bootId }) => `${endpointId} ${bootId}`)).toEqual(
      Array(2).fill('a other'),
    );
  });

  it('does not take them from the boot that has attached the endpoint', () => {
    run(of('second'));
    const unaware = batchOn(view());
    store.put(keys.endpoint('web', 'a'), { id: 'a', host: 'h1', name: 'a', aliases: [] });
    const { revision } = store;
    unaware.run(of('first'));
    expect(store.commit(unaware.transaction()).succeeded).toBe(false);
    const batch = batchOn(view());
    expect(addressesOf(batch.run(allocate(['a', { bootId: 'first' }])))).toHaveLength(2);
    expect(batch.transaction().success).toEqual([]);
    expect(store.commit(batch.transaction()).succeeded).toBe(true);
    expect(held().map(({ bootId }) => bootId)).toEqual(Array(4).fill('second'));
    expect(store.revision).toBe(revision);
  });
});
