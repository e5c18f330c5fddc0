// Follows the advice about networks, services, policies, CNI and contexts on a real cluster.

import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { keys } from '@skein/contracts';
import { Stack } from '@skein/harness';
import { address, sortableAddress } from '@skein/ip';
import { eventually } from '@skein/waiting';
import { createdNetwork } from '../../../libs/host/runtimes/src/podman/netavark-call';
import { lackingNamespaces } from '../../kernel/support/run-scenario';
import { callCni } from '../../support/cni-plugin';
import { skipFileIf } from '../../support/where-possible';
import { TypingUser } from './typing-user';

skipFileIf(await lackingNamespaces());

let stack: Stack;
let user: TypingUser;
let folder: string;

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'skein-advice-'));
  stack = await Stack.start({ managers: 1, hosts: 2 });
  user = new TypingUser(stack.commands);
});
afterAll(async () => {
  await stack?.stop();
  rmSync(folder, { recursive: true, force: true });
});

const soon = <Result>(check: () => Promise<Result>) => eventually(check, 30_000);
const call = (container: string, line: string) =>
  stack.cluster.control.call('run', { container, argv: line.split(' ') });
const reaches = async (container: string, target: string) =>
  (await call(container, `ping -c 1 -W 1 ${target}`)).code === 0;
const newContainer = async (name: string) =>
  (await stack.cluster.control.call('addContainer', { name })).netns;

/** Attaches a new container, and returns its first address. */
async function attach(network: string, name: string, options = '--host h1'): Promise<string> {
  const netns = await newContainer(name);
  await user.does(`attach ${network} --name ${name} --netns ${netns} --wait 20000 ${options}`);
  return (await user.json(`endpoint show ${network} ${name}`)).addresses[0].split('/')[0];
}

/** Waits until the command prints the fault, and returns its output. */
const untilShown = (line: string, fault: string) =>
  soon(async () => {
    const printed = await user.sees(line);
    expect(printed).toContain(fault);
    return printed;
  });
const untilGone = (line: string, fault: string) =>
  soon(async () => expect(await user.does(line)).not.toContain(fault));

function saved(name: string, text: string): string {
  writeFileSync(join(folder, name), text);
  return join(folder, name);
}

describe('explain', () => {
  it.each([
    ['outbound', 'out-a 203.0.113.9', { outbound: true }],
    ['reached', 'host reached-a', { hostAccess: true }],
  ])('names the option that the network %s lacks', async (name, ends, fields) => {
    await user.does(`network create ${name}`);
    await attach(name, /\S+-a/.exec(ends)?.[0] ?? '');
    const line = `explain ${name} ${ends}`;
    const printed = await user.sees(line);
    await user.changes(name, fields, 'explain/policy-step: skein network update', printed);
    await untilGone(line, 'carries no such traffic');
  });

  it('gives a rule that allows only the connection that was asked for', async () => {
    await user.does('network create ruled --policy deny');
    const client = await attach('ruled', 'client');
    const server = await attach('ruled', 'server', '--host h2');
    await attach('ruled', 'other');
    expect(await reaches('client', server)).toBe(false);
    const printed = await user.sees('explain ruled client server --port icmp');
    await user.follows('policy/policy-text: skein policy allow', printed);
    await soon(() => reaches('client', server));
    expect([await reaches('other', server), await reaches('server', client)]).not.toContain(true);
    expect(await user.sees('explain ruled client server --port 22')).toContain('No rule allows');
  });

  it('says how to publish a port', async () => {
    await user.does('network create shop');
    await attach('shop', 'api-1', '--host h1 --service api');
    const line = 'explain shop 203.0.113.9 api';
    const values = { 'PORT:TARGET': '8081:81' };
    await user.follows(
      'explain/service-step: skein service publish',
      await user.sees(line),
      values,
    );
    expect(await untilShown(line, 'Service api has 8081:81/tcp')).not.toContain('no published');
  });

  it.each([
    ['vip', 'services/member-names: skein network update --services'],
    ['auto', 'services/member-names: skein service update --no-address'],
  ])("makes a member's name lead to its container, with --services %s", async (mode, step) => {
    await user.does(`network create ${mode} --services ${mode}`);
    await attach(mode, `${mode}-peer`);
    const own = await attach(mode, `${mode}-db`, '--host h2 --service db');
    // With `auto`, a service keeps the address that it got for several backends.
    await attach(mode, `${mode}-former`, '--host h2 --service db');
    await soon(async () => (await user.json(`service show ${mode} db`)).addresses?.length === 1);
    await user.does(`detach ${mode} ${mode}-former`);
    const line = `explain ${mode} ${mode}-peer db`;
    await user.follows(step, await untilShown(line, 'member of a cluster'));
    await untilGone(line, 'member of a cluster');
    expect(await user.does(line)).toContain(own);
  });
});

describe('a port that cannot be published', () => {
  beforeAll(() => user.does('network create ports'));

  it('needs its service', async () => {
    const line = 'service publish ports web 8082:80';
    await user.follows('services/published-ports: skein service create', await user.sees(line));
    await user.does(line);
  });

  it('needs a subnet of its family', async () => {
    await user.does('service create ports six');
    const line = 'service publish ports six [2001:db8::1]:8083:80';
    const values = { SUBNET: 'fd00:83::/64' };
    await user.follows(
      'services/port-rules: skein network add-subnet',
      await user.sees(line),
      values,
    );
    await user.does(line);
  });
});

describe('policies', () => {
  it('--outbound ends the warning under deny, and opens nothing without a rule', async () => {
    await user.does('network create closed');
    await attach('closed', 'closed-a');
    const line = 'network update closed --policy deny';
    const step = 'network/network: skein network update --outbound';
    await user.changes('closed', { outbound: true }, step, await user.does(line));
    expect(await user.does(line)).not.toContain('warning');
    expect(await user.sees('explain closed closed-a 203.0.113.9')).toContain('they are refused');
  });

  it('a file with a policy is applied without it, and the policy is set afterwards', async () => {
    await user.does('network create filed');
    const rules = 'rules: [{from: a, to: b}]';
    const apply = (text: string) => `policy apply filed -f ${saved('rules.yaml', text)}`;
    const printed = await user.sees(apply(`policy: deny\n${rules}`));
    await user.does(apply(rules));
    const step = 'policy/policy-file: skein network update --policy';
    await user.changes('filed', { policy: 'deny', confined: true }, step, printed);
  });

  it.each([
    ['allow', 'collects no flows'],
    ['deny', 'only denied and open'],
  ])('--flows shows the allowed flows under %s, and keeps the policy', async (policy, fault) => {
    await user.does(`network create ${policy} --policy ${policy}`);
    await user.does(`policy allow ${policy} --from any --to any`);
    await attach(policy, `${policy}-a`);
    const target = await attach(policy, `${policy}-b`);
    const printed = await untilShown(`flows ${policy}`, fault);
    const step = 'policy/flows: skein network update --flows';
    await user.changes(policy, { flows: true }, step, printed);
    await soon(() => reaches(`${policy}-a`, target));
    expect(await untilShown(`flows ${policy}`, `${policy}-b`)).not.toContain(fault);
  });

  it('suggest gets flows from an audit, and a route keeps a flow under deny', async () => {
    const behind = '198.51.100.7';
    await user.does('network create learn');
    await attach('learn', 'office');
    const vpn = await attach('learn', 'vpn', '--host h2 --allow-address 198.51.100.0/24');
    await call('vpn', `ip address add ${behind}/32 dev eth0`);
    await call('office', `ip route add ${behind} via ${vpn}`);
    const line = 'policy suggest learn';
    const audit = 'policy/flow-query: skein network update --policy';
    await user.changes('learn', { policy: 'audit', confined: true }, audit, await user.sees(line));
    await soon(() => reaches('office', behind));

    const values = { NETWORK: 'learn', PREFIX: '198.51.100.0/24', ENDPOINT: 'vpn' };
    const printed = await untilShown(line, 'left out');
    await user.follows('policy/left-out-flows: skein network route add --via', printed, values);
    await untilGone(line, 'left out');
    const { rules } = await user.json(line);
    await user.does(`policy apply learn -f ${saved('rules.json', JSON.stringify(rules))}`);
    await user.does('network update learn --policy deny');
    await soon(() => reaches('office', behind));
    expect(await reaches('office', vpn)).toBe(false);
  });
});

describe('addresses', () => {
  const audit = 'address audit --grace 0 --network';
  const keyOf = async (network: string, text: string) =>
    keys.address((await user.json(`network show ${network}`)).id, sortableAddress(address(text)));

  it('a label takes effect when its network allows such labels', async () => {
    await user.does('network create labeled --subnet 10.71.0.0/24');
    await attach('labeled', 'lb', '--host h1 --label skein.allow-address=10.71.0.100');
    const line = 'endpoint show labeled lb';
    const step = 'endpoints/allowances: skein network update --allows-address-labels';
    const printed = await untilShown(line, 'allows-address-labels');
    await user.changes('labeled', { allowsAddressLabels: true }, step, printed);
    await untilGone(line, 'allows-address-labels');
    expect((await user.json(line)).allowedAddresses).toEqual(['10.71.0.100']);
  });

  it('the repair after an audit of one network leaves the others alone', async () => {
    for (const name of ['audited', 'spared']) {
      const { id } = await user.json(`network create ${name}`);
      await user.does(`kv put ${keys.endpointName(id, 'ghost')} {"endpointId":"gone"} --yes`);
    }
    const step = 'address/address: skein address audit --repair';
    await user.follows(step, await user.sees(`${audit} audited`));
    await user.does(`${audit} audited`);
    await user.follows(step, await user.sees(`${audit} spared`));
  });

  it.each([
    ['only', '10.72.0', []],
    ['further', '10.73.0', ['10.73.0.101']],
  ])('the %s floating address is withdrawn if it is not held', async (name, start, others) => {
    await user.does(`network create ${name} --subnet ${start}.0/24`);
    const flags = [`${start}.100`, ...others].map((allowed) => `--allow-address ${allowed}`);
    await attach(name, `${name}-a`, `--host h1 ${flags.join(' ')}`);
    await user.does(`kv del ${await keyOf(name, `${start}.100`)} --yes`);
    const printed = await user.sees(`${audit} ${name} --repair`);
    await user.follows('audit/floating: skein endpoint update', printed);
    await user.does(`${audit} ${name}`);
    const { allowedAddresses = [] } = await user.json(`endpoint show ${name} ${name}-a`);
    expect(allowedAddresses).toEqual(others);
  });
});

describe('a field of CNI that Skein does not support', () => {
  /** Attaches a container as a runtime does. */
  async function add(name: string, fields: object = {}) {
    const container = `${name}-${Object.keys(fields).length}`;
    const about = { container, netns: await newContainer(container), host: 'h1' };
    return callCni(stack.cluster, { command: 'ADD', ...about, config: { name, ...fields } });
  }

  it.each([
    ['ipam', { ipam: { type: 'host-local' } }, '10.74.0'],
    ['ranges', { runtimeConfig: { ipRanges: [[{ subnet: '10.75.0.128/25' }]] } }, '10.75.0'],
  ])('%s is replaced by a new network', async (name, fields, start) => {
    const values = { SUBNET: `${start}.0/24`, RANGE: `${start}.128/25` };
    const { msg } = await add(name, fields);
    await user.follows('cni/cni-call: skein network create --subnet', msg, values);
    const first = name === 'ipam' ? 2 : 128;
    expect(await add(name)).toMatchObject({ ips: [{ address: `${start}.${first}/24` }] });
  });

  it.each([
    ['mtu', { mtu: 1_300 }, { mtu: 1_300 }, 'cni/cni-call: skein network update --mtu'],
    ['masq', { ipMasq: true }, { outbound: true }, 'cni/cni-call: skein network update --outbound'],
  ])('%s is replaced by an option of the network', async (name, fields, changed, step) => {
    await user.does(`network create ${name}`);
    await user.changes(name, changed, step, (await add(name, fields)).msg, { MTU: '1300' });
    expect(await add(name)).toMatchObject({ code: 0 });
  });

  it("Podman's --ip-range is replaced by a new network", async () => {
    const create = (more: object) =>
      createdNetwork(
        JSON.stringify({ name: 'podman', id: 'a', subnets: [{ subnet: '10.76.0.0/24', ...more }] }),
        (name) => user.json(`network show ${name}`),
      );
    const refusal = await create({ lease_range: { start_ip: '10.76.0.129' } }).catch(String);
    const step = 'podman/netavark-call: skein network create --subnet';
    await user.follows(step, refusal as string, { RANGE: '10.76.0.128/25' });
    await create({});
    expect(await attach('podman', 'podman-a')).toBe('10.76.0.128');
  });
});

describe('a host', () => {
  it('reaches one of two networks that overlap', async () => {
    for (const name of ['first', 'second']) {
      await user.does(`network create ${name} --subnet 10.77.0.0/24 --allow-overlap --host-access`);
      await attach(name, `${name}-a`);
    }
    const printed = await untilShown('host show h1', 'overlap');
    const step = 'table/hosts: skein network update --no-host-access';
    await user.changes('second', { hostAccess: false }, step, printed);
    await untilGone('host show h1', 'overlap');
    await stack.output(['ping', '-c', '1', '-W', '5', '10.77.0.2'], 'host-h1');
  });

  it('agrees with a registry that has lost the encryption of a network', async () => {
    const { id } = await user.json('network create secret');
    const { kvs } = await user.json(`kv get ${keys.network(id)}`);
    await attach('secret', 'secret-a');
    const target = await attach('secret', 'secret-b', '--host h2');
    await user.does('network update secret --encrypted --wait 30000');
    await user.does(`kv put ${keys.network(id)} ${kvs[0].value} --yes`);
    const printed = await untilShown('host show h1', 'keeps network secret encrypted');
    await user.follows('table/hosts: skein network update --encrypted', printed);
    await untilGone('host show h1', 'keeps network');
    expect(await user.json('network show secret')).toMatchObject({ encrypted: true });
    await soon(() => reaches('secret-a', target));
  });

  it('is tested after its drain has ended', async () => {
    await user.does('host drain h2');
    const line = 'cluster test --hosts h2';
    await user.follows('cluster-test/test-plan: skein host undrain', await user.sees(line));
    expect(await user.does(line)).not.toContain('draining');
  });
});

it('a missing context is added from an export, with the role that was chosen', async () => {
  const laptop = new TypingUser(stack.commands, { HOME: folder, XDG_CONFIG_HOME: folder });
  const missing = await laptop.sees('context use prod');
  const wrong = await laptop.sees(`context add prod ${saved('login', 'a token')}`);
  const step = 'context/context: skein context export --role';
  const login = await user.follows(step, wrong, { NAME: 'alice', ROLE: 'viewer' });
  const values = { FILE: saved('login', login) };
  const added = await laptop.follows('client/contexts: skein context add', missing, values);
  expect(added).toContain('with the role viewer');
  await laptop.does('context use prod');
});
