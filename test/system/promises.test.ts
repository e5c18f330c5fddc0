// Checks the promises P1, P2, P3, P4, P6, P8, P11, P12, P13 and P14.
// One short story on a real cluster, with containers that a CNI runtime starts. The tests build on
// each other.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { Stack } from '@skein/harness';
import { netnsOfContainer } from '@skein/local-cluster';
import { eventually } from '@skein/waiting';
import { lackingNamespaces } from '../kernel/support/run-scenario';
import { callCni } from '../support/cni-plugin';
import { skipFileIf } from '../support/where-possible';

skipFileIf(await lackingNamespaces());

const hosts = { front: 'h1', back: 'h2', thief: 'h3' };
type Container = keyof typeof hosts;
const back = '10.87.0.9';
const wantsAddress = { CNI_ARGS: `IP=${back}` };
const services = ['ipam', 'registry', 'gateway', 'consensus-m1', 'consensus-m2', 'consensus-m3'];
let stack: Stack;

beforeAll(async () => {
  stack = await Stack.shared();
  await stack.skein('network create story --subnet 10.87.0.0/24');
  for (const name of Object.keys(hosts)) await stack.cluster.control.call('addContainer', { name });
});
afterAll(() => stack?.stop());

function cni(command: 'ADD' | 'DEL', container: Container, env?: Record<string, string>) {
  const place = { host: hosts[container], netns: `/run/netns/${netnsOfContainer(container)}` };
  return callCni(stack.cluster, { command, container, ...place, config: { name: 'story' }, env });
}
const inside = (container: Container, command: string) =>
  stack.run(command.split(' '), netnsOfContainer(container));
const isReached = async (waitSeconds = 20): Promise<boolean> =>
  (await inside('front', `ping -c 1 -W ${waitSeconds} ${back}`)).code === 0;
const get = async (path: string) => (await stack.call('GET', `/v1/${path}`)).body;

it('a container answers the first packet after its attach (P6)', async () => {
  expect(await cni('ADD', 'front')).toMatchObject({ code: 0 });
  expect(await cni('ADD', 'back', wantsAddress)).toMatchObject({ code: 0 });
  expect(await isReached()).toBe(true);
});

it('no other container gets its address (P1), and the cluster tells who has it (P8)', async () => {
  expect(await cni('ADD', 'thief', wantsAddress)).toMatchObject({ details: 'address_taken' });
  await eventually(async () =>
    expect((await get(`addresses/${back}`)).holders).toMatchObject([{ host: 'h2' }]),
  );
});

it('an agent repairs a kernel that differs from the store (P2)', async () => {
  const { vni } = await get('networks/story');
  await stack.sh(`ip -n sk-h1-${vni} link delete vxlan0`);
  await eventually(() => isReached(1), 120_000);
});

it('a command does not report a change that a host has not confirmed (P11)', async () => {
  await stack.signal('agent-h2', 'SIGSTOP');
  const printed = await stack.skein('attach story --host h1 --name late --wait 300');
  await stack.signal('agent-h2', 'SIGCONT');
  expect(printed).toMatch(/^programmed +not yet on h2$/m);
});

it('an acknowledged write outlives the leader (P3)', async () => {
  const leader = stack.memberProcess((await get('cluster')).leaderId);
  await stack.skein('kv put story/written yes');
  await stack.kill(leader);
  await eventually(async () => expect(await stack.skein('kv get story/written')).toBe('yes\n'));
  await stack.start(leader);
});

it('containers keep talking without managers and agents (P4), and restart without a manager (P12)', async () => {
  await Promise.all(['nats', ...services, 'agent-h1'].map((name) => stack.kill(name)));
  expect(await isReached()).toBe(true);
  expect(await cni('DEL', 'back')).toEqual({ code: 0 });
  expect(await cni('ADD', 'back')).toMatchObject({ ips: [{ address: `${back}/24` }] });
  await eventually(() => isReached(1), 120_000);
});

it('the managers return, and take no network away (P14)', async () => {
  const links = async () => (await inside('back', 'ip -o link')).stdout;
  const before = await links();
  await stack.start('nats');
  await Promise.all([...services, 'agent-h1'].map((name) => stack.start(name)));
  await eventually(async () => {
    const { body } = await stack.call('POST', '/v1/networks/story/endpoints', { host: 'h2' });
    expect(body).toMatchObject({ behind: [] });
  }, 120_000);
  expect([await links(), await isReached()]).toEqual([before, true]);
});

it('a policy outlives a change that does not name it, and a restart of the agent (P13)', async () => {
  await stack.skein('network update story --policy deny');
  await stack.skein('network update story --label team=a');
  await stack.kill('agent-h2');
  await stack.start('agent-h2');
  expect(await isReached(1)).toBe(false);
  await stack.skein('network update story --policy allow');
  await eventually(() => isReached(1), 120_000);
});
