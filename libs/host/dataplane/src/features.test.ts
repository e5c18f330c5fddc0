// The objects that the features want for a share. test/kernel shows what a real kernel does with them.

import { describe, expect, it } from '@jest/globals';
import { hostNetns, type KernelObject, type Kind, type ObjectOf } from '@skein/kernel';
import { a, b, endpoint, hosts, settings, share, web } from '../test';
import { DesiredState } from './desired-state';
import { gatewayMac, isVethName, sourceName, vethName } from './names';
import type { OverlayShare } from './share';
import { guardedNetworks, guardRenewal } from './overlay/fencing';
import { receivedIn } from './overlay/member-filter';
import { probeOf } from './overlay/probes';

function stateOf(changed: Partial<OverlayShare>, own = settings): DesiredState {
  const state = new DesiredState(own);
  state.setShare({ ...share, ...changed });
  return state;
}

function wanted<K extends Kind>(
  kind: K,
  changed: Partial<OverlayShare> = {},
  netns = 'sk-100',
): ObjectOf<K>[] {
  const objects = [...stateOf(changed).kernel.wantedIn(netns).values()];
  return objects.filter((each): each is ObjectOf<K> => each.kind === kind);
}

const veth = vethName(a.id);

describe('names', () => {
  it('fit into an interface name, and differ for different ids', () => {
    const names = Array.from({ length: 20_000 }, (_, at) => vethName(`endpoint-${at}`));
    expect(names.every(isVethName)).toBe(true);
    expect(new Set(names).size).toBe(names.length);
  });

  it('include one unicast, locally administered gateway MAC for each network', () => {
    expect(gatewayMac('web')).toMatch(/^0e(:[0-9a-f]{2}){5}$/);
    expect(gatewayMac('web')).not.toBe(gatewayMac('wec'));
  });
});

describe('the overlay', () => {
  it('has no forward chain of the bridge at priority 0, which br_netfilter skips on Linux 6.1', () => {
    const options = { onHostLoss: 'fence', services: 'vip', policy: 'deny' } as const;
    const chains = wanted('chain', { networks: [{ ...web, ...options }] }).filter(
      ({ table, hook }) => table.startsWith('bridge ') && hook?.name === 'forward',
    );
    expect(chains.map(({ table }) => table)).toContain('bridge skein-guard');
    expect(chains.filter(({ hook }) => hook?.priority === 0)).toEqual([]);
  });

  it('sends frames for a remote endpoint to its host, and those for a local one to its port', () => {
    const rows = wanted('fdb');
    expect(rows.find(({ mac }) => mac === a.mac)).toMatchObject({ port: veth });
    expect(rows.find(({ mac }) => mac === b.mac)).toMatchObject({
      port: 'vxlan0',
      tunnel: { destination: '192.0.2.2' },
    });
  });

  it('writes addresses in the same form as the kernel', () => {
    const far = { ...b, addresses: ['FD00:0:0:1::0006/64'] };
    const changed = { hosts: [{ id: 'h2', vtep: '2001:DB8:0::2' }], endpoints: [far] };
    expect(wanted('neighbor', changed)).toContainEqual(
      expect.objectContaining({ address: 'fd00:0:0:1::6' }),
    );
    expect(wanted('fdb', changed).at(-1)?.tunnel?.destination).toBe('2001:db8::2');
  });

  it('has nothing for an endpoint of an unknown host, or for one of this host without a sandbox', () => {
    const endpoints = [endpoint(7, 'h9'), endpoint(8, 'h1')];
    expect(wanted('fdb', { endpoints })).toEqual(wanted('fdb', { endpoints: [] }));
  });

  it('gives an interface routes to the other subnets of its family, and to the resolver', () => {
    const more = [
      { cidr: '10.2.0.0/24', gateway: '10.2.0.1' },
      { cidr: 'fd00:1::/64', gateway: 'fd00:1::1' },
    ];
    const networks = [{ ...web, subnets: [...web.subnets, ...more] }];
    expect(wanted('interface', { networks }).find(({ device }) => device === veth)?.routes).toEqual(
      [{ prefix: '10.2.0.0/24' }, { prefix: '169.254.83.107/32', metric: 100 }],
    );
  });

  it('leaves the other end of an engine’s veth in the host’s namespace until its sandbox is known', () => {
    const endpoints = [endpoint(7, 'h1', { engine: 'docker' })];
    expect(wanted('link', { endpoints }).at(-1)).toMatchObject({
      peer: { netns: hostNetns, name: sourceName('e7'), isMovable: true },
    });
  });

  it('copies broadcasts to each member once, and only in a network with multicast', () => {
    const endpoints = [a, b, endpoint(7, 'h2'), endpoint(8, 'h3')];
    const flooded = wanted('flood', { endpoints, networks: [{ ...web, multicast: true }] });
    expect(flooded.map(({ destination }) => destination)).toEqual(['192.0.2.2', '192.0.2.3']);
    expect(wanted('flood', { endpoints })).toEqual([]);
  });
});

describe('the source filter', () => {
  const rulesOf = (addresses: string[]): string =>
    wanted('chain', { endpoints: [{ ...a, addresses }] })
      .find(({ name }) => name === `sk-${veth}`)
      ?.rules.join('\n') ?? '';
  const linkLocal = '0xfe8000000000000000420afffe010005 goto sk-version6';

  it('allows the link-local address only to an endpoint with IPv6', () => {
    expect(rulesOf(['10.1.0.5/16'])).not.toContain(linkLocal);
    expect(rulesOf(['fd00:1::5/64'])).toContain(linkLocal);
  });

  it('refuses a MAC that nft would read as a command', () => {
    expect(() => stateOf({ endpoints: [{ ...a, mac: 'x; flush ruleset' }] })).toThrow(
      'is not a MAC address',
    );
  });
});

describe('the member filter', () => {
  it('accepts each member by VNI and VTEP, and counts its traffic', () => {
    const found = [...stateOf({}).kernel.wantedIn(hostNetns).values()].map((each): KernelObject =>
      each.kind === 'counter' ? { ...each, counted: { packets: 3, bytes: 300 } } : each,
    );
    const member = { vni: 100, vtep: '192.0.2.2' };
    expect(receivedIn(found)).toEqual([{ ...member, frames: 3, bytes: 300 }]);
    // The fast path has also counted packets of local containers, and of a former member.
    const senders = [member, { vni: 100 }, { vni: 100, vtep: '192.0.2.9' }];
    const fast = senders.map((sender) => ({ ...sender, packets: 2, bytes: 50 }));
    expect(receivedIn(found, fast)).toEqual([{ ...member, frames: 5, bytes: 350 }]);
  });

  it('does not exist on a host without networks', () => {
    expect(wanted('table', { networks: [], endpoints: [] }, hostNetns)).toEqual([]);
  });
});

describe('the guard of a fenced network', () => {
  const networks = [{ ...web, onHostLoss: 'fence' as const }];
  const guardIn = (changed: Partial<OverlayShare>) =>
    wanted('chain', changed).find(({ purpose }) => purpose === 'guard');

  it('starts closed, and drops frames in both directions', () => {
    expect(guardIn({ networks })?.rules).toEqual([
      'iifname != @sk-heard drop',
      'oifname != @sk-heard drop',
    ]);
    expect(wanted('set', { networks }).map(({ content }) => content)).toEqual([undefined]);
    expect(guardIn({})).toBeUndefined();
  });

  it('may open the VXLAN device and the ports of this host’s endpoints, and no others', () => {
    const endpoints = [a, b, endpoint(7, 'h1'), endpoint(8, 'h1', { engine: 'docker' })];
    expect(guardedNetworks(stateOf({ networks, endpoints }).networks)).toEqual([
      { netns: 'sk-100', ports: ['vxlan0', 'vxlan1', 'probe0', veth, vethName('e8')] },
    ]);
    expect(guardedNetworks(stateOf({ endpoints }).networks)).toEqual([]);
  });

  it('is renewed with a timeout for each port, and a time of day at which all end', () => {
    const renewal = {
      netns: 'sk-100',
      ports: ['vxlan0'],
      leftMs: 4_700.5,
      endWallMs: 1_700_000_000_200,
    };
    expect(guardRenewal(renewal).map(({ object }) => object)).toMatchObject([
      { content: ['"vxlan0" timeout 4700ms'] },
      { rules: ['meta time >= 1700000001 drop', ...(guardIn({ networks })?.rules ?? [])] },
      {
        rules: [
          'meta time >= 1700000001 oifname "vxlan0" drop',
          'oifname "vxlan0" oifname != @sk-heard drop',
        ],
      },
    ]);
  });
});

describe('a probe', () => {
  it('has a MAC and an address that depend only on its host, and are the same in every release', () => {
    expect(probeOf('h1')).toEqual({
      mac: '06:97:f6:61:25:16',
      address: 'fd53:6b65:6970:1:97f6:6125:5536:1b16',
    });
  });

  it('has rows for the probes of the network’s members only', () => {
    const macs = wanted('fdb').map(({ mac }) => mac);
    expect(hosts.map(({ id }) => macs.includes(probeOf(id).mac))).toEqual([true, true, false]);
  });

  it('is left out if the kernel has no IPv6', () => {
    const keys = [
      ...stateOf({}, { ...settings, hasProbes: false })
        .kernel.wantedIn('sk-100')
        .keys(),
    ];
    expect(keys.filter((key) => /probe|fd53/.test(key))).toEqual([]);
  });
});
