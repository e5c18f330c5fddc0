import { beforeEach, describe, expect, it } from '@jest/globals';
import { keys, type NetworkCommand } from '@skein/contracts';
import { address, sortableAddress } from '@skein/ip';
import * as fc from 'fast-check';
import { type Transaction } from './records';
import { countUsage } from './usage';
import {
  addressesOf,
  allocate,
  create,
  refusalOf,
  release,
  reset,
  restMs,
  run,
  store,
  batchOn,
  view,
} from '../test/batch-fixture';

fc.configureGlobal({ seed: 1 });

beforeEach(reset);

describe('a dynamic address', () => {
  it('is the next one in the range, then in the next subnet', () => {
    create(
      { cidr: '10.0.0.0/24', range: '10.0.0.8/30' },
      { cidr: '10.0.1.0/29', range: '10.0.1.2/32' },
    );
    expect(addressesOf(run(allocate('a', 'b')))).toEqual(['10.0.0.8/24', '10.0.0.9/24']);
    expect(addressesOf(run(allocate('c', 'd', 'e')))).toEqual([
      '10.0.0.10/24',
      '10.0.0.11/24',
      '10.0.1.2/29',
    ]);
    expect(refusalOf(run(allocate('f')))).toMatchObject({
      code: 'pool_exhausted',
      facts: {
        total: 260,
        used: 5,
        resting: 0,
        reserved: 2,
        subnets: [
          { cidr: '10.0.0.0/24', total: 254, used: 4 },
          { cidr: '10.0.1.0/29', total: 6, used: 1 },
        ],
        holders: [{ address: '10.0.0.8', endpointId: 'a', host: 'h1' }, {}, {}, {}, {}],
        hosts: [{ host: 'h1', addresses: 5 }],
      },
    });
  });

  it('is in the requested range, in any subnet, until the range is full', () => {
    create({ cidr: '10.1.0.0/24', range: '10.1.0.128/25' }, { cidr: '10.2.0.0/24' });
    const inside = (id: string, range: string) => run(allocate([id, { ranges: [range] }]));
    expect(addressesOf(inside('a', '10.1.0.4/31'))).toEqual(['10.1.0.4/24']);
    expect(addressesOf(inside('b', '10.2.0.8/31'))).toEqual(['10.2.0.8/24']);
    expect(addressesOf(inside('c', '10.1.0.4/31'))).toEqual(['10.1.0.5/24']);
    expect(refusalOf(inside('d', '10.1.0.4/31'))).toMatchObject({
      code: 'pool_exhausted',
      message: 'web has no free ipv4 address in 10.1.0.4/31 (the network has 3 containers)',
    });
    run(release('a'));
    expect(addressesOf(inside('d', '10.1.0.4/31'))).toEqual(['10.1.0.4/24']);
    expect(addressesOf(run(allocate('e')))).toEqual(['10.1.0.128/24']);
    const named = { ranges: ['10.1.0.4/31'], addresses: ['10.1.0.77'] };
    expect(addressesOf(run(allocate(['f', named])))).toEqual(['10.1.0.77/24']);
  });

  it('is never a reserved address, the gateway, or the network or broadcast address', () => {
    create({ cidr: '10.0.0.0/29', gateway: '10.0.0.3', reserved: { x: '10.0.0.5' } });
    expect(addressesOf(run(allocate('a', 'b', 'c', 'd')))).toEqual([
      '10.0.0.1/29',
      '10.0.0.2/29',
      '10.0.0.4/29',
      '10.0.0.6/29',
    ]);
    expect(addressesOf(run(allocate('e')))).toEqual(['pool_exhausted']);
  });

  it('is not reused directly after its release while another one is free', () => {
    create({ cidr: '10.0.0.0/29' });
    expect(addressesOf(run(allocate('a', 'b', 'c')))).toHaveLength(3);
    run(release('a'), 10_000);
    expect(addressesOf(run(allocate('d', 'e'), 10_500))).toEqual(['10.0.0.5/29', '10.0.0.6/29']);
    // No other address is free, so a resting one is used.
    expect(addressesOf(run(allocate('f'), 10_600))).toEqual(['10.0.0.2/29']);
  });

  it('that has rested longest is used first when all others are held', () => {
    create({ cidr: '10.0.0.0/29' });
    run(allocate('a', 'b', 'c', 'd', 'e'));
    run(release('c'), 10_000);
    run(release('a'), 10_001);
    expect(addressesOf(run(allocate('f'), 10_002))).toEqual(['10.0.0.4/29']);
  });

  it('is found immediately in a subnet with 2^64 addresses', () => {
    create({ cidr: 'fd00::/64' });
    expect(addressesOf(run(allocate('a', 'b')))).toEqual(['fd00::2/64', 'fd00::3/64']);
    expect(addressesOf(run(release('a')))).toEqual(['nothing']);
    expect(addressesOf(run(allocate('c')))).toEqual(['fd00::4/64']);
  });

  it('follows the last one when another replica takes over', () => {
    create({ cidr: '10.0.0.0/24' });
    run(allocate('a', 'b', 'c'));
    run(release('c'));
    const batch = batchOn(view());
    batch.run(allocate('d'));
    expect(batch.transaction().success[0]).toMatchObject({ key: '/skein/address/web/4-0a000005' });
  });
});

describe('a static address', () => {
  beforeEach(() => {
    create({ cidr: '10.0.0.0/24', reserved: { printer: '10.0.0.9' } }, { cidr: '10.0.1.0/24' });
    run(allocate(['holder', { addresses: ['10.0.0.7'] }]));
  });

  it.each([
    ['10.0.0.7', { code: 'address_taken', facts: { holder: 'holder', host: 'h1', since: 1_000 } }],
    ['10.0.0.9', { code: 'address_reserved', facts: { reservedAs: 'printer' } }],
    ['10.0.0.1', { code: 'address_reserved', facts: { reservedAs: 'gateway' } }],
    ['10.0.0.0', { code: 'address_reserved', facts: { reservedAs: 'network' } }],
    ['10.0.1.255', { code: 'address_reserved', facts: { reservedAs: 'broadcast' } }],
    [
      '10.0.2.1',
      { code: 'address_outside_subnet', facts: { subnets: ['10.0.0.0/24', '10.0.1.0/24'] } },
    ],
    ['fd00::1', { code: 'address_outside_subnet' }],
    ['10.0.0.07', { code: 'invalid_request', facts: { reason: 'leading_zero' } }],
  ])('%s is refused', (text, refusal) => {
    const outcome = run(allocate('x', ['y', { addresses: [text] }]));
    expect(refusalOf(outcome)).toMatchObject({ ...refusal, field: 'requests.1.addresses.0' });
    expect(store.addresses('web').filter(({ kind }) => kind === 'endpoint')).toHaveLength(1);
  });

  it('can be a resting one', () => {
    run(release('holder'));
    expect(addressesOf(run(allocate(['y', { addresses: ['10.0.0.7'] }])))).toEqual(['10.0.0.7/24']);
  });

  it('can be one of several of an endpoint', () => {
    const wanted = { addresses: ['10.0.1.5', '10.0.0.5'] };
    expect(addressesOf(run(allocate(['y', wanted])))).toEqual(['10.0.0.5/24', '10.0.1.5/24']);
    expect(addressesOf(run(allocate(['y', wanted])))).toEqual(['10.0.0.5/24', '10.0.1.5/24']);
    expect(refusalOf(run(allocate(['y', { addresses: ['10.0.0.6'] }])))).toMatchObject({
      code: 'invalid_request',
      facts: { holds: ['10.0.0.5', '10.0.1.5'] },
    });
  });
});

describe('an allocation', () => {
  it('that is repeated returns the same and writes nothing', () => {
    create({ cidr: '10.0.0.0/24' });
    const first = run(allocate('a', 'b'));
    const { revision } = store;
    expect(run(allocate('b', 'a'))).toMatchObject({
      reply: { allocations: first?.ok === true ? [{ endpointId: 'b' }, { endpointId: 'a' }] : [] },
    });
    expect(addressesOf(run(allocate('a', 'b')))).toEqual(addressesOf(first));
    expect(store.revision).toBe(revision);
  });

  it('must not contain an endpoint twice', () => {
    create({ cidr: '10.0.0.0/24' });
    expect(refusalOf(run(allocate('a', 'a')))).toMatchObject({
      code: 'invalid_request',
      field: 'requests.1.endpointId',
    });
  });

  it('that exceeds a transaction is refused', () => {
    create({ cidr: 'fd00::/64' });
    const names = Array.from({ length: 1_024 }, (_, index) => `e${index}`);
    expect(refusalOf(run(allocate(...names)))).toMatchObject({ code: 'invalid_request' });
    expect(addressesOf(run(allocate(...names.slice(2))))).toHaveLength(1_022);
  });

  it('allocates nothing if one of its addresses is not available', () => {
    create({ cidr: '10.0.0.0/29' });
    const twice = { addresses: ['10.0.0.4'] };
    expect(refusalOf(run(allocate('a', ['b', twice], ['c', twice])))).toMatchObject({
      code: 'address_taken',
      field: 'requests.2.addresses.0',
      facts: { holder: 'b' },
    });
    expect(refusalOf(run(allocate('a', 'b', 'c', 'd', 'e', 'f')))).toMatchObject({
      code: 'pool_exhausted',
      field: 'requests.5',
    });
    expect(store.addresses('web').filter(({ kind }) => kind === 'endpoint')).toEqual([]);
  });
});

describe('the transaction of a batch', () => {
  const commit = (transaction: Transaction) => store.commit(transaction).succeeded;

  it('succeeds for only one of two that chose the same address', () => {
    create({ cidr: '10.0.0.0/24' });
    const [first, second] = [batchOn(view()), batchOn(view())];
    first.run(allocate('a'));
    second.run(allocate('b'));
    expect(commit(first.transaction())).toBe(true);
    expect(commit(second.transaction())).toBe(false);
    expect(store.addresses('web').map(({ endpointId }) => endpointId)).toEqual([undefined, 'a']);
  });

  it('fails if a resting address was allocated meanwhile', () => {
    create({ cidr: '10.0.0.0/29', range: '10.0.0.2/32' });
    run(allocate('a'));
    run(release('a'));
    const [first, second] = [batchOn(view()), batchOn(view())];
    first.run(allocate('b'));
    second.run(allocate('c'));
    expect(commit(first.transaction())).toBe(true);
    expect(commit(second.transaction())).toBe(false);
  });

  it('fails if a confirmed address was released meanwhile', () => {
    create({ cidr: '10.0.0.0/24' });
    run(allocate('a'));
    const old = batchOn(view());
    expect(old.run(allocate('a'))).toMatchObject({ ok: true });
    run(release('a'));
    expect(commit(old.transaction())).toBe(false);
  });

  it('always fails after another activation has started', () => {
    create({ cidr: '10.0.0.0/24' });
    const batches = [allocate('a'), release('nobody')].map((command) => {
      const batch = batchOn(view());
      batch.run(command);
      return batch;
    });
    store.apply({ type: 'delete', key: keys.actor('network', 'web') });
    store.put(keys.actor('network', 'web'), {});
    expect(batches.map((batch) => commit(batch.transaction()))).toEqual([false, false]);
  });

  it('fails if a subnet was added meanwhile', () => {
    create({ cidr: '10.0.0.0/24' });
    const batch = batchOn(view());
    batch.run(allocate('a'));
    store.put(keys.network('web'), { ...view().network });
    expect(commit(batch.transaction())).toBe(false);
  });

  it('never releases the address of an attached endpoint, even if the view lacks the endpoint', () => {
    create({ cidr: '10.0.0.0/24' });
    run(allocate('a', 'b'));
    const blind = batchOn(view());
    store.put(keys.endpoint('web', 'a'), { id: 'a', host: 'h1', name: 'a', aliases: [] });
    expect(blind.run(release('b', 'a'))).toMatchObject({ ok: true });
    expect(commit(blind.transaction())).toBe(false);

    const batch = batchOn(view());
    expect(refusalOf(batch.run(release('b', 'a')))).toMatchObject({
      code: 'endpoint_attached',
      field: 'endpointIds.1',
      facts: { endpointId: 'a', addresses: ['10.0.0.2'] },
    });
    const refused = batch.transaction();
    expect(refused.success).toEqual([]);
    store.apply({ type: 'delete', key: keys.endpoint('web', 'a') });
    // The refusal is no longer valid either.
    expect(commit(refused)).toBe(false);
    expect(run(release('b', 'a'))).toMatchObject({ reply: { released: 2 } });
  });

  it.each<[string, NetworkCommand, string]>([
    ['an address in use', allocate(['x', { addresses: ['10.0.0.2'] }]), '4-0a000002'],
    ['other addresses of its own', allocate(['a', { addresses: ['10.0.0.9'] }]), '4-0a000002'],
    ['a reserved address', allocate(['x', { addresses: ['10.0.0.1'] }]), '4-0a000001'],
  ])('that refuses %s fails if the address has changed hands', (_, command, sortable) => {
    create({ cidr: '10.0.0.0/24' });
    run(allocate('a'));
    const batch = batchOn(view());
    expect(batch.run(command)).toMatchObject({ ok: false });
    store.apply({ type: 'delete', key: keys.address('web', sortable) });
    expect(commit(batch.transaction())).toBe(false);
  });

  it('leaves commands that need a written key to the next batch', () => {
    create({ cidr: '10.0.0.0/24' });
    const batch = batchOn(view());
    expect(batch.run(allocate('a'))).toMatchObject({ ok: true });
    expect(batch.run(allocate('a'))).toMatchObject({ ok: true });
    expect(batch.run(release('a'))).toBeNull();
    expect(batch.run(allocate(['b', { addresses: ['10.0.0.2'] }]))).toMatchObject({ ok: false });
    expect(commit(batch.transaction())).toBe(true);
  });

  it('deletes the records of addresses whose rest is over', () => {
    create({ cidr: '10.0.0.0/24' });
    run(allocate('a', 'b', 'c'));
    run(release('a', 'b'), 10_000);
    const batch = batchOn(view(), 10_000 + restMs);
    batch.run(allocate('d'));
    batch.sweep();
    expect(commit(batch.transaction())).toBe(true);
    expect(store.addresses('web').map((one) => one.address)).toEqual([
      '10.0.0.1',
      '10.0.0.4',
      '10.0.0.5',
    ]);
  });

  it('compares a deleted record on which a refusal depends', () => {
    create({ cidr: '10.0.0.0/24' });
    run(allocate('a'));
    run(release('a'), 10_000);
    run(allocate('a'), 10_001);
    const batch = batchOn(view(), 10_000 + restMs);
    const wanted = { addresses: ['10.0.0.2'] };
    expect(batch.run(allocate(['b', wanted], ['a', wanted]))).toMatchObject({ ok: false });
    batch.sweep();
    expect(commit(batch.transaction())).toBe(true);
  });
});

describe('a view', () => {
  it('equals a newly read view after any commands', async () => {
    const step = fc.record({
      isRelease: fc.boolean(),
      ids: fc.uniqueArray(fc.integer({ min: 0, max: 12 }), { minLength: 1, maxLength: 3 }),
      wanted: fc.option(fc.integer({ min: 0, max: 9 })),
      wait: fc.integer({ min: 0, max: 600 }),
    });
    await fc.assert(
      fc.property(fc.array(step, { maxLength: 30 }), (steps) => {
        reset();
        const network = create(
          { cidr: '10.0.0.0/29' },
          { cidr: 'fd00::/125', range: 'fd00::4/127' },
        );
        const kept = view();
        let now = 10_000;
        for (const { isRelease, ids, wanted, wait } of steps) {
          now += wait;
          const batch = batchOn(kept, now);
          const names = ids.map((id) => `e${id}`);
          const rest = wanted === null ? {} : { addresses: [`10.0.0.${wanted}`] };
          const requests = names.map((name): [string, object] => [name, rest]);
          batch.run(isRelease ? release(...names) : allocate(...requests));
          batch.sweep();
          const { succeeded, revision } = store.commit(batch.transaction());
          expect(succeeded).toBe(true);
          kept.settle(revision, now + restMs);
        }
        const fresh = view();
        for (const record of store.addresses('web')) {
          const sortable = sortableAddress(address(record.address));
          expect(kept.entry(sortable)).toEqual(fresh.entry(sortable));
          const holder = record.endpointId ?? '';
          expect(kept.heldByEndpoint(holder)).toEqual(fresh.heldByEndpoint(holder));
        }
        expect(countUsage(network, kept.records(), now)).toEqual(
          countUsage(network, fresh.records(), now),
        );
        expect(kept.pools.map((pool) => pool.hasFree)).toEqual(
          fresh.pools.map((pool) => pool.hasFree),
        );
      }),
      { numRuns: 60 },
    );
  });
});

describe('a store with small transactions', () => {
  const maxOperations = 12;

  it('gets the commands that fit, and the others in the next batch', () => {
    create({ cidr: '10.0.0.0/24' });
    const batch = batchOn(view(), 10_000, { maxOperations });
    const outcomes = Array.from({ length: 10 }, (_, n) => batch.run(allocate(`e${n}`)));
    const taken = outcomes.filter((outcome) => outcome !== null).length;
    expect(taken).toBeGreaterThan(1);
    expect(outcomes.slice(taken)).toEqual(Array(10 - taken).fill(null));
    const { compare, success } = batch.transaction();
    expect(Math.max(compare.length, success.length)).toBeLessThanOrEqual(maxOperations);
  });

  it('does not get a command that can never fit', () => {
    create({ cidr: '10.0.0.0/24' });
    const batch = batchOn(view(), 10_000, { maxOperations });
    const many = Array.from({ length: 20 }, (_, n) => `e${n}`);
    expect(refusalOf(batch.run(allocate(...many)))).toMatchObject({
      code: 'invalid_request',
      facts: { limit: maxOperations },
    });
  });
});
