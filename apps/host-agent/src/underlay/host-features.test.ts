import { describe, expect, it } from '@jest/globals';
import { featureNeeds } from '@skein/contracts';
import { headerWrites } from '@skein/dataplane';
import type { Change } from '@skein/kernel';
import {
  gsoMaxBytesOf,
  hostFeatures,
  kernelLimitsOf,
  missingFeatures,
  overlayRefusal,
  underlayTuning,
  type HostFacts,
} from './host-features';
import { tryKernel } from './kernel-abilities';

const settings = { self: 'h1', vtep: '192.0.2.1', vxlanPort: 4_789, netnsPrefix: 'sk-' };
const all = {
  takesBigTcp: true,
  limits: {},
  refusals: {},
  hasIpv6: true,
  wireguard: 'module',
} as const;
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

it.each<[HostFacts['fastPath'], string[], Record<string, string>]>([
  [{}, ['fast-path', 'fast-path-card'], {}],
  [{ cardRefusal: 'its driver' }, ['fast-path'], { 'fast-path-card': 'its driver' }],
  [{ refusal: 'its kernel' }, [], { 'fast-path': 'its kernel' }],
])('tells how far the fast path runs, and why not: %j', (fastPath, features, reasons) => {
  const facts = { ...all, devices: [], ...(fastPath && { fastPath }) };
  expect(hostFeatures(facts).filter((name) => name.startsWith('fast'))).toEqual(features);
  expect(missingFeatures(facts)).toEqual(reasons);
});

/** Tries a kernel that refuses the objects whose JSON matches. */
async function tryRefusing(refused: RegExp, message = 'No such file or directory') {
  const applied: Change[] = [];
  const apply = async (changes: readonly Change[]) => {
    applied.push(...changes);
    const at = changes.findIndex(({ object }) => refused.test(JSON.stringify(object)));
    return at < 0 ? [] : [{ at, code: 'program_failed', message } as const];
  };
  const facts = { ...all, devices: [], ...(await tryKernel({ apply }, settings)) };
  return { applied, facts, missing: missingFeatures(facts) };
}

describe('the trials of a kernel', () => {
  const needed = featureNeeds.map(({ feature }) => feature);
  const everything = needed.toSorted();

  it.each([
    [/gsoMaxBytes/, [], ''],
    [/meta time >=/, ['fencing'], 'table bridge skein-guard (No such file'],
    [/bridge-nf-call/, ['domains', 'flows', 'policy', 'services'], 'br_netfilter'],
    [/classid/, ['devices', 'domains', 'policy'], 'table inet skein-policy'],
    [/numgen/, ['ports', 'services'], 'module nft_numgen'],
    [/fib /, ['domains', 'egress', 'outbound', 'policy', 'ports'], 'module nft_fib_inet'],
    [/jhash/, ['ports', 'services'], 'module nft_hash'],
    [/"translation"/, ['egress', 'outbound', 'ports', 'services'], 'module nf_conntrack_netlink'],
    [/masquerade/, ['egress', 'host-access', 'outbound', 'ports'], 'module nft_masq'],
    [/"rule".*"routeTable":84/, ['egress', 'host-access', 'ports'], 'routing rule'],
    [/"type":"bridge"/, everything, 'module bridge'],
    [/netdev/, everything, 'family netdev'],
    [/"namespace"/, everything, "can't create a network namespace"],
  ])('that refuses %s leave out %j', async (refused, features, reason) => {
    const { facts, missing } = await tryRefusing(refused);
    expect(Object.keys(missing).sort()).toEqual(features);
    for (const text of Object.values(missing)) expect(text).toContain(reason);
    for (const name of needed) expect(hostFeatures(facts).includes(name)).toBe(!(name in missing));
  });

  it('leave out nothing if rules may not write headers', async () => {
    const { facts, missing } = await tryRefusing(headerWrites.usedBy, 'Operation not permitted');
    expect(missing).toEqual({});
    expect(facts.limits).toEqual({ lacksHeaderWrites: true });
  });

  it.each([
    [/fib /, 'veth', 'eth0', undefined],
    [/fib /, 'bond', undefined, undefined],
    [/fib /, 'bridge', undefined, expect.stringMatching(/on a bridge, .* nft_fib_inet/)],
    [/numgen/, 'bridge', undefined, undefined],
  ])('that refuses %s decide about the overlay on a %s', async (refused, type, veth, refusal) => {
    const facts = { ...(await tryRefusing(refused)).facts, link: { name: 'eth0', type } };
    expect([kernelLimitsOf(facts).underlayVeth, overlayRefusal(facts)]).toEqual([veth, refusal]);
  });

  it.each([
    ['Unknown device type', expect.stringMatching(/module vxlan .*Ubuntu.*RHEL/)],
    ['File exists', undefined],
  ])('tell from "%s" whether it has VXLAN', async (error, refusal) => {
    expect(overlayRefusal((await tryRefusing(/"type":"vxlan"/, error)).facts)).toEqual(refusal);
  });

  it('blame no module for another error', async () => {
    const { missing } = await tryRefusing(/numgen/, 'Cannot allocate memory');
    expect(missing['services']).toBe('Cannot allocate memory');
  });

  it('change only their own namespace, and remove it', async () => {
    const { applied } = await tryRefusing(/numgen/);
    expect(applied.filter(({ object }) => object.netns !== 'sk-0')).toEqual([]);
    expect(applied.at(-1)).toMatchObject({ action: 'remove', object: { kind: 'namespace' } });
  });
});
