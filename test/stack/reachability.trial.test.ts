// Reachability between hosts as the agents' probes find it, and what the API reports when the underlay has a fault.

import { afterAll, beforeAll, expect, it } from '@jest/globals';
import { Stack } from '@skein/harness';
import { eventually } from '@skein/waiting';
import { ClusterPoller } from '../../apps/cli/src/top/cluster-poller';
import { unusedProbeEveryMs } from '../../apps/host-agent/src/probes/prober';
import { apiOf } from '../support/cli-api';

/** Nothing but probes is sent in this network, so the next one may be far off. */
const probedWithinMs = unusedProbeEveryMs + 15_000;

let stack: Stack;

interface Pair {
  readonly from: string;
  readonly to: string;
  readonly state: string;
  readonly rttMs?: number;
}

beforeAll(async () => {
  stack = await Stack.shared();
  await stack.call('POST', '/v1/networks', { name: 'web', subnets: [{ cidr: '10.79.0.0/24' }] });
  for (const host of ['h1', 'h2']) {
    const { status } = await stack.call('POST', '/v1/networks/web/endpoints', { host, name: host });
    expect(status).toBe(201);
  }
});

afterAll(() => stack?.stop());

async function pairs(): Promise<Pair[]> {
  return (await stack.call('GET', '/v1/reachability')).body.pairs;
}

/** Waits until two pairs are known and both have this state. */
async function becomes(state: string): Promise<Pair[]> {
  return eventually(async () => {
    const found = await pairs();
    expect(found).toMatchObject([{ state }, { state }]);
    return found;
  }, probedWithinMs);
}

async function faultyInTop(): Promise<string[]> {
  const { hosts } = await new ClusterPoller(apiOf(stack)).poll();
  return hosts.filter(({ isFaulty }) => isFaulty).map(({ name }) => name);
}

/** Lets h2's underlay drop the matching VXLAN datagrams that arrive; null: none. */
async function underlayDrops(what: string | null): Promise<void> {
  const rule = `udp dport 4789 ${what} drop`;
  const chain = `chain in { type filter hook prerouting priority -300; ${rule}; }\n`;
  const text = ['table inet fault', 'delete table inet fault'];
  if (what !== null) text.push(`table inet fault { ${chain}}`);
  const { code, stderr } = await stack.cluster.control.call('run', {
    netns: 'host-h2',
    argv: ['nft', `${text.join('\n')}\n`],
    timeoutMs: 10_000,
  });
  expect(`${code} ${stderr}`).toBe('0 ');
}

it('reports that hosts with a common network reach each other with full-size frames, and no other pairs', async () => {
  const open = await becomes('ok');
  expect(open.map(({ from, to }) => `${from} ${to}`).sort()).toEqual(['h1 h2', 'h2 h1']);
  for (const { rttMs } of open) expect(rttMs).toBeGreaterThan(0);
});

it('counts the frames that arrive between hosts, on request', async () => {
  await becomes('ok');
  const frames = async (): Promise<Record<string, number>> => {
    const { status, body } = await stack.call('GET', '/v1/traffic');
    expect([status, body.silent]).toEqual([200, []]);
    return Object.fromEntries(
      (body.ways as { from: string; to: string; frames: number; bytes: number }[])
        .filter(({ frames: some, bytes }) => bytes >= some * 50)
        .map((way) => [`${way.from} ${way.to}`, way.frames]),
    );
  };
  const before = await frames();
  expect(Object.keys(before).sort()).toEqual(['h1 h2', 'h2 h1']);
  await eventually(async () => {
    const now = await frames();
    for (const [way, some] of Object.entries(before)) expect(now[way]).toBeGreaterThan(some + 3);
  }, probedWithinMs);
});

it('distinguishes an underlay that drops large frames from one that drops all', async () => {
  await becomes('ok');
  await underlayDrops('meta length > 1000');
  await becomes('small');
  await underlayDrops('meta length > 0');
  expect((await becomes('none')).map(({ rttMs }) => rttMs)).toEqual([undefined, undefined]);
  const explain = '/v1/explain?network=web&from=h1&to=h2';
  const { body: broken } = await stack.call('GET', explain);
  expect(broken.ok).toBe(false);
  expect(broken.steps[broken.firstWrong]).toMatchObject({
    step: 'probe',
    detail: expect.stringMatching(
      /^Host h2 does not answer probes from h1.*firewalls for the VXLAN port/,
    ),
    facts: { host: 'h1', to: 'h2', state: 'none' },
  });
  expect(await faultyInTop()).toEqual(['h1', 'h2']);
  await underlayDrops(null);
  await becomes('ok');
  expect(await faultyInTop()).toEqual([]);
  const { body: whole } = await stack.call('GET', explain);
  expect(whole).toMatchObject({ ok: true });
  expect(whole.firstWrong).toBeUndefined();
});

it('reports the opinions of a host’s peers and the remaining time of its lease', async () => {
  const { body } = await stack.call('GET', '/v1/hosts/h3');
  expect(body.opinions).toEqual({ alive: 2, suspect: [], dead: [] });
  const { kvs } = (await stack.call('GET', '/v1/kv?key=/skein/host/h3')).body;
  const { epoch, bootId } = JSON.parse(kvs[0].value) as { epoch: number; bootId: string };
  expect(epoch).toBeGreaterThan(0);
  expect(body).toMatchObject({ bootId, lease: { epoch, bootId, fences: [] } });
  await stack.cluster.control.call('kill', { process: 'agent-h3' });
  await eventually(async () => {
    const { opinions, lease } = (await stack.call('GET', '/v1/hosts/h3')).body;
    expect([opinions.dead.length, lease.leftMs]).toEqual([2, 0]);
  });
  await stack.cluster.control.call('start', { process: 'agent-h3' });
});
