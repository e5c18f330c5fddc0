// What Skein adds to iptables, and what it says about ufw and firewalld.
// test/kernel/uplink/firewall.test.ts has the real programs.

import { describe, expect, it } from '@jest/globals';
import { iptablesChanges, iptablesFindings, nftablesFindings } from './iptables-plan';

const both = { hasOutbound: true, hasPorts: true };

describe("Skein's chain", () => {
  const docker = ['-P FORWARD DROP', '-A FORWARD -o br-0123456789ab -j DOCKER'];
  const changes = iptablesChanges(docker, true);
  const after = [...docker, '-N SKEIN-FORWARD', ...changes.filter((line) => line.startsWith('-A'))];

  it("opens no way into Docker's networks", () => {
    expect(changes.slice(1, 3)).toEqual([
      '-A SKEIN-FORWARD -o br-0123456789ab -j RETURN',
      '-A SKEIN-FORWARD -i skup+ -j ACCEPT',
    ]);
  });

  it('is written once', () => {
    expect([iptablesChanges(after, true), iptablesChanges(docker, false)]).toEqual([[], []]);
  });
});

describe('with ufw', () => {
  const ufw = [
    '-P FORWARD DROP',
    '-N DOCKER-USER',
    '-A FORWARD -j ufw-before-forward',
    '-A FORWARD -j ufw-reject-forward',
    '-A ufw-before-forward -j ufw-user-forward',
  ];
  const allowed = ['-i', '-o'].map((side) => `-A ufw-user-forward ${side} skup+ -j ACCEPT`);
  const others = Array.from(
    { length: 10_000 },
    (_, at) => `-A ufw-user-forward -p tcp -m tcp --dport ${at} -j DROP`,
  );

  it.each<[string, string[], string[]]>([
    [
      'its policy alone',
      [],
      [
        'firewall_opened ufw route allow in on skup+',
        'firewall_opened ufw route allow out on skup+',
      ],
    ],
    ['both directions allowed', [...others, ...allowed], []],
    [
      'published ports denied',
      [allowed[0] ?? '', '-A ufw-user-forward -o skup+ -j DROP'],
      ['firewall_blocks ufw route delete deny out on skup+'],
    ],
    [
      'everything rejected',
      [allowed[1] ?? '', '-A ufw-reject-forward -j REJECT'],
      ['firewall_blocks ufw route allow in on skup+'],
    ],
  ])('%s', (_, rules, expected) => {
    const findings = iptablesFindings('iptables', [...ufw, ...rules], both, true);
    expect(
      findings.map(({ code, message }) => `${code} ${/run `(.*?)`/.exec(message)?.[1]}`),
    ).toEqual(expected);
  });
});

describe('the port 8080:80 and the range 7000-7009/udp', () => {
  const ports = [
    { protocol: 'tcp', port: 8080, targetPort: 80 } as const,
    { protocol: 'udp', port: 7000, targetPort: 7000, count: 10 } as const,
  ].map((port) => ({ serviceId: 'n/api', service: 'api', port }));
  const use = { hasOutbound: false, hasPorts: true, ports };
  const tcp = '-p tcp -m tcp';
  const others = Array.from({ length: 10_000 }, (_, at) => `OWN ${tcp} --dport ${at + 81} -j DROP`);

  it.each<[string[], string[]]>([
    [[...others, `OWN ${tcp} --dport 80 -j REJECT --reject-with tcp-reset`], ['10000 all']],
    [
      ['OWN -o skup+ -m conntrack --ctproto 6 --ctorigdstport 8080 --ctdir ORIGINAL -j DROP'],
      ['0 all'],
    ],
    [['OWN -p udp -m multiport --dports 53,6000:7999 -j DROP'], ['0 all']],
    [['OWN -p udp -m udp --dport 7009 -j DROP'], ['0 some']],
    [[`OWN ! -s 10.0.0.0/8 -i eth0 ${tcp} --dport 80 -j DROP`], ['0 some']],
    [
      [`OWN -s 10.0.0.0/8 ${tcp} --dport 80 -j ACCEPT`, `OWN ${tcp} --dport 80 -j DROP`],
      ['1 some'],
    ],
    [['LOGGED -j LOG', 'LOGGED -j DROP', `OWN ${tcp} --dport 80 -j LOGGED`], ['1 all']],
    [['OWN -m state --state ESTABLISHED -j RETURN', `OWN ${tcp} --dport 80 -j DROP`], ['1 all']],
    [['OWN -o skup+ -j RETURN', `OWN ${tcp} --dport 80 -j DROP`], []],
    [[`OWN -o docker0 ${tcp} --dport 80 -j DROP`, `OWN -i skup+ ${tcp} --dport 80 -j DROP`], []],
    [[`OWN -d 10.0.0.1/32 ${tcp} --dport 80 -j DROP`, `UNUSED ${tcp} --dport 80 -j DROP`], []],
    [[`OWN ${tcp} --dport 80 -j ACCEPT`, 'OWN -p udp -j ACCEPT', 'OWN -j DROP'], []],
  ])('are closed by the rule that is named (%#)', (rules, expected) => {
    const listing = ['FORWARD -j OWN', ...rules].map((rule) => `-A ${rule}`);
    const named = iptablesFindings('iptables', listing, use, true).map(({ message, serviceId }) => {
      const at = rules.findIndex((rule) => message.startsWith(`\`iptables -A ${rule}\``));
      return `${at} ${serviceId === undefined ? 'some' : 'all'}`;
    });
    expect(named).toEqual(expected);
  });
});

it.each([
  [both, false, ['firewall_blocks']],
  [{ ...both, hasOutbound: false }, false, ['firewall_opened']],
  [both, true, []],
])('firewalld with %j, uplinks in a zone: %s', (use, hasWord, codes) => {
  const chains = [
    { table: 'inet firewalld', name: 'filter_FORWARD', dropsByPolicy: false, hasWord },
  ];
  expect(nftablesFindings(chains, use).map(({ code }) => code)).toEqual(codes);
});
