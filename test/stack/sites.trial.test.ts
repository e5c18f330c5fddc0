// Hosts behind NAT on a whole cluster. Each of h2 and h3 translates its own packets, and takes no connection from outside.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { advised } from '@skein/advice';
import { Stack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { printedByDoctor } from '../support/doctor-advice';
import { describeWherePossible } from '../support/where-possible';
import { lackingWireguard } from '../support/wireguard';

let stack: Stack;

/** Each address has its own zone of connection tracking, so a new one ends all connections. */
async function putBehindNat(host: string, address: string, flags = ''): Promise<void> {
  const zone = `ct zone set ${address.split('.')[3]}`;
  const rules = `table ip nat-lab; delete table ip nat-lab; table ip nat-lab {
    chain private { type filter hook prerouting priority -300; iifname eth0 ip daddr != ${address} drop; ${zone}; }
    chain own { type filter hook output priority -300; ${zone}; }
    chain inbound { type filter hook input priority 0; iifname eth0 ct state != established drop; }
    chain outbound { type nat hook postrouting priority 100; oifname eth0 snat to ${address} ${flags}; }
  }`;
  const argv = ['sh', '-ec', `ip address add ${address}/32 dev eth0; nft '${rules}'`];
  const { code, stderr } = await stack.cluster.control.call('run', { netns: `host-${host}`, argv });
  expect(`${code} ${stderr}`).toBe('0 ');
  const known = async () => (await stack.call('GET', `/v1/hosts/${host}`)).body.publicAddress;
  await eventually(async () => expect(await known()).toBe(address), 60_000);
}

/** Until full-size frames pass between h2 and h3 by this path, and gossip finds both alive. */
function untilPath(wanted: string): Promise<unknown> {
  return eventually(async () => {
    const { pairs } = (await stack.call('GET', '/v1/reachability')).body as {
      pairs: { state: string; path?: string; handshakeAgoMs?: number }[];
    };
    const { hosts } = (await stack.call('GET', '/v1/hosts')).body as {
      hosts: { opinions?: { alive: number }; udpBlockedFrom?: string[] }[];
    };
    const good = pairs.filter(
      ({ state, path, handshakeAgoMs }) =>
        state === 'ok' && path === wanted && handshakeAgoMs !== undefined,
    );
    return (
      good.length === 2 && hosts.every((each) => each.opinions?.alive === 2 && !each.udpBlockedFrom)
    );
  }, 60_000);
}

describeWherePossible(await lackingWireguard(), 'two hosts behind NAT', () => {
  beforeAll(async () => {
    stack = await Stack.start({ managers: 1, mayHaveNat: true });
    await Promise.all([putBehindNat('h2', '192.0.2.102'), putBehindNat('h3', '192.0.2.103')]);
    await stack.call('POST', '/v1/networks', { name: 'web' });
    for (const host of ['h2', 'h3']) {
      await stack.call('POST', '/v1/networks/web/endpoints', { host, name: host });
    }
  });

  afterAll(() => stack?.stop());

  it('open a direct path for a clear network and for gossip', async () => {
    await untilPath('encrypted');
    expect((await stack.call('GET', '/v1/networks/web')).body.effectiveMtu).toBe(1_390);
  });

  it('need a relay when one gets a new address with random ports, as doctor advises', async () => {
    await putBehindNat('h3', '192.0.2.113', 'fully-random');
    // Unlike an installed one, this server takes minutes to drop the hosts' former connections.
    await stack.kill('nats');
    await stack.start('nats');
    const command = await eventually(async () => {
      const printed = await printedByDoctor(stack);
      return advised('errors/path-remedy: skein host relay', printed, { HOST: 'h1' });
    }, 120_000);
    await stack.skein(command.replace('skein ', ''));
    await untilPath('relayed');
  });

  it('use the relay for a further address with random ports', async () => {
    await putBehindNat('h3', '192.0.2.123', 'fully-random');
    await untilPath('relayed');
  });
});
