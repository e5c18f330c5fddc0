// Requested MACs, and MACs derived from addresses.

import { beforeEach, describe, expect, it } from '@jest/globals';
import { keys } from '@skein/contracts';
import { allocate, create, refusalOf, release, reset, run, store } from '../test/batch-fixture';

beforeEach(reset);

describe('a MAC address', () => {
  const mac = '02:00:00:00:00:01';
  beforeEach(() => void create({ cidr: '10.0.0.0/24' }, { cidr: 'fd00::/64' }));

  it('is derived from the IPv4 address', () => {
    expect(run(allocate('a'))).toMatchObject({
      reply: { allocations: [{ mac: '02:42:0a:00:00:02' }] },
    });
    expect(store.all(keys.macs('web'))).toEqual([]);
  });

  it('that was requested has one holder until its release', () => {
    expect(run(allocate(['a', { mac }]))).toMatchObject({ ok: true });
    expect(refusalOf(run(allocate(['b', { mac }])))).toMatchObject({
      code: 'mac_taken',
      field: 'requests.0.mac',
      facts: { holder: 'a' },
    });
    expect(run(allocate('a'))).toMatchObject({ reply: { allocations: [{ mac }] } });
    run(release('a'));
    expect(run(allocate(['b', { mac }]))).toMatchObject({ ok: true });
  });

  it('that is derived from an address belongs to the address’s holder', () => {
    expect(run(allocate(['holder', { addresses: ['10.0.0.8'] }]))).toMatchObject({ ok: true });
    const wanted = ['a', { addresses: ['10.0.0.9'], mac: '02:42:0a:00:00:08' }] as [string, object];
    expect(refusalOf(run(allocate(wanted)))).toMatchObject({
      code: 'mac_taken',
      facts: { address: '10.0.0.8', holder: 'holder' },
    });
    const group = ['a', { mac: '01:00:00:00:00:01' }] as [string, object];
    expect(refusalOf(run(allocate(group)))).toMatchObject({ code: 'invalid_request' });
  });

  it('that is derived from a free address may be requested, and the address’s later holder gets another one', () => {
    const wanted = ['a', { addresses: ['10.0.0.9'], mac: '02:42:0a:00:00:08' }] as [string, object];
    expect(run(allocate(wanted))).toMatchObject({
      reply: { allocations: [{ mac: '02:42:0a:00:00:08' }] },
    });
    expect(run(allocate(['b', { addresses: ['10.0.0.8'] }]))).toMatchObject({
      reply: { allocations: [{ mac: expect.stringMatching(/^02:43/) }] },
    });
    const again = ['c', { mac: '02:42:0a:00:00:08' }] as [string, object];
    expect(refusalOf(run(allocate(again)))).toMatchObject({
      code: 'mac_taken',
      facts: { holder: 'a' },
    });
  });

  it('that is derived from an IPv6 address has a record', () => {
    const outcome = run(allocate(['a', { addresses: ['fd00::9'], families: ['ipv6'] }]));
    expect(outcome).toMatchObject({
      reply: { allocations: [{ mac: expect.stringMatching(/^02:43/) }] },
    });
    expect(store.all(keys.macs('web'))).toHaveLength(1);
    expect(run(allocate('a'))).toEqual(outcome);
  });
});
