// The list of problems with its remedies and mutes, from the commands to the store.

import { expect, it } from '@jest/globals';
import { advised } from '@skein/advice';
import { keys } from '@skein/contracts';
import { settled } from '../../../../libs/registry/test/records';
import { context, features } from '../../../../libs/registry/test/world';
import { silence } from '../../../../libs/registry/test/world-of-three';
import {
  applied,
  differences,
  exported,
  gateway,
  labeledContainer,
  matching,
  useCluster,
  world,
} from '../../test/applied-cluster';
import * as device from '../device/device';
import * as network from '../network/network';
import { allow } from '../policy/policy';
import { list, mute, unmute } from './problem';

useCluster();

const detailsOf = async (code: string): Promise<string> =>
  (await world.problems(code)).map(({ detail }) => detail).join('\n');

async function printed(command: (session: ReturnType<typeof gateway.session>) => Promise<unknown>) {
  const session = gateway.session();
  await command(session);
  return session.out.text;
}

async function followRule(detail: string): Promise<void> {
  const line = advised('table/networks: skein policy allow --from', detail);
  const [, , , name = '', , from = '', , to = '', , port = ''] = line.split(' ');
  await allow(gateway.session(), name, { from: [from], to: [to], port: [port], wait: 300 });
}

async function reportHiddenNetwork(): Promise<void> {
  await applied('networks: {shop: {}}');
  world.agent('h2').problems = [{ code: 'network_hidden', network: 'shop', detail: 'is hidden' }];
  world.heartbeat('h2');
}

it('shows the problem of an agent while its heartbeats have it', async () => {
  await reportHiddenNetwork();
  expect(await printed(list)).toMatch(/network_hidden +shop +broken .* is hidden/);
  world.now += 11_000;
  world.heartbeat('h2');
  await world.problems();
  expect(await printed((session) => network.show(session, 'shop'))).toMatch(/✘ .*is hidden/);
  world.agent('h2').problems = undefined;
  world.heartbeat('h2');
  expect(await detailsOf('network_hidden')).toBe('');
});

it('stores a problem that has lasted, so that the next registry knows its start', async () => {
  world.problemList.start();
  await reportHiddenNetwork();
  const [{ since } = {}] = await world.problems('network_hidden');
  world.now += 11_000;
  world.heartbeat('h2');
  await world.problems();
  await settled();
  world.problemList.stop();
  const replaced = await world.takeOver();
  for (const part of [replaced.feeds, replaced.restore]) part.stop();
  world.problemList.start();
  const { problems } = await world.problemList.list({ subject: 'shop' }, context());
  expect(problems).toMatchObject([{ code: 'network_hidden', since }]);
});

it('mutes a problem as people type it, and keeps the mute in the configuration file', async () => {
  await reportHiddenNetwork();
  await mute(gateway.session('operator'), ' Network-Hidden', 'SHOP ');
  expect(await world.problems('network_hidden')).toMatchObject([{ isMuted: true }]);
  const file = await exported();
  expect(file).toMatch(/muted-problems:\n +- code: network_hidden\n +subject: shop\n/);
  await unmute(gateway.session('operator'), 'network_hidden', 'shop');
  expect(await printed(list)).toMatch(/network_hidden +shop +broken/);
  expect((await differences(file)).text).toContain('network_hidden of shop');
  await applied(file);
  expect(await differences(file)).toEqual(matching);
  expect(await differences('networks: {shop: {}}')).toEqual(matching);
  await applied('muted-problems: []');
  expect(await printed(list)).not.toContain('muted');
});

it.each([
  ['network_hiden', /Unknown problem/],
  ['restore_unconfirmed', /cannot be muted/],
])('refuses to mute %s', async (code, reason) => {
  await expect(mute(gateway.session(), code, 'cluster')).rejects.toThrow(reason);
});

it('names a published port that no rule opens', async () => {
  await labeledContainer('8080:80');
  await applied('networks: {blog: {policy: deny}}');
  await followRule(await detailsOf('port_without_rule'));
  expect(await detailsOf('port_without_rule')).toBe('');
});

it("names a port of Docker's -p that no rule opens", async () => {
  await applied('networks: {shop: {policy: deny, confined: true}}');
  const labels = { 'skein.ports': '5432:5432/tcp' };
  const container = { runtime: 'docker', id: 'a' } as const;
  const place = { network: 'shop', host: 'h1', endpointId: 'e1' };
  await world.domain.ownEndpoints.attach({ ...place, engine: 'docker', waitMs: 0 }, context());
  const description = { name: 'db-1', service: 'db', labels, container };
  await world.domain.ownEndpoints.describe({ ...place, ...description }, context());
  const detail = await detailsOf('port_without_rule');
  expect(detail).toMatch(/^No rule allows clients from outside at the published port 5432/);
  await followRule(detail);
  expect(await detailsOf('port_without_rule')).toBe('');
});

it('names the devices whose host is off, or has a new address', async () => {
  world.wallNow = Date.now();
  await applied('networks: {shop: {}}');
  await device.add(gateway.session(), 'shop', 'laptop', { host: 'h2', wait: 300 });
  await world.host('h2', { features, vtep: '192.0.2.99', gossip: '192.0.2.99:7946' });
  expect(await world.problems('device_host_moved')).toMatchObject([
    { subject: 'shop/laptop', detail: expect.stringContaining('h2 moved to 192.0.2.99') },
  ]);
  await world.host('h3', { features });
  await silence(world, 'h2');
  expect(await world.problems('device_host_down')).toMatchObject([
    { detail: expect.stringMatching(/laptop cannot connect.* h2, which is down/) },
  ]);
});

it('names a host that has joined and never registered, until it is removed', async () => {
  const joined = { at: 0, request: 'join' };
  const value = JSON.stringify({ host: 'h9', publicKey: 'key', joinToken: 't1', joined });
  await world.store.put({ key: keys.hostIdentity('h9'), value });
  const line = advised('table/upkeep: skein host remove', await detailsOf('host_unregistered'));
  await world.domain.unregistered.remove(line.split(' ')[3] ?? '');
  expect(await detailsOf('host_unregistered')).toBe('');
});

it('lets diff warn of a rule that names nothing, and praise no rule without traffic', async () => {
  await labeledContainer('8080:80');
  const file = 'networks: {blog: {policy: deny, rules: [{from: web, to: bd, ports: [5432]}]}}';
  const warning = 'names service=bd, which matches no running container';
  const { text } = await differences(file, false, 'operator');
  expect(text).toContain(warning);
  expect(text).not.toContain('allow every connection');
  await applied(file);
  expect((await differences(file)).text).toContain(warning);
});
