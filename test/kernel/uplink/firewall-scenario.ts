// Uplinks beside the real iptables of a host, in both variants, and the clean-up after an uninstall. Prints the observations;
// firewall.test.ts checks them.

import { advised } from '@skein/advice';
import { HostProcess } from '../support/host-process';
import { Peer } from './peer';
import { inside, internet, publishByHand, shareWith, type Options } from './uplink-world';
import { sh } from '../support/shell';

const [a, b, net] = ['a', 'b', 'net'].map((name) => new Peer(name)) as [Peer, Peer, Peer];
const agents = [1, 2].map((at) => new HostProcess(`h${at}`, `192.0.2.${at}`));
const web = { outbound: true, entryHosts: ['h1'] };
const program = (options: Options) =>
  Promise.all(agents.map((agent) => agent.program(shareWith(options))));
const keeper = new URL('./firewall-program.js', import.meta.url).pathname;

function keep(options: Options, mayChange = true): string[] {
  const share = JSON.stringify(shareWith(options));
  return JSON.parse(
    inside('h1', `${process.execPath} ${keeper} '${share}' ${mayChange}`),
  ) as string[];
}

/** Outbound and to the published port, each in both families. `waitMs` is short where no answer is expected. */
async function passing(waitMs = 5_000): Promise<boolean[]> {
  const answers = await Promise.all([
    ...[internet.ipv4, '2001:db8::254'].map((to) => a.call(to, { waitMs })),
    ...['192.0.2.1', '2001:db8::1'].map((to) => net.call(to, { port: 80, waitMs })),
  ]);
  return answers.map((answer) => /^(net|b) /.test(answer));
}

const inBoth = (variant: string, ...commands: string[]): string =>
  inside(
    'h1',
    ['iptables', 'ip6tables']
      .flatMap((name) => commands.map((each) => `${name}-${variant} ${each}`))
      .join('\n'),
  );

/** Runs the commands that the faults advise. */
function obey(step: string, faults: readonly string[]): void {
  // The faults of both families and variants advise the same step.
  const plain = (fault: string) => fault.replace(/ip6?tables(-\w+)?/g, 'iptables');
  for (const fault of faults) {
    const [remedy = ''] = /run `[^`]+`/.exec(fault) ?? [];
    advised(step, plain(remedy));
    inside('h1', remedy.slice('run `'.length, -1));
  }
}

const copyCount = (variant: string): number =>
  inBoth(variant, '-S').match(/skein-copy/g)?.length ?? 0;

function addAddressRule(variant: string): void {
  const rule = '-d 172.16.0.0/12 -p tcp --syn -m comment --comment "no visitors" -j DROP';
  inside(
    'h1',
    `iptables-${variant} -t nat -A POSTROUTING -s 172.17.0.0/16 ! -o docker0 -j MASQUERADE
     iptables-${variant} -A DOCKER-USER ${rule}`,
  );
}

/** The operator closes the ports of containers by their addresses, and later opens them again. */
async function withAddressRules(variant: string) {
  addAddressRule(variant);
  keep(web);
  keep(web);
  const closed = { copies: copyCount(variant), passing: (await passing(300))[2] };
  inside('h1', `iptables-${variant} -D DOCKER-USER 1`);
  keep(web);
  return { closed, opened: { copies: copyCount(variant), passing: await passing() } };
}

const observed: Record<string, unknown> = {};
await program(web);
publishByHand();
for (const variant of ['nft', 'legacy']) {
  inBoth(variant, '-N DOCKER-USER', '-A FORWARD -j DOCKER-USER', '-P FORWARD DROP');
  const forbidden = { faults: keep(web, false), passing: await passing(300) };
  const docker = { faults: keep(web), passing: await passing() };
  inBoth(
    variant,
    '-A DOCKER-USER -o skup+ -p tcp -m conntrack --ctorigdstport 80 --ctdir ORIGINAL -m comment --comment "not -j yet" -j DROP',
  );
  const closing = keep(web);
  const closed = { faults: closing, passing: (await passing(300)).slice(2) };
  obey('uplink/iptables-plan: iptables -D', closing);
  const opened = { faults: keep(web), passing: await passing() };
  const copied = await withAddressRules(variant);
  inBoth(variant, '-A FORWARD -j REJECT');
  const faults = keep(web);
  const rejected = { faults, passing: await passing(300) };
  obey('uplink/iptables-plan: iptables -I', faults);
  observed[variant] = {
    forbidden,
    docker,
    closed,
    opened,
    copied,
    rejected,
    obeyed: { faults: keep(web), passing: await passing() },
  };
  inBoth(variant, '-F FORWARD', '-P FORWARD ACCEPT');
}

inside(
  'h1',
  `nft 'add table inet own; add chain inet own routed { type filter hook forward priority 0; policy drop; }'`,
);
const faults = keep(web);
const before = await passing(300);
obey('table/hosts: nft', faults);
observed['nftables'] = { faults, before, after: await passing(), left: keep(web) };
inside(
  'h1',
  `nft 'add chain inet own ports; insert rule inet own routed oifname "skup*" ct state new jump ports
    add rule inet own ports udp dport 9 drop; add rule inet own ports oifname "eth0" tcp dport 9 drop
    add rule inet own ports tcp dport { 5-10, 443 } counter log prefix "drop " reject with tcp reset comment "not yet"'`,
);
const closing = keep(web);
const closed = (await passing(300)).slice(2);
obey('uplink/nftables-rules: nft delete', closing);
observed['nftables port'] = { closing, closed, after: await passing(), left: keep(web) };
inside('h1', 'nft delete table inet own; nft delete table inet test');

const chains = (): string[] =>
  (inBoth('nft', '-S') + inBoth('legacy', '-S')).match(/-N SKEIN-FORWARD/g) ?? [];
await program({});
keep({});
observed['chains when off'] = chains().length;

// The script's own functions, without systemd. The containers have ended.
await program(web);
inBoth('legacy', '-P FORWARD DROP');
addAddressRule('nft');
keep(web);
const [chainsBefore, copiesBefore] = [chains().length, copyCount('nft')];
for (const each of [...agents, a, b, net]) each.stop();
sh('ip -n a link del eth0; ip -n t link del eth0; mkdir /run/cleanup');
// As after a reload of the firewall: one jump is gone, and another is there twice.
inside('h1', 'iptables-nft -F FORWARD; iptables-legacy -A FORWARD -j SKEIN-FORWARD');
const printed = inside(
  'h1',
  `{ sed '/^command=/,$d' ${process.env['CLEANUP']}; echo 'folder=/run/cleanup; command=sweep; cancel() { :; }; rm() { case $2 in /run/*) command rm "$@" ;; esac; }; sweep'; } >/run/cleanup/script
  echo SKEIN_NETNS_PREFIX=sk-h1- >/run/cleanup/settings; sh /run/cleanup/script 2>&1`,
);
observed['cleanup'] = {
  printed,
  chains: [chainsBefore, chains().length],
  copies: [copiesBefore, copyCount('nft')],
  left: inside(
    'h1',
    `{ nft list tables; ip link; ip route; ls /run/netns; } | grep -E 'sk-h1|skup' || true`,
  ),
  forwarding: inside(
    'h1',
    'cd /proc/sys/net; cat ipv4/conf/eth[01]/forwarding ipv6/conf/all/forwarding',
  ).split('\n'),
};
process.stdout.write(JSON.stringify(observed));
