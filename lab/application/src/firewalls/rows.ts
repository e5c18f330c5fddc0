// The kinds of hosts. A new kind is one row.

import type { Cell } from './table';

/** Cells that differ from those with bridges, and the words with which `doctor` must name them. */
export interface NamedCells {
  readonly says: string;
  readonly covers: (cell: Cell) => boolean;
}

export interface Row {
  /** For `--only`. */
  readonly name: string;
  readonly title: string;
  /** It needs the packages of ufw and firewalld. */
  readonly needsFirewalls?: true;
  /** Sets up the host's firewall before Docker starts. */
  readonly setUp?: string;
  readonly afterDocker?: string;
  readonly afterSkein?: string;
  /** The step of `doctor` that lets containers pass the firewall. */
  readonly advice?: string;
  /** The firewall closes Skein's own ports, so `skein init` must advise this step. */
  readonly adviceOfInit?: string;
  /** Closes Skein's own ports in the way of this firewall. Default: an own chain of nftables. */
  readonly closePort?: string;
  /** Saves the rules. The host then reboots, first with bridges and later with Skein. */
  readonly save?: string;
  readonly named?: readonly NamedCells[];
  /** These cells must end when the operator runs the commands that `doctor` prints. */
  readonly untilMended?: readonly NamedCells[];
  /** A step that these commands must have. */
  readonly remedy?: string;
  /** Commands of the manual, each with the cell that it opens. */
  readonly openings?: Readonly<Record<string, string>>;
}

const inBoth = (...changes: string[]): string =>
  changes.map((change) => `iptables ${change}; ip6tables ${change}`).join('\n');

const enableUfw = 'systemctl start ufw; ufw --force enable';
const openPorts = 'firewall/advice: skein firewall open';

/** The rules of ufw-docker: new connections to private addresses must come from such addresses. */
function ufwDockerRules(file: string, prefix: string, ranges: readonly string[]): string {
  const deny = `${prefix}-docker-logging-deny`;
  const rules = [
    `-j ${prefix}-user-forward`,
    '-m conntrack --ctstate RELATED,ESTABLISHED -j RETURN',
    ...ranges.map((range) => `-j RETURN -s ${range}`),
    ...ranges.map((range) => `-j ${deny} -m conntrack --ctstate NEW -d ${range}`),
    '-j RETURN',
  ];
  const chains = [`${prefix}-user-forward`, deny, 'DOCKER-USER'].map((name) => `:${name} - [0:0]`);
  const lines = [...chains, ...rules.map((rule) => `-A DOCKER-USER ${rule}`), `-A ${deny} -j DROP`];
  return `printf '%s\\n' '*filter' '${lines.join("' '")}' COMMIT >>/etc/ufw/${file}`;
}

const isOfSkein = ({ from, to }: Cell): boolean => from.kind === 'skein' || to.kind === 'skein';

const isOfContainer = ({ kind }: Cell['from']): boolean => kind !== 'host' && kind !== 'machine';

/** From a bridge, these calls go through Docker's proxy, which is a program of the host. */
const pastInput: NamedCells = {
  says: 'own ports do not apply when a container calls',
  covers: ({ from, kind, isOpen }) =>
    isOpen &&
    (kind === 'published' ? isOfContainer(from) : kind === 'mapped' && from.kind === 'skein'),
};

/** Docker's bridge for `-p` has no IPv6, so these calls go through Docker's proxy. */
const throughInput: NamedCells = {
  says: 'IPv6 clients reach the -p',
  covers: ({ to, kind, family, isOpen }) =>
    !isOpen && to.kind === 'skein' && kind === 'mapped' && family === 'ipv6',
};

export const rows: readonly Row[] = [
  { name: 'plain', title: "Docker's own rules" },
  {
    name: 'accept',
    title: 'a router with the policy ACCEPT in FORWARD',
    setUp: 'sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1',
    afterDocker: inBoth('-P FORWARD ACCEPT'),
    closePort: 'iptables -A INPUT -i lan0 -j REJECT',
  },
  {
    name: 'ufw',
    title: 'ufw',
    needsFirewalls: true,
    setUp: enableUfw,
    advice: 'table/hosts: ufw route',
    adviceOfInit: openPorts,
    closePort: 'ufw prepend deny 8480/tcp',
    named: [pastInput, throughInput],
  },
  {
    name: 'firewalld',
    title: 'firewalld',
    needsFirewalls: true,
    setUp: 'systemctl unmask firewalld; systemctl start firewalld',
    advice: 'table/hosts: firewall-cmd --permanent',
    adviceOfInit: openPorts,
    closePort: 'firewall-cmd --zone=work --change-interface=lan0',
    named: [throughInput],
  },
  {
    name: 'ufw-docker',
    title: 'ufw with the rules of ufw-docker',
    needsFirewalls: true,
    setUp: `
      ${ufwDockerRules('after.rules', 'ufw', ['10.0.0.0/8', '172.16.0.0/12', '192.168.0.0/16'])}
      ${ufwDockerRules('after6.rules', 'ufw6', ['fd00::/8'])}
      ${enableUfw}`,
    afterSkein: 'ufw route allow in on skup+; ufw route allow out on skup+',
    adviceOfInit: openPorts,
    named: [pastInput, throughInput],
    untilMended: [{ says: 'lets all published ports pass', covers: isOfSkein }],
    remedy: 'table/hosts: ufw route',
    openings: {
      'ufw route allow proto tcp to any port 80': 'internet → api, published, ipv4',
      'ufw allow in on skup+ to any port 81': 'app → host, private, ipv4',
      'ufw allow 8001/tcp': 'internet → web, mapped, ipv6',
    },
  },
  {
    name: 'docker-user',
    title: "rules in DOCKER-USER that keep Docker's containers from the LAN",
    setUp: `iptables -N DOCKER-USER
      iptables -A DOCKER-USER -s 172.16.0.0/12 -d 192.168.0.0/16 -m conntrack --ctstate NEW -j DROP`,
  },
  {
    name: 'saved-nftables',
    title: 'a ruleset of nftables that was saved before a reboot',
    // nft cannot load the rules that Docker writes with the nft variant of iptables.
    setUp: `for name in iptables ip6tables; do update-alternatives --set $name /usr/sbin/$name-legacy; done
      nft 'add table inet own; add chain inet own input { type filter hook input priority 0; }
      add rule inet own input iifname "wan0" tcp dport 81 drop'`,
    save: 'nft list ruleset >/etc/nftables.conf; systemctl -q enable nftables',
  },
  {
    name: 'saved-iptables',
    title: 'rules of iptables that were saved before a reboot',
    setUp: inBoth('-A INPUT -i wan0 -p tcp --dport 81 -j DROP'),
    closePort: 'iptables -A INPUT -i lo -j ACCEPT; iptables -P INPUT DROP',
    save: `for program in iptables ip6tables; do
      $program-save >/etc/$program.rules; echo "$program-restore /etc/$program.rules" >>/etc/at-boot
    done`,
  },
];
