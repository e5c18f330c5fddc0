// Faults of hosts in the output of `host show`, `doctor`, `host matrix` and `explain`.

import { describe, expect, it } from '@jest/globals';
import { brokenPath, hostFaultText, textOf } from '@skein/problems';
import { defaultTunnelPort } from '@skein/share';
import { verdictText } from '../address/address';

const sentence = (pair: Parameters<typeof brokenPath>[0], hosts: { id: string; name: string }[]) =>
  textOf(
    'path_broken',
    brokenPath(pair, (id) => hosts.find((host) => host.id === id)),
  );

const reason = { code: 'program_failed', message: 'Permission denied' };

describe('a fault of a host', () => {
  it.each([
    [{}, 'Permission denied (program_failed)'],
    [{ network: 'web' }, 'web: Permission denied (program_failed)'],
    [{ network: 'web', endpoint: 'a' }, 'a on web: Permission denied (program_failed)'],
  ])('%j is shown as %s', (where, text) => {
    expect(hostFaultText({ ...where, ...reason })).toBe(text);
  });

  it('explains a broken path before it suggests checking firewalls', () => {
    const pair = { from: 'i1', to: 'i2', network: 'web', state: 'none' as const };
    const hosts = (fault?: object) => [
      { id: 'i1', name: 'h1' },
      {
        id: 'i2',
        name: 'h2',
        ...(fault === undefined ? {} : { faults: [{ ...reason, ...fault }] }),
      },
    ];
    const told = 'h1 → h2 on web: h2 reports: Permission denied';
    expect(sentence(pair, hosts({}))).toBe(told);
    expect(sentence(pair, hosts({ network: 'web' }))).toBe(told);
    for (const other of [undefined, { network: 'db' }, { network: 'web', endpoint: 'a' }]) {
      expect(sentence(pair, hosts(other))).toContain('check the underlay and its firewalls');
    }
  });

  it.each([
    'firewall_blocks',
    'firewall_opened',
    'host_access_overlaps',
    'uplink_diverted',
    'port_in_use',
    'attach_failed',
  ])('does not explain a broken path if it is %s', (code) => {
    const pair = { from: 'i1', to: 'i2', network: 'web', state: 'none' as const };
    const hosts = [{ id: 'i2', name: 'h2', faults: [{ code, message: 'about the uplinks' }] }];
    expect(sentence(pair, hosts)).toContain('open 4789/udp`');
    expect(sentence({ ...pair, path: 'encrypted' }, hosts)).toContain(
      `open ${defaultTunnelPort}/udp`,
    );
  });
});

describe('the verdict of explain', () => {
  const steps = [{ step: 'network' }, { step: 'programmed' }];
  it.each([
    [{ ok: true }, 'the path is complete'],
    [{ ok: false, firstWrong: 1 }, 'the path is broken at programmed'],
    [
      { ok: false, isUnknown: true, firstWrong: 1 },
      'no fault found, but the state of programmed is unknown',
    ],
  ])('of %j is: %s', (found, text) => {
    expect(verdictText({ steps, ...found })).toContain(text);
  });
});
