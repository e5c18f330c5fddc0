// Docker's own bridge is the specification for outside lookups too. A container gets an answer in
// Skein exactly when it gets one on a bridge, under each policy.

import { expect } from '@jest/globals';
import { lookupsRule, type Sites } from './sites';

const site = { name: 'api.corp.example', address: '198.18.0.6' };

const firewall = (rules: string): string =>
  `nft 'table ip own { chain out { type filter hook output priority 0; oif lo accept; ${rules}; }; }'`;
const tunnel = `ip tuntap add tun0 mode tun; ip addr add 10.8.0.2/24 dev tun0; ip link set tun0 up
  ip route add 0.0.0.0/1 dev tun0; ip route add 128.0.0.0/1 dev tun0`;

/** Each script runs in the namespace of a new container, before its lookup. */
const cases: Readonly<Record<string, { script: string; name?: string }>> = {
  plain: { script: 'true' },
  'lost-datagram': { script: 'true', name: 'lost.test' },
  'kill-switch': { script: firewall('drop') },
  'only-dns': { script: firewall('udp dport != 53 drop') },
  'no-dns': { script: firewall('udp dport 53 drop') },
  'dead-tunnel': { script: tunnel },
  'no-route': { script: 'ip route del default' },
};

/** Returns for each case whether its container gets an answer. */
async function answersIn(sites: Sites, network: string): Promise<Record<string, boolean>> {
  const answers = Object.entries(cases).map(async ([title, { script, name }]) => {
    const container = `${network}-${title}`;
    await sites.start(container, '--network', network);
    const pid = await sites.engine.run('inspect', '-f', '{{.State.Pid}}', container);
    await sites.stack.sh(`nsenter -t ${pid} -n sh -e <<'END'\n${script}\nEND`);
    const asked = name === undefined ? site.name : `${network}.${name}`;
    const addresses = await sites.lookUp(container, asked).catch(() => []);
    return [title, addresses.length > 0] as const;
  });
  return Object.fromEntries(await Promise.all(answers));
}

export async function compareLookups(sites: Sites): Promise<void> {
  await sites.engine.run('network', 'create', 'paths-bridge');
  const onBridge = await answersIn(sites, 'paths-bridge');
  // Two networks that both fail would not differ.
  expect(onBridge).toMatchObject({ plain: true, 'lost-datagram': true, 'only-dns': true });
  // From release 28 on, Docker asks the host's name servers from the host.
  const version = await sites.engine.run('version', '-f', '{{.Server.Version}}');
  const isFromHost = Number.parseInt(version, 10) >= 28;
  expect(onBridge).toMatchObject({ 'kill-switch': isFromHost, 'dead-tunnel': isFromHost });
  for (const policy of ['allow', 'audit', 'deny'] as const) {
    await sites.network(`paths-${policy}`, policy);
    if (policy === 'deny') await sites.setRules('paths-deny', lookupsRule);
    expect([policy, await answersIn(sites, `paths-${policy}`)]).toEqual([policy, onBridge]);
  }
  await sites.setRules('paths-deny', `any domain=${site.name}`);
  for (const title of ['plain', 'no-dns']) {
    const reached = await sites.reached(`paths-deny-${title}`, site.address);
    expect([title, reached.length > 0]).toEqual([title, onBridge[title]]);
  }
  // The check of the path is no traffic of the container.
  expect(await sites.dryRun('paths-audit')).toEqual([]);
}
