import { beforeAll, describe, expect, it } from '@jest/globals';
import { describeWherePossible } from '../../support/where-possible';
import { runScenario, lackingNamespaces } from '../support/run-scenario';

type Observations = Record<string, Record<string, unknown>>;

describeWherePossible(await lackingNamespaces(), 'networks with spoofed and foreign frames', () => {
  let observed: Observations;

  beforeAll(async () => {
    observed = await runScenario<Observations>('isolation/closed-scenario', [
      'support/overlay-host',
    ]);
  });

  it('are programmed without faults', () => {
    expect(observed['faults']).toEqual([]);
  });

  it('accept frames of an endpoint only from its own MAC and addresses, and count the others', () => {
    expect(observed['impostors']).toEqual({
      'nothing dropped before': 0,
      'own address': true,
      'own address, v6': true,
      'asked again': true,
      'nothing dropped after': 0,
      'other address': false,
      'other address to the host elsewhere': false,
      'other address, v6': false,
      counted: true,
      'forged by arp': false,
      'forged by advertisement': false,
      'forgeries counted': true,
      'other mac': false,
      'own again': true,
      'other address without the filter': true,
    });
  });

  it.each([
    ['table', 'filter 1'],
    ['shared rules', 'filter 1'],
    ['rules of a port', 'source 1'],
    ['one rule of a port', 'source 1'],
    ['chain', 'source 1'],
    ['foreign chain', 'source 1'],
    ['port', 'underlay 1'],
    ['port rules', 'underlay 1'],
    ['port tracking', 'underlay 1'],
    ['member', 'member 1'],
    ['stranger', 'member 1'],
    ['peer', 'member 1'],
    ['rules for senders', 'underlay 1'],
    ['rules of the tunnel', 'filter 1'],
    ['vni', 'vni 1'],
  ])('repair the filter’s %s and count it as one repair', (drift, repair) => {
    expect(observed['drifts']?.[drift]).toEqual({ repairs: [repair], faults: [], left: [] });
  });

  it('keep only a port without a working filter down', () => {
    expect(observed['one unfiltered']).toEqual({
      faults: [expect.stringMatching(/^web-d program_failed: nftables: /)],
      isUp: [false, true],
      later: [],
    });
  });

  it('accept VXLAN frames only from hosts of the network', () => {
    const expected = { heard: false, counted: true, 'heard without the filter': true };
    expect(observed['outsider']).toMatchObject(expected);
    expect(observed['wide underlay']?.['outsider']).toMatchObject(expected);
  });

  it('keep the VXLAN device down while the kernel refuses its filter', () => {
    expect(observed['outsider']?.['with a refused filter']).toEqual({
      running: { faults: 1, isUp: false, heard: false },
      created: { faults: 1, isUp: false, heard: false },
      afterwards: { faults: 0, isUp: true, heard: false },
    });
  });

  describe.each([
    ['IPv4', 'borrowers'],
    ['IPv6', 'borrowers, v6'],
    ['IPv4 without fib', 'without fib'],
    ['IPv6 without fib', 'without fib, v6'],
  ])('on an underlay with NAT and %s', (_, key) => {
    const senders = (part: string, isHeard: boolean): string[] =>
      Object.entries(observed[key]?.[part] as Record<string, boolean>)
        .filter(([, found]) => found === isHeard)
        .map(([name]) => name);

    it('accept frames under a member’s address only from its VXLAN devices', () => {
      expect(senders('filtered', true)).toEqual(['the real endpoint']);
      expect(senders('unfiltered', false)).toEqual([]);
    });

    it('leave the tunnels of other products alone', () => {
      expect(observed[key]?.['others']).toEqual({
        'between members': true,
        'from a masqueraded container to another host': true,
      });
    });
  });

  it('accept no forged frame, whole or in fragments, with or without connection tracking', () => {
    expect(observed['tracking']).toMatchObject({
      heard: {
        before: [],
        then: [],
        'without the filter': [
          'whole',
          'to everybody',
          'in fragments',
          'in fragments, the first without a VNI',
          'in fragments, the first with another VNI',
        ],
      },
      // Four frames of each of the five kinds.
      'strangers counted': { before: 20, then: 20 },
    });
  });

  it('are excluded from connection tracking, except for frames that a host forwards', () => {
    const untracked = { tracked: false, untracked: true };
    const tracked = { tracked: true, untracked: false };
    const none = { tracked: false, untracked: false };
    const both = { input: untracked, output: untracked, forward: none };
    expect(observed['tracking']).toMatchObject({
      way: true,
      back: true,
      'member counted': true,
      at1: both,
      at2: both,
      passing: tracked,
      'output without the filter': tracked,
    });
  });

  it('carry broadcasts to other hosts of the network only if multicast is enabled', () => {
    expect(observed['multicast']).toEqual({
      quiet: { here: true, elsewhere: false },
      on: ['put flood 192.0.2.2'],
      aloud: { here: true, elsewhere: true },
      way: true,
      again: [],
      alone: expect.arrayContaining(['remove flood 192.0.2.2']),
      rows: '',
      off: [],
    });
  });

  it('limit TCP segments to the size that they can carry', () => {
    expect(observed['segment']).toBeGreaterThan(1_300);
    expect(observed['segment']).toBeLessThanOrEqual(1_410);
  });

  it('are not affected by another cluster on the same hosts with another port', () => {
    expect(observed['another port']).toEqual({ faults: [], way: true, mixed: false, first: true });
    expect(observed['the first is left alone']).toEqual([]);
  });

  it('leave no firewall rules', () => {
    expect(observed['gone']).toEqual({
      rules: '',
      namespaces: 'a\nb\nc\nd\ne\nf\nh1\nh2\nh3',
    });
  });

  it('work on an IPv6 underlay too', () => {
    const { outsider: _, ...rest } = observed['wide underlay'] ?? {};
    expect(rest).toEqual({ faults: [], again: [], way: true, version6: true, everybody: true });
  });
});
