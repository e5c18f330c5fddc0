// `skein firewall open` with real firewalls, on a host with a private card for the cluster and a
// public one. The operator has banned one address on the private side.

import { afterEach, beforeAll, expect, it } from '@jest/globals';
import { describeWherePossible } from '../support/where-possible';
import { BootedHosts, lacking } from './booted-hosts';

const banned = '192.168.7.66';
const cards = `
  card() {
    ip netns add $1; ip link add $1 up type veth peer name eth0 netns $1
    ip address add $2.1/24 dev $1; ip -n $1 address add $2.2/24 dev eth0
    ip -n $1 link set eth0 up; ip -n $1 route add default via $2.1
  }
  card lan0 192.168.7; card wan0 198.51.100; ip -n lan0 address add ${banned}/24 dev eth0
  systemd-run -q busybox httpd -f -p 81`;

/** Prints the clients that reach the port. */
const whoReaches = (port: number): string => `
  try() {
    ip netns exec $2 perl -MSocket -e 'alarm 1; socket(S, PF_INET, SOCK_STREAM, 0);
      bind(S, sockaddr_in(0, inet_aton($ARGV[0]))) or die;
      connect(S, sockaddr_in(${port}, inet_aton("192.168.7.1"))) and print "$ARGV[1]\\n"' $3 $1
  }
  { try neighbor lan0 192.168.7.2 & try banned lan0 ${banned} & try internet wan0 198.51.100.2 & wait; } |
    sort | xargs`;

const table = (body: string, name = 'inet own'): string => `nft 'table ${name} { ${body}; }'`;
const input = (rules: string, policy = 'drop'): string =>
  `chain input { type filter hook input priority 0; policy ${policy}; iif lo accept; ${rules}; }`;
const zone = (...changes: string[]): string =>
  `systemctl start firewalld
   ${changes.map((change) => `firewall-cmd -q --permanent ${change}`).join('\n')}
   firewall-cmd -q --reload`;
const ban = `--zone=drop --add-source=${banned}`;
const ufw = (...rules: string[]): string =>
  [...rules, '--force enable'].map((rule) => `ufw ${rule}`).join('\n');

const firewalls: Record<string, string> = {
  'firewalld with no bound interface': zone(ban),
  'firewalld with a zone for each card': zone(
    '--zone=internal --add-interface=lan0',
    '--zone=external --add-interface=wan0',
    '--new-ipset=bad --type=hash:ip',
    `--ipset=bad --add-entry=${banned}`,
    '--zone=block --add-source=ipset:bad',
  ),
  'firewalld with a zone for the subnet': zone(ban, '--zone=work --add-source=192.168.7.0/24'),
  ufw: ufw(`deny from ${banned}`),
  'ufw that denies the port': ufw('allow DNS', 'deny 8480/tcp', `deny from ${banned}`),
  'ufw that denies the port on the card': ufw(
    `deny from ${banned}`,
    'deny in on lan0 proto tcp to any port 8480',
  ),
  iptables: `iptables -A INPUT -i lo -j ACCEPT; iptables -A INPUT -s ${banned} -j DROP
    iptables -P INPUT DROP`,
  'iptables with a chain that logs and drops': `iptables -N own; iptables -A own -j DROP
    iptables -A INPUT -i lo -j ACCEPT; iptables -A INPUT -p tcp --syn -j own
    iptables -A INPUT -s ${banned} -m comment --comment 'too many logins' -j own`,
  'iptables-legacy': `iptables-legacy -A INPUT -i lo -j ACCEPT
    iptables-legacy -A INPUT -s ${banned} -j DROP; iptables-legacy -P INPUT DROP`,
  'nftables with an anonymous chain': table(
    input(`ip saddr ${banned} drop; tcp dport 22 jump { ip saddr 192.0.2.0/24 accept; }`),
  ),
  'nftables with a comment': table(input(`comment "by Ansible"; ip saddr ${banned} drop`)),
  'nftables with a chain for each card': table(`
    set bad { type ipv4_addr; elements = { ${banned} }; }
    chain lan { tcp dport 22 accept; reject; }
    ${input('iifname vmap { lan0 : jump lan }; ip saddr @bad counter drop')}`),
  'nftables with a table of bans': `${table(input(`ip saddr ${banned} drop`, 'accept'), 'ip bans')}
    ${table(input('ct state established accept'))}`,
};
/** A zone has all cards that are bound to no other. */
const sharedZone = 'firewalld with no bound interface';

const reset = `
  systemctl stop firewalld; rm -f /etc/firewalld/zones/* /etc/firewalld/ipsets/*
  ufw --force reset >/dev/null; rm /etc/ufw/*.rules.2*
  /lib/ufw/ufw-init flush-all
  if grep -qs filter /proc/net/ip_tables_names; then iptables-legacy -P INPUT ACCEPT; iptables-legacy -F; fi
  for name in 'inet own' 'ip bans'; do nft add table $name; nft delete table $name; done`;

for (const distribution of ['debian-13', 'debian-12'] as const) {
  describeWherePossible(lacking, `skein firewall open on ${distribution}`, () => {
    const world = new BootedHosts('firewalls', distribution);
    const run = (script: string): Promise<string> => world.on('h1', script);

    beforeAll(async () => {
      await world.hosts.prepareDisk('h1', 'chroot . systemctl -q disable firewalld');
      await world.add('h1');
      await run(`${cards}; skein init --address lan0`);
    });
    afterEach(() => run(reset));

    it.each(Object.entries(firewalls))(
      'admits the cluster, and keeps bans: %s',
      async (name, setUp) => {
        await run(setUp);
        await run('skein firewall open --dry-run');
        expect(await run(whoReaches(8_480))).toBe('');
        expect(await run('skein firewall open')).toContain(name.replace(/ .*/, ''));
        const clients = name === sharedZone ? 'internet neighbor' : 'neighbor';
        expect(await run(whoReaches(8_480))).toBe(clients);
        expect(await run(whoReaches(81))).toBe('');
        expect(JSON.parse(await run('skein firewall open --json'))).toMatchObject({
          changed: false,
        });
        await run('skein firewall open 81/tcp');
        expect(await run(whoReaches(81))).toBe('internet neighbor');
      },
    );

    it('opens a port on the interface that is given', async () => {
      await run(`${firewalls['iptables']}; skein firewall open 8480/tcp --interface wan0`);
      expect(await run(whoReaches(8_480))).toBe('internet');
    });

    it('refuses a zone that has both the card and the bans', async () => {
      await run(zone(ban, '--zone=drop --add-interface=lan0'));
      expect(await world.refused('h1', 'skein firewall open')).toContain('a zone of its own');
      expect(await run(whoReaches(8_480))).toBe('');
    });

    it('fails if the port stays closed', async () => {
      await run(zone(`--add-rich-rule='rule port port=8480 protocol=tcp drop'`));
      const refusal = await world.refused('h1', 'skein firewall open 8480/tcp');
      expect(refusal).toContain('firewalld drops 8480/tcp on lan0');
    });
  });
}
