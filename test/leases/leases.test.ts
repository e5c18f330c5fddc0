// Leases and fencing on the real kernel with real processes: what a third host receives from an address while its host is lost. The hosts
// are namespaces of one machine, and agents are killed or stopped.

import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Stack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { sendBeacons, firstAt, waitForBeacons, receivedIn, lastAt, listen } from './beacons';
import { lackingNamespaces } from '../kernel/support/run-scenario';
import { skipFileIf } from '../support/where-possible';

skipFileIf(await lackingNamespaces());

let stack: Stack;
let folder: string;
/** Path of each container's network namespace. */
const netns = new Map<string, string>();

const file = (name: string) => join(folder, name);

beforeAll(async () => {
  folder = mkdtempSync(join(tmpdir(), 'skein-leases-'));
  stack = await Stack.start({ managers: 1 });
  await create('vault', 'fence', '10.81.0.0/24');
  await create('shelf', 'keep', '10.82.0.0/24');
  for (const name of ['one', 'two', 'three']) {
    netns.set(name, (await stack.cluster.control.call('addContainer', { name })).netns);
  }
});

afterAll(async () => {
  await stack?.stop();
  if (folder !== undefined) rmSync(folder, { recursive: true, force: true });
});

function create(name: string, onHostLoss: string, cidr: string) {
  return stack.call('POST', '/v1/networks', { name, onHostLoss, subnets: [{ cidr }] });
}

async function attach(network: string, host: string, name: string, container: string, on: string) {
  const sandbox = { netns: netns.get(container) };
  const body = { host, name, addresses: [on], sandbox };
  return stack.call('POST', `/v1/networks/${network}/endpoints`, body);
}

/** Tries until the previous endpoint has gone. Returns the start of the successful request, before which nothing was committed. */
async function attachAsSoonAsFree(host: string, name: string, container: string, on: string) {
  return eventually(
    async () => {
      const askedAt = Date.now();
      const { status, body } = await attach('vault', host, name, container, on);
      if (status === 201) return askedAt;
      expect([409, 503]).toContain(status);
      expect(['address_taken', 'unavailable', 'deadline_exceeded']).toContain(body.code);
      return false;
    },
    60_000,
    () => true,
  );
}

const stateOf = async (host: string) => (await stack.call('GET', `/v1/hosts/${host}`)).body.state;

const isDown = (host: string) => eventually(async () => expect(await stateOf(host)).toBe('down'));
const isUp = (host: string) => eventually(async () => expect(await stateOf(host)).toBe('up'));

async function linksOf(container: string): Promise<string> {
  const argv = ['ip', '-br', 'link'];
  return (await stack.cluster.control.call('run', { container, argv })).stdout;
}

/** Runs nft in the namespace of the fenced network on h1. */
async function nftInVault(commands: string): Promise<string> {
  const { vni } = (await stack.call('GET', '/v1/networks/vault')).body;
  const argv = ['ip', 'netns', 'exec', `sk-h1-${vni}`, 'nft', commands];
  const { code, stdout, stderr } = await stack.cluster.control.call('run', {
    netns: 'host-h1',
    argv,
  });
  expect(`${code} ${stderr}`).toBe('0 ');
  return stdout;
}

const kill = (process: string) => stack.cluster.control.call('kill', { process });
const signal = (process: string, what: 'SIGSTOP' | 'SIGCONT') =>
  stack.cluster.control.call('signal', { process, signal: what });
const start = (process: string) => stack.cluster.control.call('start', { process });

describe('a lost host', () => {
  it('with fence is silenced by its kernel before its address moves; with keep it keeps its endpoints', async () => {
    for (const [network, on] of [
      ['vault', '10.81.0.9'],
      ['shelf', '10.82.0.9'],
    ] as const) {
      const ears = on.replace(/\d+$/, '3');
      expect((await attach(network, 'h1', 'holder', 'one', on)).status).toBe(201);
      expect((await attach(network, 'h3', 'ears', 'three', ears)).status).toBe(201);
    }
    listen(stack, 'three', file('heard'));
    sendBeacons(stack, 'one', 'old', '10.81.0.3');
    sendBeacons(stack, 'one', 'kept', '10.82.0.3');
    sendBeacons(stack, 'two', 'new', '10.81.0.3');
    await waitForBeacons(file('heard'), 'old', 40);
    await waitForBeacons(file('heard'), 'kept', 40);

    const renewal = await nftInVault('list table bridge skein-guard');
    expect(renewal).toMatch(/"vxlan0" timeout/);
    await kill('agent-h1');
    await isDown('h1');
    const movedAt = await attachAsSoonAsFree('h2', 'successor', 'two', '10.81.0.9');
    await waitForBeacons(file('heard'), 'new', 40);
    const refused = await attach('shelf', 'h2', 'thief', 'two', '10.82.0.9');
    expect(refused.body.code).toBe('address_taken');

    // One of the agent's last renewals reaches the kernel only now, so its timeouts start again.
    await nftInVault(`delete table bridge skein-guard\n${renewal.replaceAll(/ expires \w+/g, '')}`);
    await waitForBeacons(file('heard'), 'new', 80);

    const heard = receivedIn(file('heard'));
    expect(lastAt(heard, 'old')).toBeLessThan(movedAt);
    expect(firstAt(heard, 'new')).toBeGreaterThan(lastAt(heard, 'old'));
    const holders = new Set(
      heard.filter(({ at }) => at >= movedAt).map(({ who, from }) => `${who} ${from}`),
    );
    expect([...holders].sort()).toEqual(['kept 10.82.0.9', 'new 10.81.0.9']);
    const kept = await stack.call('GET', '/v1/networks/shelf/endpoints/holder');
    expect(kept.body.state).toBe('suspended');
  });

  it('returns without the moved address, and with the kept one', async () => {
    await start('agent-h1');
    await isUp('h1');
    const kept = await stack.call('GET', '/v1/networks/shelf/endpoints/holder');
    expect(kept.body).toMatchObject({ state: 'live', addresses: ['10.82.0.9/24'] });
    const gone = await stack.call('GET', '/v1/networks/vault/endpoints/holder');
    expect(gone.body.code).toBe('endpoint_not_found');
    const before = receivedIn(file('heard')).length;
    await waitForBeacons(file('heard'), 'kept', 80);
    const since = receivedIn(file('heard')).slice(before);
    expect(new Set(since.map(({ who }) => who))).toEqual(new Set(['kept', 'new']));
  });

  it('keeps sending if its agent restarts before the lease expires', async () => {
    await kill('agent-h2');
    await start('agent-h2');
    // Longer than a lease: 240 messages with 25 ms between them.
    await waitForBeacons(file('heard'), 'new', 240);
    expect(await stateOf('h2')).toBe('up');
    const found = await stack.call('GET', '/v1/networks/vault/endpoints/successor');
    expect(found.body).toMatchObject({ state: 'live', host: 'h2' });
  });

  it('is silenced while its agent is stopped, and can send again if the agent continues before the host is down', async () => {
    await signal('agent-h2', 'SIGSTOP');
    await isDown('h2');
    const count = () => receivedIn(file('heard')).length;
    const quietFrom = await eventually(() => {
      const at = lastAt(receivedIn(file('heard')), 'new');
      return Date.now() - at > 1_000 && at;
    });
    expect(count()).toBeGreaterThan(0);
    await signal('agent-h2', 'SIGCONT');
    await isUp('h2');
    const [{ body: hosts }, { body: endpoints }] = await Promise.all([
      stack.call('GET', '/v1/hosts/h2'),
      stack.call('GET', '/v1/networks/vault/endpoints'),
    ]);
    expect(hosts.state).toBe('up');
    const isStillHeld = endpoints.endpoints.some(
      (each: { name: string }) => each.name === 'successor',
    );
    if (isStillHeld) await waitForBeacons(file('heard'), 'new', 40);
    else expect(lastAt(receivedIn(file('heard')), 'new')).toBe(quietFrom);
  });
});

describe('a host that was rebooted', () => {
  it('has no endpoints any more, and their addresses are free', async () => {
    expect((await attach('shelf', 'h2', 'short', 'two', '10.82.0.20')).status).toBe(201);
    const { epoch } = (await stack.call('GET', '/v1/hosts/h2')).body;
    await stack.cluster.control.call('rebootHost', { host: 'h2' });
    await start('agent-h2');
    const back = await eventually(async () => {
      const { body } = await stack.call('GET', '/v1/hosts/h2');
      expect(body).toMatchObject({ state: 'up', epoch: epoch + 1 });
      return body;
    });
    expect(back.endpoints).toBe(0);
    const gone = await stack.call('GET', '/v1/networks/shelf/endpoints/short');
    expect(gone.body.code).toBe('endpoint_not_found');
    expect((await attach('shelf', 'h3', 'next', 'three', '10.82.0.20')).status).toBe(201);
  });
});

describe('an operator', () => {
  it('can drain a host: it refuses new endpoints and lists the existing ones', async () => {
    const drained = await stack.call('POST', '/v1/hosts/h1:drain', {});
    expect(drained.body).toMatchObject({
      host: { id: 'h1', isDraining: true, state: 'up' },
      remaining: { counts: { endpoints: 1 }, endpoints: [{ network: 'shelf', name: 'holder' }] },
    });
    const refused = await stack.call('POST', '/v1/networks/shelf/endpoints', { host: 'h1' });
    expect(refused).toMatchObject({ status: 409, body: { code: 'host_draining' } });
    const listed = await stack.call('GET', '/v1/hosts');
    expect(listed.body.hosts.find(({ id }: { id: string }) => id === 'h1').isDraining).toBe(true);
    const back = await stack.call('POST', '/v1/hosts/h1:undrain', {});
    expect(back.body.host.isDraining).toBeUndefined();
  });

  it('can remove a host after a preview; it must be readmitted to join again in the same boot', async () => {
    const preview = await stack.call('DELETE', '/v1/hosts/h1?dryRun=true');
    expect(preview.body.preview).toMatchObject({
      counts: { networks: 1, endpoints: 1, addresses: 1, names: 1 },
      endpoints: [{ network: 'shelf', name: 'holder', addresses: ['10.82.0.9/24'] }],
    });
    await signal('agent-h1', 'SIGSTOP');
    await isDown('h1');
    const gone = await stack.call('DELETE', '/v1/hosts/h1');
    expect(gone).toMatchObject({ status: 200, body: { releasedEndpoints: 1 } });
    const thief = await attach('shelf', 'h2', 'heir', 'two', '10.82.0.9');
    expect(thief.status).toBe(201);
    const again = await stack.call('DELETE', '/v1/hosts/h1');
    expect(again.body.code).toBe('host_not_found');
    expect(await linksOf('one')).toContain('eth');
    await signal('agent-h1', 'SIGCONT');
    await eventually(async () => {
      return !(await linksOf('one')).includes('eth');
    });
    expect((await stack.call('GET', '/v1/hosts/h1')).body.code).toBe('host_not_found');
    const readmitted = await stack.call('POST', '/v1/hosts/h1:readmit', {});
    expect(readmitted.status).toBe(200);
  });
});
