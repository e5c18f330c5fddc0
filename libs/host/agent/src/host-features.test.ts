import { describe, expect, it } from '@jest/globals';
import type { Change } from '@skein/kernel';
import { silentLogger } from '@skein/messaging';
import { gsoMaxBytesOf, hostFeatures, underlayTuning, type HostFacts } from './host-features';
import { tryKernel } from './kernel-abilities';

const settings = { self: 'h1', vtep: '192.0.2.1', vxlanPort: 4_789, netnsPrefix: 'sk-' };
const able = {
  canFence: true,
  takesBigTcp: true,
  canBalance: true,
  canPublish: true,
  canMasquerade: true,
  canReturn: true,
  canFilter: true,
};
const all = { ...able, hasIpv6: true };
const device = (gsoMaxBytes: number, tsoMaxBytes: number) => ({ gsoMaxBytes, tsoMaxBytes });
const [usual, capable, tuned] = [
  device(65_536, 65_536),
  device(65_536, 524_280),
  device(524_280, 524_280),
];
const both = ['big-tcp', 'big-tcp-capable'];

it.each<[string, Partial<HostFacts>, number | undefined, number | null, string[]]>([
  ['a usual card', { devices: [usual] }, 65_536, null, []],
  ['a capable card', { devices: [capable] }, 65_536, 196_608, ['big-tcp-capable']],
  ['a tuned card', { devices: [tuned] }, 196_608, null, both],
  ['a card with a lower limit', { devices: [device(131_072, 131_072)] }, 131_072, null, both],
  ['a tuned bond of untuned cards', { devices: [capable, tuned] }, 65_536, 196_608, both.slice(1)],
  ['a bond with one usual card', { devices: [usual, capable, capable] }, 65_536, null, []],
  ['an unknown card', { devices: [] }, 65_536, null, []],
  ['an older kernel', { devices: [tuned], takesBigTcp: false }, undefined, null, []],
])('BIG TCP with %s', (_, given, own, tuning, features) => {
  const facts = { ...all, devices: [], ...given };
  expect([gsoMaxBytesOf(facts), underlayTuning(facts)]).toEqual([own, tuning]);
  expect(hostFeatures(facts).filter((name) => name.startsWith('big-tcp'))).toEqual(features);
});

it('leaves out the features that the kernel lacks', () => {
  const facts = { canFence: false, takesBigTcp: false, hasIpv6: false, devices: [] };
  const has = hostFeatures({
    ...facts,
    canBalance: false,
    canPublish: false,
    canMasquerade: false,
    canReturn: false,
    canFilter: false,
  });
  expect(has).toContain('multicast');
  expect(hostFeatures({ ...all, devices: [] }).filter((name) => !has.includes(name))).toEqual([
    'domains',
    'fencing',
    'flows',
    'host-access',
    'ipv6',
    'outbound',
    'policy',
    'ports',
    'services',
  ]);
});

describe('the trials of a kernel', () => {
  it.each([
    ['none of them', {}, 'remove'],
    ['meta time >=', { canFence: false }, 'remove'],
    ['gsoMaxBytes', { takesBigTcp: false }, 'remove'],
    ['bridge-nf-call', { canBalance: false, canFilter: false }, 'remove'],
    ['classid', { canFilter: false }, 'remove'],
    ['fib daddr', { canPublish: false }, 'remove'],
    ['"translation"', { canBalance: false, canPublish: false }, 'remove'],
    ['set rt mtu', { canMasquerade: false, canReturn: false }, 'remove'],
    ['routeTable', { canReturn: false }, 'remove'],
    ['"namespace"', { takesBigTcp: false }, 'put'],
  ])('that refuses %s', async (refused, abilities, lastAction) => {
    const applied: Change[] = [];
    const apply = async (changes: readonly Change[]) => {
      applied.push(...changes);
      const fault = { at: 0, code: 'program_failed', message: 'Invalid argument' } as const;
      return JSON.stringify(changes).includes(refused) ? [fault] : [];
    };
    expect(await tryKernel({ apply }, settings, silentLogger)).toEqual({ ...able, ...abilities });
    expect(applied.at(-1)).toMatchObject({ action: lastAction, object: { kind: 'namespace' } });
  });
});
