// Encrypted networks on a whole cluster: turning encryption on and off and rotating keys under traffic, and a tunnel without control plane.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { Stack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { describeWherePossible } from '../support/where-possible';
import { lackingWireguard } from '../support/wireguard';

let stack: Stack;
const hosts = ['h1', 'h2', 'h3'];
/** By container. */
const addresses = new Map<string, string>();

async function run(where: object, ...argv: string[]): Promise<string> {
  return (await stack.cluster.control.call('run', { ...where, argv })).stdout;
}

/** The container `NETWORK-HOST`. */
async function attach(network: string, host: string): Promise<void> {
  const name = `${network}-${host}`;
  const { netns } = await stack.cluster.control.call('addContainer', { name });
  const endpoint = { host, name, sandbox: { netns } };
  const { body } = await stack.call(
    'POST',
    `/v1/networks/${network}/endpoints?wait=9000`,
    endpoint,
  );
  expect([body.behind, body.hostFaults]).toEqual([[], undefined]);
  addresses.set(name, body.addresses[0].split('/')[0]);
}

/** With one packet of the network's largest size. */
async function reaches(container: string, to: string): Promise<boolean> {
  const argv = ['ping', '-c1', '-W1', '-Mdo', '-s1362', addresses.get(to) as string];
  return (await run({ container }, ...argv)).includes(' 1 received');
}

/** Returns the pings between the containers of `web` that were lost meanwhile. */
async function lostDuring(change: () => Promise<void>): Promise<number[]> {
  const { control } = stack.cluster;
  const pings = hosts.map((host, at) => {
    const argv = ['ping', '-n', '-i0.01', `10.91.0.${2 + ((at + 1) % 3)}`];
    return control.call('run', { container: `web-${host}`, argv, tag: host, timeoutMs: 100_000 });
  });
  await change().finally(() => Promise.all(hosts.map((tag) => control.call('interrupt', { tag }))));
  return (await Promise.all(pings)).flatMap(({ stdout }) => {
    const answered = new Set([...stdout.matchAll(/icmp_seq=(\d+) ttl/g)].map(([, n]) => Number(n)));
    const sent = Number(/(\d+) packets transmitted/.exec(stdout)?.[1]);
    expect(answered.size).toBeGreaterThan(sent / 2);
    const all = Array.from({ length: Math.max(...answered) }, (_, at) => at + 1);
    return all.filter((each) => !answered.has(each));
  });
}

async function vxlanDevices(network: string): Promise<string[]> {
  const { vni } = (await stack.call('GET', `/v1/networks/${network}`)).body;
  const links = await Promise.all(
    hosts.map((id) => run({ netns: `sk-${id}-${vni}` }, 'ip', 'link')),
  );
  return [...new Set(links.join().match(/vxlan\d/g))];
}

async function publicKeys(): Promise<string[]> {
  const { keys } = (await stack.call('GET', '/v1/host-keys')).body;
  return keys.map(({ publicKey }: { publicKey: string }) => publicKey);
}

describeWherePossible(await lackingWireguard(), 'an encrypted network', () => {
  beforeAll(async () => {
    stack = await Stack.start({ managers: 1 });
    await stack.skein('network create web --subnet 10.91.0.0/24');
    for (const host of hosts) await attach('web', host);
  });

  afterAll(() => stack?.stop());

  it('is the first reason for a host to have a key', async () => {
    expect(await stack.skein('host keys')).toContain('no host has a key');
    expect(await stack.skein('host rotate-key')).toContain('nothing to rotate');
    expect(await stack.skein('host rotate-key h9')).toContain('host_not_found');
  });

  it('carries the first packet when the attach returns, with a smaller MTU', async () => {
    expect(await stack.skein('network create spare --encrypted')).toMatch(/, encrypted$/m);
    expect(await stack.skein('network show spare')).toContain('since its creation');
    expect(await stack.skein('cluster defaults --encrypted')).toMatch(/encrypted +yes/);
    expect(await stack.skein('network create db --subnet 10.92.0.0/24')).toContain('encrypted');
    await Promise.all(['h1', 'h2'].map((host) => attach('db', host)));
    expect([await reaches('db-h1', 'db-h2'), await reaches('db-h2', 'db-h1')]).toEqual([
      true,
      true,
    ]);
    expect(await run({ container: 'db-h1' }, 'ip', 'link')).toContain('mtu 1390');
    expect(await vxlanDevices('db')).toEqual(['vxlan1']);
    expect(await publicKeys()).toHaveLength(2);
  });

  it('is turned on, rotates its keys and is turned off without losing a packet', async () => {
    const lost = await lostDuring(async () => {
      expect(await stack.skein('network update web --encrypted')).toMatch(
        /yes, since .*\(revision \d+\)/,
      );
      expect(await vxlanDevices('web')).toEqual(['vxlan1']);
      const before = await publicKeys();
      expect(await stack.skein('host rotate-key')).toContain('rotated 3 keys: h1, h2, h3');
      expect(await stack.skein('host rotate-key H2')).toContain('rotated 1 key: h2');
      expect(new Set([...before, ...(await publicKeys())]).size).toBe(6);
      expect(await stack.skein('network update web --no-encrypted')).toMatch(/encrypted +no/);
      expect(await vxlanDevices('web')).toEqual(['vxlan0']);
    });
    expect(lost).toEqual([]);
    const rotated = async () =>
      (
        await stack.call('GET', '/v1/events?from=1&prefix=host.key', undefined, {
          accept: 'application/json',
        })
      ).body.events;
    await eventually(async () => expect(await rotated()).toHaveLength(4));
  });

  it('keeps the private key on its host', async () => {
    const file = join(stack.cluster.record.dataDir, 'hosts/h1/tunnel-keys.json');
    const [{ privateKey, publicKey }] = JSON.parse(readFileSync(file, 'utf8'));
    expect(statSync(file).mode & 0o777).toBe(0o600);
    const stored = JSON.stringify((await stack.call('GET', '/v1/kv?prefix=/skein/host/')).body);
    expect([stored.includes(publicKey), stored.includes(privateKey)]).toEqual([true, false]);
  });

  it('goes on without a control plane, where a restarted agent repairs a dead tunnel', async () => {
    const { control } = stack.cluster;
    const { processes } = await control.call('status', {});
    const agent = processes.find(({ name }) => /agent.*h1/.test(name))?.name as string;
    for (const { name } of processes)
      if (/registry|nats|agent/.test(name)) await control.call('kill', { process: name });
    expect(await reaches('db-h1', 'db-h2')).toBe(true);
    for (const device of ['wg0', 'wg1'])
      await run({ netns: 'sk-h1-tunnel' }, 'ip', 'link', 'del', device);
    expect(await reaches('db-h1', 'db-h2')).toBe(false);
    // It does not get ready without NATS.
    control.call('start', { process: agent }).catch(() => undefined);
    await eventually(() => reaches('db-h2', 'db-h1'));
  });
});
