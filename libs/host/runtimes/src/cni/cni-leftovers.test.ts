import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { withGivenRegistry } from '@skein/agent/test';
import { silentLogger } from '@skein/messaging';
import { systemTime } from '@skein/machine';
import type { Time } from '@skein/basics';
import { CniPlugin } from './cni-plugin';

let committed: object[];
let lost: string[];
let detached: string[];
let timers: (() => void)[];
let now: number;
let plugin: CniPlugin;

beforeEach(() => {
  [committed, lost, detached, timers, now] = [[], [], [], [], 0];
  const time: Time = {
    ...systemTime,
    monotonicMs: () => now,
    after: (_ms, run) => (timers.push(run), () => undefined),
  };
  const request = async (_: unknown, { endpointId }: { endpointId: string }): Promise<void> =>
    void detached.push(endpointId);
  const { endpoints, link } = withGivenRegistry({
    time,
    request,
    share: () => ({ endpoints: committed }),
    faults: () => (
      link.answered(),
      lost.map((endpointId) => ({ endpointId, code: 'sandbox_not_found' }))
    ),
  });
  endpoints.cluster.connect();
  plugin = new CniPlugin({ hostId: 'h1', endpoints, time, logger: silentLogger });
  plugin.start();
});
afterEach(() => plugin.stop());

function endpoint(id: string, netns = '/run/netns/a'): object {
  return { id, host: 'h1', networkId: 'n1', sandbox: { netns } };
}

async function sweepAt(ms: number): Promise<void> {
  now = ms;
  timers.pop()?.();
  await new Promise((resolve) => setImmediate(resolve));
}

it('detaches an endpoint a minute after its network namespace is gone, and no other', async () => {
  committed = ['cni-a-b-1', 'cni-a-c-1', 'other'].map((id) => endpoint(id));
  committed.push({ ...endpoint('cni-a-b-2'), host: 'h2' });
  lost = ['cni-a-b-1', 'cni-a-b-2', 'other'];
  await sweepAt(10_000);
  lost = [];
  await sweepAt(50_000);
  lost = ['cni-a-b-1', 'cni-a-b-2', 'other'];
  await sweepAt(60_000);
  await sweepAt(110_000);
  expect(detached).toEqual([]);
  await sweepAt(120_000);
  expect(detached).toEqual(['cni-a-b-1']);
});

it('keeps an endpoint whose namespace exists, however old its fault is', async () => {
  committed = [endpoint('cni-running', `/proc/${process.pid}/ns/net`)];
  lost = ['cni-running'];
  await sweepAt(2_000);
  await sweepAt(600_000);
  expect(detached).toEqual([]);
});

it('detaches the endpoint of an ended process before the kernel has removed its interface', async () => {
  committed = [
    endpoint('cni-ended', '/proc/99999999/ns/net'),
    endpoint('cni-running', `/proc/${process.pid}/ns/net`),
  ];
  await sweepAt(2_000);
  expect(detached).toEqual(['cni-ended']);
});
