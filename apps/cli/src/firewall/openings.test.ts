import { describe, expect, it } from '@jest/globals';
import type { Wanted } from './clients';
import type { Zone } from './firewalld';
import { iptablesRuleset } from './iptables';
import { nftablesRuleset, type NftablesObject } from './nftables';
import { obstaclesOf, openingsOf, type Firewalls } from './openings';

const gossip: Wanted = {
  device: 'lan0',
  address: '10.0.0.1',
  subnet: '10.0.0.0/24',
  peers: ['10.0.0.2'],
  protocol: 'tcp',
  port: 7_946,
  state: 'new',
  isForAllDevices: false,
};
const none: Firewalls = { firewalld: undefined, ufw: '', iptables: [], nftables: [] };

const commandsFor = (found: Firewalls, packet = gossip): string[] =>
  openingsOf(found, [packet]).flatMap(({ commands }) => commands.map((words) => words.join(' ')));

function withIptables(...lines: string[]): Firewalls {
  const ruleset = iptablesRuleset(lines.join('\n'));
  return { ...none, iptables: [{ program: 'iptables', family: 'ip', ruleset }] };
}

describe('iptables', () => {
  const accept = (place: string) => `iptables -w -I ${place} -i lan0 -p tcp --dport 7946 -j ACCEPT`;

  it.each<[string[], string[]]>([
    [['-P INPUT ACCEPT', '-P FORWARD DROP'], []],
    [['-A INPUT -s 203.0.113.0/25 -j DROP', '-A INPUT ! -i lan+ -j DROP'], []],
    [['-P INPUT DROP', '-A INPUT -p tcp -m multiport --dports 22,7000:8000 -j ACCEPT'], []],
    [['-P INPUT DROP', '-A INPUT -p tcp -m tcp --dport 17946 -j ACCEPT'], [accept('INPUT 2')]],
    [['-A INPUT -m set --match-set bad src -j DROP', '-A INPUT -j REJECT'], [accept('INPUT 2')]],
    [['-A INPUT -m comment --comment "-j ACCEPT" -j DROP'], [accept('INPUT 1')]],
    [['-A INPUT -j own', '-A own -s 10.9.9.9/32 -j DROP', '-A own -j DROP'], [accept('own 2')]],
    [
      ['-A INPUT -j log', '-A INPUT -s 10.9.9.9/32 -j log', '-A log -j DROP'],
      [accept('INPUT 1'), 'iptables -w -I INPUT 1 -s 10.9.9.9/32 -j log'],
    ],
    [
      ['-A INPUT -p tcp -j DROP', '-A INPUT -j f2b', '-A f2b -s 10.9.9.9/32 -j REJECT'],
      [accept('INPUT 1'), 'iptables -w -I INPUT 1 -j f2b'],
    ],
    [
      ['-A INPUT -p tcp -j DROP', '-A INPUT -j own', '-A own -s 10.9.9.9/32 -j ACCEPT'],
      [accept('INPUT 1')],
    ],
  ])('with %j runs %j', (lines, commands) => {
    expect(commandsFor(withIptables(...lines))).toEqual(commands);
  });

  it('does not take a rule for new connections as one for VXLAN', () => {
    const found = withIptables('-P INPUT DROP', '-A INPUT -m conntrack --ctstate NEW -j ACCEPT');
    expect(commandsFor(found)).toEqual([]);
    expect(commandsFor(found, { ...gossip, state: 'untracked' })).toHaveLength(1);
  });

  it('names a ban of another host, and a rule that it cannot judge', () => {
    const found = withIptables('-A INPUT -m mark --mark 1 -j DROP', '-A INPUT -s 10.0.0.2 -j DROP');
    const text = 'iptables drops 7946/tcp from 10.0.0.2 on lan0, by -A INPUT -s 10.0.0.2 -j DROP';
    expect(obstaclesOf(found, [gossip], ({ peers }) => [undefined, ...peers])).toEqual({
      drops: [{ port: '7946/tcp', text }],
      unsure: ['iptables: -A INPUT -m mark --mark 1 -j DROP'],
    });
  });
});

it('ufw gets its rule before a denial of the port, and behind the bans', () => {
  const rules = [
    ['allow tcp 53 0.0.0.0/0 any 0.0.0.0/0 DNS - in', '-p tcp --dport 53 -j ACCEPT'],
    ['allow udp 53 0.0.0.0/0 any 0.0.0.0/0 DNS - in', '-p udp --dport 53 -j ACCEPT'],
    ['deny tcp 7946 0.0.0.0/0 any 0.0.0.0/0 in', '-p tcp --dport 7946 -j DROP'],
    ['deny any any 0.0.0.0/0 any 10.9.9.9 in', '-s 10.9.9.9 -j DROP'],
  ];
  const ufw = rules.map(([tuple, rule]) => `\n### tuple ### ${tuple}\n-A ufw-user-input ${rule}\n`);
  const found = withIptables(
    '-P INPUT DROP',
    '-A INPUT -j ufw-before-input',
    '-A ufw-before-input -j ufw-user-input',
  );
  expect(commandsFor({ ...found, ufw: ufw.join('') }).slice(-2)).toEqual([
    'ufw insert 2 allow in on lan0 proto tcp from 0.0.0.0/0 to any port 7946',
    'ufw insert 2 deny in on lan0 proto tcp from 10.9.9.9 to any port 7946',
  ]);
});

describe('nftables', () => {
  const field = (protocol: string, name: string) => ({ payload: { protocol, field: name } });
  const is = (left: object, right: unknown, op = '==') => ({ match: { op, left, right } });
  const [accept, drop] = [{ accept: null }, { drop: null }];
  const state = { ct: { key: 'state' } };

  it.each<[string, object[][], string | undefined]>([
    ['drop', [], 'add rule inet own input'],
    ['accept', [[is(field('ip', 'saddr'), '@bad'), drop]], undefined],
    [
      'drop',
      [[is(field('th', 'dport'), { set: [22, { range: [7_000, 8_000] }] }), accept]],
      undefined,
    ],
    ['drop', [[is(field('udp', 'dport'), 7_946), accept]], 'add rule inet own input'],
    ['accept', [[is(field('ip6', 'nexthdr'), 'udp', '!='), drop]], undefined],
    ['accept', [[is(state, 'invalid', 'in'), drop], [drop]], 'insert rule inet own input handle 1'],
    [
      'accept',
      [[{ vmap: { key: state, data: { set: [['new', drop]] } } }]],
      'insert rule inet own input handle 0',
    ],
  ])('with the policy %s and %j runs %j', (policy, rules, place) => {
    const entry = { family: 'inet', table: 'own', name: 'input', policy };
    const objects = rules.map((expr, handle): NftablesObject => ({
      rule: { chain: 'input', handle, expr },
    }));
    const bad = { set: { name: 'bad', elem: ['10.9.9.9'] } };
    const nftables = [{ entry, ruleset: nftablesRuleset(entry, [bad, ...objects]) }];
    const commands =
      place === undefined ? [] : [`nft ${place} iifname "lan0" tcp dport 7946 accept`];
    expect(commandsFor({ ...none, nftables })).toEqual(commands);
  });

  it('does not take a rule against scans, as nftables 1.0 prints it, for one against all', () => {
    const entry = { family: 'inet', table: 'own', name: 'input', policy: 'accept' };
    const flags = ['fin', 'syn'];
    const expr: object[] = [is({ '&': [field('tcp', 'flags'), flags] }, flags), { drop: null }];
    const ruleset = nftablesRuleset(entry, [{ rule: { chain: 'input', handle: 3, expr } }]);
    expect(commandsFor({ ...none, nftables: [{ entry, ruleset }] })).toEqual([]);
  });

  it.each([
    [22, []],
    [7_946, ['the nftables chain inet own input: the rule with the handle 3 in the chain input']],
  ])('opens the port beside an anonymous chain for port %d, and doubts %j', (port, unsure) => {
    const entry = { family: 'inet', table: 'own', name: 'input', policy: 'drop' };
    const expr: (object | string)[] = [
      is(field('tcp', 'dport'), port),
      'jump {\n\t\t\tdrop\n\t\t}',
    ];
    const ruleset = nftablesRuleset(entry, [{ rule: { chain: 'input', handle: 3, expr } }]);
    const found = { ...none, nftables: [{ entry, ruleset }] };
    expect(commandsFor(found)).toEqual([
      'nft add rule inet own input iifname "lan0" tcp dport 7946 accept',
    ]);
    expect(obstaclesOf(found, [gossip], () => [undefined]).unsure).toEqual(unsure);
  });
});

describe('firewalld', () => {
  function zone(name: string, target = 'default', ...sources: string[]): Zone {
    return { name, target, sources, hasSources: sources.length > 0, ports: [] };
  }
  function openedZones(ofCard: Zone, ...others: Zone[]): string[] {
    const firewalld = { zones: [ofCard, ...others], zoneOf: new Map([['lan0', ofCard.name]]) };
    return openingsOf({ ...none, firewalld }, [gossip]).map(
      ({ firewall }) => firewall.split(' ')[2]!,
    );
  }

  it.each<[Zone[], string[]]>([
    [[zone('drop', 'DROP', '203.0.113.0/25', '10.0.0.66'), zone('external')], ['public']],
    [[zone('block', 'REJECT', '10.0.0.0/8')], ['public']],
    [[zone('office', 'default', '192.168.0.0/16')], ['public']],
    [[zone('work', 'default', '10.0.0.0/24')], ['work']],
    [[zone('cluster', 'DROP', '10.0.0.1', '10.0.0.2')], ['cluster']],
    [[zone('hosts', 'default', '10.0.0.3')], ['public', 'hosts']],
    [[zone('trusted', 'ACCEPT', '10.0.0.0/24')], []],
  ])('beside %j opens %j', (others, opened) => {
    expect(openedZones(zone('public'), ...others)).toEqual(opened);
  });

  it("opens the card's zone drop only if it has no bans", () => {
    expect(openedZones(zone('drop', 'DROP'))).toEqual(['drop']);
    expect(() => openedZones(zone('drop', 'DROP', '203.0.113.1'))).toThrow('that it keeps out');
  });
});
