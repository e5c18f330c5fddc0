// Checks that all commands use only words that the oldest supported tools know: iproute2 5.5 and nftables 0.9.3, of
// Ubuntu 20.04. Before you add a word to a list here, check that these releases have it. test/kernel checks the effect
// of the commands with old tools.

import { describe, expect, it } from '@jest/globals';
import { desiredOf, memberOf, plan, settled, type Change, type OverlayShare } from '@skein/vxlan';
import { closedGuard, openGuard } from './guard';
import { networkLines } from './lines';
import { MemberFilter } from './member-filter';
import { isOfUnderlay, parted, rulesScript } from './rule-writer';

const iproute2 = `add addr address addrgenmode append bridge bridge_slave del dev down dst dstport fdb flood group id learning link lladdr
  local lo master mtu name neigh neigh_suppress netns nodad nolearning none nud off on peer permanent replace route self set show
  static type up veth vni vxlan`;

const nftables = `@heard accept add arp bridge chain comment counter daddr delete device drop element ether filter flags flush forward goto heard
  hook iifname ifname inet ingress input ip length map maxseg meta name nd-neighbor-advert nd-redirect nd-router-advert netdev notrack
  oifname option output policy prerouting priority rst rule saddr set size sk-members skein-guard skein-sources spoofed strangers syn
  arriving fib iif iifkind impostor leaving missing oif postrouting skuid vnis .
  table tcp time timeout type udp dport vmap vxlan { } ( ) & | : :: ; == != > >=`;

const web = {
  ...{ id: 'web', vni: 100, mtu: 1450, onHostLoss: 'fence' as const, multicast: true as const },
  subnets: [
    { cidr: '10.1.0.0/24', gateway: '10.1.0.1' },
    { cidr: '10.2.0.0/24', gateway: '10.2.0.1' },
    { cidr: 'fd00:1::/64', gateway: 'fd00:1::1' },
  ],
};
const addresses = (number: number) => [`10.1.0.${number}/24`, `fd00:1::${number}/64`];
const share: OverlayShare = {
  hosts: [1, 2, 3].map((number) => ({ id: `h${number}`, vtep: `192.0.2.${number}` })),
  networks: [web, { ...web, id: 'db', vni: 101 }],
  endpoints: [
    ...['h1', 'h2', 'h3'].map((host, at) => {
      const sandbox = host === 'h1' ? { sandbox: { netns: '/run/netns/a' } } : {};
      const own = {
        networkId: 'web',
        host,
        addresses: addresses(at),
        mac: `02:42:0a:01:00:0${at}`,
      };
      return { id: `web-${at}`, ...own, ...sandbox };
    }),
    { id: 'db-1', networkId: 'db', host: 'h1', addresses: addresses(7), mac: '02:42:0a:01:00:07' },
  ],
};
const smaller: OverlayShare = {
  hosts: share.hosts,
  networks: [{ ...web, subnets: web.subnets.slice(0, 1) }],
  endpoints: share.endpoints.filter(({ id }) => id === 'web-1'),
};
const settings = { vtep: '192.0.2.1', vxlanPort: 4789, netnsPrefix: 'sk-' };
const desired = desiredOf(share, 'h1', { ...settings, filtersSources: true, hasProbes: true });
const less = desiredOf(smaller, 'h1', { ...settings, filtersSources: true, hasProbes: true });

const sandbox = { interfaces: [], routes: new Set<string>() };
const nothing = { networks: new Map(), sandboxes: new Map([['/run/netns/a', sandbox]]) };
const where = { netns: 'sk-100', reason: '' };
const plug = {
  ...{ endpointId: 'web-1', sandbox: '/run/netns/a', interface: 'eth0', mac: '02:42:0a:01:00:01' },
  ...{ mtu: 1450, addresses: addresses(1), routes: ['10.2.0.0/24'] },
};
const changes: Change[] = [
  ...plan(desired, { ...nothing, underlay: null }),
  ...plan(less, settled(desired)),
  ...plan(desired, settled(less)),
  { kind: 'interface', action: 'put', ...plug, ...where },
  { kind: 'veth', action: 'put', ...plug, veth: 'v1', replaces: true, ...where },
  { kind: 'veth', action: 'put', ...plug, sandbox: null, veth: 'v1', replaces: false, ...where },
  { kind: 'vni', action: 'remove', vni: 101, vnis: new Set([100]), reason: '' },
  { kind: 'member', action: 'remove', member: memberOf(100, '2001:db8::2'), reason: '' },
];

/** The words without names, numbers, addresses and everything else that contains a digit. */
function wordsOf(text: string): string[] {
  const words = text.replaceAll(/"[^"]*"/g, '').split(/,?\s+|(?=[;)])|(?<=\()/);
  return [...new Set(words)].filter((word) => word !== '' && !/\d/.test(word));
}

describe('the oldest supported tools', () => {
  const { rules, devices } = parted(changes.filter((change) => !isOfUnderlay(change)));

  it('are tested with every kind of change', () => {
    expect(new Set(changes.map(({ kind }) => kind)).size).toBeGreaterThanOrEqual(17);
  });

  it('know every word of the iproute2 commands', () => {
    const { sandboxes, ...stages } = networkLines(devices, '/run/netns/sk-100');
    const lines = [...Object.values(stages), ...sandboxes.values()].flat();
    expect(lines.length).toBeGreaterThan(50);
    const words = wordsOf(lines.map(({ text }) => text).join('\n'));
    const known = new Set(iproute2.split(/\s+/));
    expect(words.filter((word) => !known.has(word))).toEqual([]);
  });

  it('know every word of the nftables rules', () => {
    const text = [
      new MemberFilter('sk-').script(changes.filter(isOfUnderlay)),
      rulesScript(rules),
      closedGuard(),
      openGuard({ ports: ['vxlan0'], leftMs: 4_000, endWallMs: 3_614_700 }),
    ].join('\n');
    const known = new Set(nftables.split(/\s+/));
    expect(wordsOf(text).filter((word) => !known.has(word))).toEqual([]);
  });
});
