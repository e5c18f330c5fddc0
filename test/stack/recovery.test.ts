// Single faults, their effect on users, and recovery. Each test leaves the cluster in order.

import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { setTimeout as delay } from 'node:timers/promises';
import { kernelFaults, readCommitted, clusterProblems } from '@skein/chaos';
import { Stack } from '@skein/harness';
import { lacksEtcd } from '@skein/harness/etcd';
import { eventually, lastingProblems } from '@skein/waiting';
import { describeWherePossible, skipFileIf } from '../support/where-possible';
import { lackingNamespaces } from '../kernel/support/run-scenario';

skipFileIf(await lackingNamespaces());

const all = ['ipam', 'registry', 'gateway', 'agent-h1', 'agent-h2', 'agent-h3'];
const managers = ['consensus-m1', 'consensus-m2', 'consensus-m3'];
/** A move of the store is also shown with 10,000. */
const movedEndpoints = Number(process.env['SKEIN_MOVED_ENDPOINTS'] ?? 200);
let stack: Stack;

beforeAll(async () => {
  stack = await Stack.start();
  await stack.call('POST', '/v1/networks', { name: 'web', subnets: [{ cidr: '10.78.0.0/24' }] });
  for (const [name, host] of [
    ['one', 'h1'],
    ['two', 'h2'],
  ] as const) {
    const { netns } = await stack.cluster.control.call('addContainer', { name });
    const body = { host, name, sandbox: { netns } };
    expect((await attach(body)).status).toBe(201);
  }
});

afterAll(() => stack?.stop());

function attach(body: object, wait = 3_000, network = 'web') {
  return stack.call('POST', `/v1/networks/${network}/endpoints?wait=${wait}`, body);
}

/** Problems of the cluster that don't go away in time. */
function remainingProblems() {
  const { rest } = stack;
  return lastingProblems(() => clusterProblems(stack.cluster.control, rest));
}

async function addressOf(name: string): Promise<string> {
  const { body } = await stack.call('GET', `/v1/networks/web/endpoints/${name}`);
  return (body.addresses[0] as string).split('/')[0] as string;
}

/** Pings from one to two while `act` runs. Returns the number of lost pings. */
async function lostDuring(act: () => Promise<void>): Promise<number> {
  const address = await addressOf('two');
  const pinging = stack.cluster.control.call('run', {
    container: 'one',
    argv: ['ping', '-i', '0.1', '-W', '2', address],
    tag: 'pings',
    timeoutMs: 600_000,
  });
  await delay(200);
  await act();
  await stack.cluster.control.call('interrupt', { tag: 'pings' });
  const { stdout } = await pinging;
  const [, sent, received] =
    /(\d+) packets transmitted, (\d+) (?:packets )?received/.exec(stdout) ?? [];
  expect(Number(sent)).toBeGreaterThan(2);
  return Number(sent) - Number(received);
}

async function kill(...processes: string[]): Promise<void> {
  await Promise.all(processes.map((process) => stack.cluster.control.call('kill', { process })));
}

async function start(...processes: string[]): Promise<void> {
  await Promise.all(processes.map((process) => stack.cluster.control.call('start', { process })));
}

async function detach(name: string, network = 'web'): Promise<void> {
  const { status } = await stack.call('DELETE', `/v1/networks/${network}/endpoints/${name}`);
  expect(status).toBe(200);
}

async function attachSoon(name: string): Promise<void> {
  const key = { 'idempotency-key': `${name}-${performance.now()}` };
  const attach = () => stack.call('POST', '/v1/networks/web/endpoints', { host: 'h1', name }, key);
  await eventually(async () => expect(await attach()).toMatchObject({ status: 201 }));
  await detach(name);
}

describe('recovery', () => {
  it('an attach returns and lists a host with a paused agent as behind', async () => {
    await stack.cluster.control.call('signal', { process: 'agent-h2', signal: 'SIGSTOP' });
    const { status, body } = await attach({ host: 'h1', name: 'waits' }, 500);
    await stack.cluster.control.call('signal', { process: 'agent-h2', signal: 'SIGCONT' });
    expect(status).toBe(201);
    expect(body.behind).toEqual(['h2']);
    await detach('waits');
  });

  it('other requests that were interrupted by a gateway crash are answered when repeated, and not executed twice', async () => {
    const base = '/v1/networks/resumed';
    await stack.call('POST', '/v1/networks', { name: 'resumed' });
    const batch = (name: string) => ({ endpoints: [{ host: 'h1', name }] });
    const requests: [path: string, body: object, status: number, undone?: string][] = [
      ['/v1/networks', { name: 'kept' }, 201],
      ['/v1/networks', { name: 'undone' }, 201, '/v1/networks/undone'],
      ['/v1/networks', { name: 'web' }, 409],
      [`${base}/subnets`, { cidr: '10.81.0.0/24' }, 201],
      ['/v1/exclusions', { cidr: '10.82.0.0/24' }, 201],
      [`${base}/services`, { name: 'kept' }, 201],
      [`${base}/services`, { name: 'undone' }, 409, `${base}/services/undone`],
      [`${base}/endpoints:batch`, batch('a'), 201],
      [`${base}/endpoints:batch`, batch('b'), 410, `${base}/endpoints/b`],
    ];
    const sendAll = () =>
      Promise.all(
        requests.map(([path, body], at) =>
          stack.call('POST', path, body, { 'idempotency-key': `resumed-${at}` }),
        ),
      );
    const locks = async (): Promise<number> => {
      const { body } = await stack.call('GET', '/v1/kv?prefix=/skein/idempotency/');
      return (body.kvs as unknown[]).length;
    };
    const locked = (await locks()) + requests.length;
    await stack.cluster.control.call('signal', { process: 'ipam', signal: 'SIGSTOP' });
    const cutOff = sendAll().catch(() => undefined);
    await eventually(async () => expect(await locks()).toBeGreaterThanOrEqual(locked));
    // One more round trip, after which the gateway has passed on all requests.
    await locks();
    await kill('gateway');
    await stack.cluster.control.call('signal', { process: 'ipam', signal: 'SIGCONT' });
    expect(await cutOff).toBeUndefined();
    await start('gateway');
    const undone = requests.flatMap(([, , , path]) => path ?? []);
    for (const path of undone)
      await eventually(async () => expect((await stack.call('DELETE', path)).status).toBe(200));
    expect(await sendAll()).toMatchObject(requests.map(([, , status]) => ({ status })));
    for (const path of undone) expect((await stack.call('GET', path)).status).toBe(404);
    await detach('a', 'resumed');
  });

  it('an attach that was interrupted by a gateway crash returns its endpoint when repeated', async () => {
    const path = '/v1/networks/web/endpoints?wait=20000';
    const body = { host: 'h1', name: 'cut-off' };
    const key = { 'idempotency-key': 'cut-off' };
    await stack.cluster.control.call('signal', { process: 'agent-h2', signal: 'SIGSTOP' });
    const cutOff = stack.call('POST', path, body, key).catch(() => undefined);
    const shown = () => stack.call('GET', '/v1/networks/web/endpoints/cut-off');
    await eventually(async () => expect((await shown()).status).toBe(200));
    const made = await shown();
    await kill('gateway');
    await stack.cluster.control.call('signal', { process: 'agent-h2', signal: 'SIGCONT' });
    expect(await cutOff).toBeUndefined();
    await start('gateway');
    const again = await stack.call('POST', path, body, key);
    expect(again).toMatchObject({ status: 201, body: { id: made.body.id, behind: [] } });
    const other = await stack.call('POST', path, { ...body, host: 'h2' }, key);
    expect(other.body.code).toBe('idempotency_key_reused');
    await detach('cut-off');
    const gone = await stack.call('POST', path, body, key);
    expect(gone).toMatchObject({ status: 410, body: { code: 'endpoint_gone', id: made.body.id } });
    expect((await shown()).status).toBe(404);
  });

  it('a missing sandbox is a fault only of its own endpoint', async () => {
    const lost = { host: 'h1', name: 'lost', sandbox: { netns: '/run/netns/none' } };
    const { status, body } = await attach(lost);
    expect(status).toBe(201);
    expect(body.faults).toMatchObject([{ endpointId: body.id, code: 'sandbox_not_found' }]);
    const next = await attach({ host: 'h1', name: 'next' });
    expect(next.body.behind).toEqual([]);
    expect(next.body.faults ?? []).toEqual([]);
    await detach('lost');
    await detach('next');
  });

  it('endpoints of different networks may have the same name', async () => {
    await stack.call('POST', '/v1/networks', { name: 'db' });
    expect((await attach({ host: 'h1', name: 'same' }, 3_000, 'db')).status).toBe(201);
    expect((await attach({ host: 'h1', name: 'same' })).status).toBe(201);
    await detach('same', 'db');
    expect((await stack.call('GET', '/v1/networks/web/endpoints/same')).status).toBe(200);
    await detach('same');
    expect((await stack.call('DELETE', '/v1/networks/db')).status).toBeLessThan(300);
  });

  it('deleting a network during attaches leaves no partly attached endpoint', async () => {
    await stack.call('POST', '/v1/networks', { name: 'brief' });
    const attaching = [1, 2, 3, 4, 5, 6].map((n) =>
      attach({ host: 'h1', name: `b${n}` }, 3_000, 'brief'),
    );
    await delay(10);
    const deleted = await stack.call('DELETE', '/v1/networks/brief');
    const answers = await Promise.all(attaching);
    const attached = answers.filter(({ status }) => status === 201);
    if (deleted.status < 300) expect(attached).toEqual([]);
    for (const { body } of attached) await detach(body.name as string, 'brief');
    if (deleted.status >= 300) {
      expect(deleted.body.code).toBe('network_in_use');
      expect((await stack.call('DELETE', '/v1/networks/brief')).status).toBeLessThan(300);
    }
  });

  it('an outage of NATS loses no ping, and the control plane recovers by itself', async () => {
    const lost = await lostDuring(async () => {
      await kill('nats');
      await delay(3_000);
      await start('nats');
      await attachSoon('after-nats');
    });
    expect(lost).toBe(0);
    expect(await remainingProblems()).toEqual([]);
  });

  it('killing all processes at once loses no ping, and the cluster recovers', async () => {
    const lost = await lostDuring(async () => {
      await kill(...all, ...managers, 'nats');
      await delay(1_500);
      await start('nats');
      await start(...managers, ...all);
      await attachSoon('after-all');
    });
    expect(lost).toBe(0);
    expect(await remainingProblems()).toEqual([]);
  });

  describeWherePossible(lacksEtcd, 'a move to etcd and back', () => {
    it('keeps all endpoints and loses no ping', async () => {
      const move = async (from: string, to: string) => {
        const options = ['--from', from, '--to', to, '--yes', '--json'];
        const { code, stdout, stderr } = await stack.commands.run(['store', 'copy', ...options]);
        expect({ code, stderr }).toMatchObject({ code: 0 });
        if (process.env['SKEIN_MOVED_ENDPOINTS'] !== undefined) process.stderr.write(stdout);
        return JSON.parse(stdout) as { revision: number; keys: number };
      };
      await stack.call('POST', '/v1/networks', {
        name: 'moved',
        subnets: [{ cidr: '10.79.0.0/16' }],
      });
      const names = Array.from({ length: movedEndpoints }, (_, n) => `e${n}`);
      const attachAll = async (): Promise<void> => {
        for (let name = names.pop(); name !== undefined; name = names.pop()) {
          const { status } = await attach({ host: 'h3', name }, 0, 'moved');
          expect(status).toBe(201);
        }
      };
      await Promise.all(Array.from({ length: 32 }, attachAll));
      const lost = await lostDuring(async () => {
        const there = await move('managers', 'etcd');
        expect(there.keys).toBeGreaterThan(movedEndpoints);
        expect((await stack.call('GET', '/v1/cluster')).body.store).toBe('etcd');
        await attachSoon('on-etcd');
        const back = await move('etcd', 'managers');
        expect(back.revision).toBeGreaterThan(there.revision);
        await attachSoon('on-managers');
      });
      expect(lost).toBe(0);
      const { body } = await stack.call('GET', '/v1/networks/moved');
      expect(body.endpoints).toBe(movedEndpoints);
    }, 600_000);
  });

  it('leaves the store and the kernels consistent', async () => {
    const { rest } = stack;
    await eventually(async () => {
      const committed = await readCommitted(rest);
      const kernel = await kernelFaults(stack.cluster.control, committed);
      expect([...committed.findings.map(({ message }) => message), ...kernel]).toEqual([]);
    }, 10_000);
  });
});
