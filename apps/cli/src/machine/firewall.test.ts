import { describe, expect, it } from '@jest/globals';
import { firewallAdvice, openingsOf, type Firewalls } from './firewall';

const table = (name: string, chain: string, rules: string): string =>
  `table ${name} {\n\tchain ${chain} {\n\t\ttype filter hook input priority filter; ${rules}\n\t}\n}\n`;
const zone = (heading: string, target: string): string => `${heading}\n  target: ${target}\n\n`;
const ofUfw = '-P INPUT DROP\n-A INPUT -j ufw-before-input\n-A ufw-user-input -j DROP';

it.each<[Firewalls, string[]]>([
  [{ iptables: '-P INPUT ACCEPT\n-P FORWARD DROP\n-A INPUT -i lo -j ACCEPT' }, []],
  [{ ufw: 'Status: active', iptables: ofUfw }, ['ufw']],
  [{ ufw: 'Status: active', iptables: `${ofUfw}\n-A INPUT -p udp -j own` }, ['ufw', 'iptables']],
  [{ iptables: '-A INPUT -j REJECT', ip6tables: '-P INPUT DROP' }, ['iptables', 'ip6tables']],
  [
    {
      firewalld:
        zone('block', '%%REJECT%%') +
        zone('docker (active)', 'ACCEPT') +
        zone('public (default)', 'default') +
        zone('work (active)', 'DROP'),
      nftables: table('inet firewalld', 'filter_INPUT', 'policy accept; reject'),
    },
    ['the zone public of firewalld', 'the zone work of firewalld'],
  ],
  [
    {
      nftables:
        table('ip filter', 'INPUT', 'policy drop;') +
        table('inet skein-host', 'input', 'policy accept; drop') +
        table('inet netavark', 'INPUT', 'policy accept;\n\t}\n\tchain FORWARD { drop') +
        table('inet filter', 'input', 'policy drop;'),
    },
    ['the nftables chain inet filter input'],
  ],
])('with %j, a port must be opened in %j', (found, firewalls) => {
  expect(openingsOf(found, ['4789/udp']).map(({ firewall }) => firewall)).toEqual(firewalls);
});

describe('the warning of init and join', () => {
  const ports = ['7946/tcp', '4789/udp'];
  const dropping = 'type filter hook input priority filter; policy drop;';

  it.each<[Firewalls, string]>([
    [{ ufw: 'Status: active\n7946 ALLOW' }, 'open 4789/udp'],
    [{ firewalld: 'ports: 4789/udp' }, 'open 7946/tcp'],
    [{ nftables: `${dropping}\ntcp dport 17946 accept` }, 'open 7946/tcp 4789/udp'],
    [{ iptables: '-P INPUT DROP' }, 'open 7946/tcp 4789/udp'],
  ])('for %j names the closed ports', (found, advice) => {
    expect(firewallAdvice(found, ports)).toMatch(new RegExp(`${advice}$`));
  });

  it.each([
    { iptables: '-P INPUT ACCEPT\n-P FORWARD DROP' },
    { nftables: `${dropping}\nth dport { 4789, 7946 } accept` },
  ])('is none for %j', (found) => expect(firewallAdvice(found, ports)).toBeUndefined());
});
