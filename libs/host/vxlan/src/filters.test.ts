// The filters of sources in a network and of members in the underlay, and which hosts get broadcasts.

import { describe, expect, it } from '@jest/globals';
import { desiredOf, everybody, type OverlayShare } from './desired';
import { settled, type Observed, type ObservedNetwork } from './observed';
import { plan } from './plan';
import { trustingFilters } from './plan-network';
import { repairsOf } from './repairs';
import { isSameSource, sourceOf, type Source } from './sources';

const settings = {
  ...{ vtep: '192.0.2.1', vxlanPort: 4789, netnsPrefix: 'sk-' },
  filtersSources: true,
};
const network = {
  id: 'n',
  vni: 7,
  mtu: 1450,
  subnets: [{ cidr: '10.1.0.0/24', gateway: '10.1.0.1' }],
};
const endpoint = (id: string, host: string, more: object = {}) => ({
  id,
  networkId: 'n',
  host,
  addresses: [`10.1.0.${id.charCodeAt(0) - 92}/24`],
  mac: `02:00:00:00:00:${id.charCodeAt(0).toString(16)}`,
  ...more,
});
const share: OverlayShare = {
  hosts: [
    { id: 'h1', vtep: '192.0.2.1' },
    { id: 'h2', vtep: '192.0.2.2' },
    { id: 'h3', vtep: '2001:DB8::3' },
  ],
  networks: [network],
  endpoints: [
    endpoint('a', 'h1', { sandbox: { netns: '/run/netns/a' } }),
    endpoint('b', 'h2'),
    endpoint('c', 'h3'),
    endpoint('d', 'h2'),
  ],
};
const loud = { ...share, networks: [{ ...network, multicast: true as const }] };
const desired = desiredOf(share, 'h1', settings);
const told = (observed: Observed, of: OverlayShare = share) =>
  plan(desiredOf(of, 'h1', settings), observed).map(
    ({ kind, action, reason }) => `${kind} ${action}: ${reason}`,
  );
const withNetwork = (found: Partial<ObservedNetwork>, base = desired): Observed => {
  const all = settled(base);
  const [[netns, own]] = [...all.networks] as [[string, ObservedNetwork]];
  return { ...all, networks: new Map([[netns, { ...own, ...found }]]) };
};
const { filter } = settled(desired).networks.get('sk-7') ?? {};
const [[port, source]] = [...filter!.sources] as [[string, Source]];

const plugging = (steps: readonly string[]) =>
  steps.filter((step) => /^(filter|source|port) /.test(step));

describe('sources', () => {
  it('are only the endpoint’s addresses without IPv6', () => {
    const source = { port: 'v0', mac: '02:00:00:00:00:05', addresses: ['10.1.0.5'] };
    expect(sourceOf('v0', source.mac, source.addresses)).toEqual(source);
  });

  it('include the link-local and the unspecified address with IPv6', () => {
    const { addresses } = sourceOf('v0', '02:42:0a:01:00:05', ['10.1.0.5', 'fd00::5']);
    expect(addresses).toEqual(['10.1.0.5', 'fd00::5', 'fe80::42:aff:fe01:5', '::']);
  });

  it('are equal in any order of addresses, but only for the same port', () => {
    const source = { port: 'v0', mac: '02:00:00:00:00:05', addresses: ['10.1.0.5', '10.1.0.6'] };
    expect(isSameSource(source, { ...source, addresses: ['10.1.0.6', '10.1.0.5'] })).toBe(true);
    for (const other of [{ port: 'v1' }, { mac: '02:00:00:00:00:06' }, { addresses: [] }]) {
      expect(isSameSource(source, { ...source, ...other })).toBe(false);
    }
  });
});

describe('filters', () => {
  it('are created before any port is up', () => {
    const sandboxes = new Map([['/run/netns/a', { interfaces: [], routes: new Set<string>() }]]);
    const changes = plan(desired, { networks: new Map(), sandboxes });
    const steps = changes.map(({ kind, action }) => `${kind} ${action}`);
    expect(steps.indexOf('filter put')).toBeLessThan(steps.indexOf('vxlan put'));
    expect(steps.indexOf('underlay put')).toBeLessThan(steps.indexOf('vxlan put'));
    expect(plugging(steps)).toEqual(['filter put', 'source put', 'port put']);
    expect(repairsOf(changes, new Set()).map(({ kind }) => kind)).not.toContain('filter');
  });

  it('need no changes once they exist', () => {
    expect(told(settled(desired))).toEqual([]);
    expect(told(settled(desiredOf(loud, 'h1', settings)), loud)).toEqual([]);
  });

  it.each([
    [
      'missing',
      undefined,
      ['filter put: filter of sources missing', 'source put: port is not filtered'],
    ],
    ['incomplete', { ...filter!, mtu: null }, ['filter put: filter of sources is incomplete']],
    [
      'for another mtu',
      { ...filter!, mtu: 1400 },
      ['filter put: filter for mtu 1450 wanted, 1400 found'],
    ],
    ['without a port', { ...filter!, sources: new Map() }, ['source put: port is not filtered']],
    [
      'with a wrong source',
      { ...filter!, sources: new Map([[port!, { ...source!, addresses: ['10.1.0.9'] }]]) },
      ['source put: wrong source allowed'],
    ],
    [
      'with an extra port',
      { ...filter!, sources: new Map([...filter!.sources, ['v9', { ...source!, port: 'v9' }]]) },
      ['source remove: no endpoint here uses it'],
    ],
  ])('that are %s are repaired', (_name, found, expected) => {
    const observed = withNetwork({ filter: undefined });
    const [[netns, own]] = [...observed.networks] as [[string, ObservedNetwork]];
    const { filter: _, ...bare } = own;
    const as = found === undefined ? bare : { ...bare, filter: found };
    expect(told({ ...observed, networks: new Map([[netns, as]]) })).toEqual(expected);
  });

  it('accept members by VNI and VTEP', () => {
    expect([...(desired.underlay?.members ?? [])]).toEqual(['7 192.0.2.2', '7 2001:db8::3']);
    const { underlay } = settled(desired);
    const found = (more: object) => ({ ...settled(desired), underlay: { ...underlay!, ...more } });
    expect(told({ ...settled(desired), underlay: null })).toEqual([
      'underlay put: filter of members missing',
    ]);
    expect(told(found({ local: '192.0.2.9' }))).toEqual([
      'underlay put: filter of members for 192.0.2.1 4789 wanted, 192.0.2.9 4789 found',
    ]);
    expect(told(found({ vxlanPort: null }))).toEqual([
      'underlay put: filter of members is incomplete',
    ]);
    expect(told(found({ members: new Set(['7 192.0.2.2', '9 192.0.2.2']) }))).toEqual([
      'member put: not let in',
      'member remove: not a member',
    ]);
    expect(told(found({ vnis: new Set([8]) }))).toEqual([
      'vni put: vni not filtered',
      'vni remove: no network here has it',
    ]);
  });

  it('are not changed if they were not read', () => {
    const seen = withNetwork({ filter: { ...filter!, mtu: null, sources: new Map() } });
    const { underlay: _, ...unseen } = seen;
    expect(plan(trustingFilters(desired), unseen)).toEqual([]);
  });

  it('are created with a new namespace, even if filters are not read', () => {
    const gone = { ...settled(desired), networks: new Map() };
    const steps = (seen: typeof desired) => plan(seen, gone).map(({ kind }) => kind);
    expect(steps(trustingFilters(desired))).toContain('filter');
  });

  it('are created with a new port, even if filters are not read', () => {
    const sandboxes = new Map([['/run/netns/a', { interfaces: [], routes: new Set<string>() }]]);
    const observed = { ...withNetwork({ veths: new Map() }), sandboxes };
    const changes = plan(trustingFilters(desired), observed);
    const steps = changes.map(({ kind, action }) => `${kind} ${action}`);
    expect(plugging(steps)).toEqual(['source put', 'port put']);
    expect(repairsOf(changes, new Set()).map(({ kind }) => kind)).not.toContain('source');
  });

  it('are created only for existing ports', () => {
    const found = withNetwork({ filter: { ...filter!, sources: new Map() }, veths: new Map() });
    expect(told(found).filter((step) => step.startsWith('source'))).toEqual([]);
  });

  it('are removed with the last network', () => {
    const none = { hosts: [], networks: [], endpoints: [] };
    expect(told(settled(desired), none)).toContain('underlay remove: no network is here');
    expect(told(settled(desiredOf(none, 'h1', settings)), none)).toEqual([]);
  });
});

describe('bridged frames in the IP firewall hooks', () => {
  it('are excluded from them, which counts as a repair', () => {
    const found = withNetwork({ hasBridgeNetfilter: true });
    expect(told(found)).toEqual(['detour remove: bridged frames pass the hooks of IP']);
    const [repair] = repairsOf(plan(desired, found), new Set());
    expect(repair).toMatchObject({ kind: 'detour', networkId: 'n', count: 1 });
    expect(told(withNetwork({}))).toEqual([]);
  });
});

describe('broadcasts', () => {
  it('are sent once to each host with members if the network has multicast', () => {
    expect([...(desiredOf(loud, 'h1', settings).networks.get('sk-7')?.flood ?? [])]).toEqual([
      '192.0.2.2',
      '2001:db8::3',
    ]);
    expect(told(settled(desired), loud)).toEqual([
      'flood put: it has members',
      'flood put: it has members',
    ]);
  });

  it('otherwise stay on their host, even if another program has added a row', () => {
    const fdb = new Map(settled(desired).networks.get('sk-7')?.fdb);
    fdb.set(everybody, { port: null, vteps: ['192.0.2.9'] });
    expect(told(withNetwork({ fdb }))).toEqual(['flood remove: no multicast here']);
  });
});
