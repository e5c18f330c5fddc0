import { describe, expect, it } from '@jest/globals';
import { ownLeases, stateRoot } from '@skein/contracts';
import { createStore, ownRoot, type Store, type StoreRequest } from '@skein/store';
import { isOwnLease } from './own-leases';

function storeAfter(...requests: StoreRequest[]): Store {
  const store = createStore({ protocolVersion: 2 });
  store.apply(1, { at: 0, requests });
  return store;
}
const grant = (lease?: string): StoreRequest => ({
  type: 'grantLease',
  ttlMs: 1_000,
  ...(lease === undefined ? {} : { lease }),
});
const put = (key: string, lease?: string): StoreRequest => ({
  type: 'put',
  key,
  value: '',
  ...(lease === undefined ? {} : { lease }),
});

it('uses the same key prefix as the contracts', () => {
  expect(ownRoot).toBe(stateRoot);
});

describe("a lease is Skein's own", () => {
  const replicaKey = '/skein/actor/registry/registry';
  it.each([
    [
      'with a key of the state, as the last release granted it',
      [grant(), put(replicaKey, 'lease-1')],
      true,
    ],
    [
      'with a key of the state among others',
      [grant(), put('mine', 'lease-1'), put(replicaKey, 'lease-1')],
      true,
    ],
    [
      'with a key of the state that was written twice',
      [grant(), put(replicaKey, 'lease-1'), put(replicaKey, 'lease-1')],
      true,
    ],
    ['without keys', [grant()], false],
    ['with keys of others', [grant(), put('mine', 'lease-1'), put('more', 'lease-1')], false],
    [
      'whose only state key no longer uses it',
      [grant(), put(replicaKey, 'lease-1'), put(replicaKey)],
      false,
    ],
  ])('%s: %s', (_what, requests, isOwn) => {
    expect(isOwnLease(storeAfter(...requests), 'lease-1')).toBe(isOwn);
  });

  it.each([
    [ownLeases.client('0b0e7e0c-6c1f-4f0e-9d53-1f2f6a3f7f11', 7), true],
    [ownLeases.joinToken('4kz0w1qd'), true],
    [ownLeases.idempotency(497_000), true],
    ['lease-1', false],
    ['skein-backup', false],
    ['idempotency-of-mine', false],
  ])('by its name if it has no keys: %s: %s', (lease, isOwn) => {
    expect(isOwnLease(storeAfter(), lease)).toBe(isOwn);
    expect(isOwnLease(storeAfter(grant(lease)), lease)).toBe(isOwn);
    expect(isOwnLease(storeAfter(grant(lease), put('mine', lease)), lease)).toBe(false);
  });
});
