import { beforeEach, describe, expect, it } from '@jest/globals';
import { keys } from '@skein/contracts';
import { auditFindings, auditStateOf, confirmed, findingKinds } from './index';
import {
  at,
  createNetwork,
  createService,
  detachment,
  drop,
  held,
  limits,
  look,
  mac,
  patch,
  put,
  createConsistentState,
  store,
} from '../test/consistent-state';
import { faults } from '../test/inconsistent-states';

beforeEach(createConsistentState);

describe('an audit of the store', () => {
  it('finds nothing in a correct state', async () => {
    expect(await look()).toEqual([]);
    await createService();
    expect(await look()).toEqual([]);
  });

  it.each(faults)('finds %s', async (_, damage, kinds, end) => {
    await damage();
    const found = await look();
    expect([...new Set(found.map(({ kind }) => kind))].sort()).toEqual([...kinds].sort());
    const isRepairable = found.every(({ repair }) => repair !== undefined);
    if (end === 'left') expect(isRepairable).toBe(false);
  });

  it('is tested with every kind of finding', () => {
    const tried = new Set(faults.flatMap(([, , kinds]) => kinds));
    const ofOthers = [
      'actor_differs',
      'registry_differs',
      'endpoint_not_plugged',
      'plugged_without_endpoint',
      'plugged_addresses_differ',
    ];
    expect([...tried, ...ofOthers].sort()).toEqual([...findingKinds].sort());
  });

  it('ignores incomplete records until the grace period is over', async () => {
    const young = { cause: { request: 'r', at: limits.now - 59_000 } };
    await put(at('44'), held('x', '10.0.0.68', young));
    await put(keys.mac('web', mac), { endpointId: 'x' });
    await put(at('45'), held('y', '10.0.0.69'));
    await put(keys.detachment('web', 'y'), detachment('y', limits.now - 59_000));
    expect(await look()).toEqual([]);
  });

  it('never releases an address that its endpoint uses', async () => {
    for (const [, damage] of faults) {
      await damage();
      for (const { repair } of await look()) {
        const writes = repair?.success.filter(({ key }) => key === at('02')) ?? [];
        for (const write of writes)
          expect(write).toMatchObject({ type: 'put', value: expect.stringContaining('"held"') });
      }
    }
  });

  it('does not report resting addresses, or endpoints of hosts that are down', async () => {
    await patch(keys.host('h1'), { state: 'down', reason: 'gossip' });
    expect(await look()).toEqual([]);
  });

  it('can be limited to one network', async () => {
    await createNetwork('db', 5_001, [{ cidr: '10.1.0.0/24' }]);
    await drop(keys.networkName('db'));
    await drop(keys.networkName('web'));
    const { kvs, revision } = await store.range({ key: '/skein/', prefix: true });
    const found = auditFindings(auditStateOf(kvs, revision), limits, 'db');
    expect(found.map(({ subject }) => subject)).toEqual(['db']);
  });
});

describe('a second check', () => {
  it('confirms findings based on unchanged records only', async () => {
    await put(at('44'), held('x', '10.0.0.68'));
    await put(keys.endpointName('web', 'x'), { endpointId: 'x' });
    const first = await look();
    expect(first).toHaveLength(2);
    await patch(at('44'), { fencing: 9 });
    expect(confirmed(first, await look()).map(({ kind }) => kind)).toEqual([
      'name_without_endpoint',
    ]);
  });
});
