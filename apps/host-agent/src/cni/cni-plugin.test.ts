import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from '@jest/globals';
import { detachOwnContract, type Share } from '@skein/contracts';
import { silentLogger } from '@skein/messaging';
import { systemTime } from '@skein/time';
import { HostEndpoints } from '../runtimes/host-endpoints';
import type { ClusterSide } from '../runtimes/runtime-plugin';
import { CniPlugin } from './cni-plugin';

it('detaches an endpoint a minute after its network namespace is gone, and no other', async () => {
  const path = mkdtempSync(join(tmpdir(), 'skein-cni-'));
  const detached: string[] = [];
  const timers: (() => void)[] = [];
  let now = 0;
  const endpoint = (id: string, host = 'h1') => ({ id, host, networkId: 'n1' });
  const endpoints = ['cni-a-b-1', 'cni-a-c-1', 'other'].map((id) => endpoint(id));
  const share = { endpoints: [...endpoints, endpoint('cni-a-b-2', 'h2')] } as unknown as Share;
  let lost = ['cni-a-b-1', 'cni-a-b-2', 'other'];
  const hostEndpoints = new HostEndpoints({ hostId: 'h1', time: systemTime, logger: silentLogger });
  const plugin = new CniPlugin({
    ...{ hostId: 'h1', path, logger: silentLogger, endpoints: hostEndpoints },
    time: {
      ...systemTime,
      monotonicMs: () => now,
      after: (_ms, run) => (timers.push(run), () => undefined),
    },
  });
  const request = async (contract: unknown, { endpointId }: { endpointId: string }) => {
    if (contract === detachOwnContract) detached.push(endpointId);
  };
  try {
    plugin.start();
    const side = {
      messenger: { request },
      share: () => share,
      isShareKnown: () => true,
      withoutSandbox: () => lost,
    };
    hostEndpoints.connect(side as unknown as ClusterSide);
    plugin.connect(side as unknown as ClusterSide);
    const sweepAt = async (ms: number) => {
      now = ms;
      timers.pop()?.();
      await new Promise((resolve) => setImmediate(resolve));
    };
    await sweepAt(10_000);
    lost = [];
    await sweepAt(50_000);
    lost = ['cni-a-b-1', 'cni-a-b-2', 'other'];
    await sweepAt(60_000);
    await sweepAt(110_000);
    expect(detached).toEqual([]);
    await sweepAt(120_000);
    expect(detached).toEqual(['cni-a-b-1']);
  } finally {
    plugin.stop();
    rmSync(path, { recursive: true });
  }
});
