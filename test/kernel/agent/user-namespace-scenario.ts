// Uses the features that must work without root, in the world of services. Prints the
// observations; user-namespace.test.ts checks them.

import { NetlinkKernel } from '@skein/netlink';
import { parseRule } from '@skein/share';
import { tryKernel } from '../../../apps/host-agent/src/underlay/kernel-abilities';
import {
  agentOf,
  agents,
  observe,
  peers,
  restartAgents,
  service,
  shareOf,
  tcp,
  udp,
  vip4,
  vip6,
  type Observed,
  type Options,
} from '../support/services-world';
import { sh } from '../support/shell';

const { one, two, lan } = peers;
const floating = '10.1.0.200';
const common: Options = {
  services: 'vip',
  outbound: true,
  flows: true,
  hasFloatingAddresses: true,
};

/** Each rule allows all endpoints to connect to one of `targets`. */
async function program(policy: 'audit' | 'deny', ...targets: string[]): Promise<void> {
  const rules = targets.map((to) => ({
    ...parseRule({ from: 'any', to }),
    id: to,
    name: to,
    networkId: 'web',
  }));
  for (const [id, agent] of agents) {
    const share = shareOf(id, { ...common, policy }, [service({ a: 'serving' })]);
    const endpoints = share.endpoints.map((endpoint) =>
      endpoint.id === 'b' ? { ...endpoint, allowedAddresses: [floating] } : endpoint,
    );
    const { faults } = await agent.program({ ...share, endpoints, rules });
    if (faults.length > 0) throw new Error(faults.join('\n'));
  }
}

/** Returns the servers or errors that clients on both hosts get from these addresses. */
async function ask(...addresses: string[]): Promise<string> {
  const answers: string[] = [];
  for (const target of addresses.flatMap((address) => [tcp(address), udp(address)])) {
    for (const client of [one, two]) answers.push(...Object.keys(await client.run('ask', target)));
  }
  return [...new Set(answers.map((answer) => answer.split(' ')[0]))].join();
}

async function answersWith(...setup: Parameters<typeof program>): Promise<string[]> {
  await program(...setup);
  return [
    await ask('10.1.0.5', 'fd00:1::5'),
    await ask(vip4, vip6),
    await ask('192.0.2.4', 'fd99::4'),
  ];
}

const settings = { self: 'h9', vtep: '192.0.2.9', vxlanPort: 4_789, netnsPrefix: 'sk-h9-' };
const steps = {
  abilities: () => tryKernel(new NetlinkKernel({ netnsDir: '/run/netns', ...settings }), settings),
  audited: () => lan.run('listen', 80).then(() => answersWith('audit')),
  floating: () => {
    sh(`ip -n b addr add ${floating}/16 dev eth0`);
    return one.run('ask', tcp(floating));
  },
  allowed: () => answersWith('deny', 'any', 'outside'),
  revoked: async () => {
    await one.run('open', 'direct', tcp('10.1.0.5'));
    await one.run('open', 'service', tcp(vip4));
    await Promise.all(['direct', 'service'].map((id) => one.run('say', id)));
    await program('deny');
    return [await one.run('next', 'direct'), await one.run('say', 'service')];
  },
  denied: () => answersWith('deny'),
  flows: () =>
    sh(
      'nsenter --net=/run/netns/sk-h1-100 nft -n list set inet skein-policy sk-flows-denied-ipv4-ports',
    ),
  repairs: async () => {
    restartAgents();
    await program('deny');
    return (await agentOf('h1').check()).repairs;
  },
};
export type Observations = Observed<typeof steps>;
await observe(steps);
