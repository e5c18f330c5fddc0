import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from '@jest/globals';
import { keys } from '@skein/contracts';
import { silentLogger, type Messenger } from '@skein/messaging';
import { createMemoryStore } from '@skein/store-client/test';
import { systemTime } from '@skein/machine';
import { hostRecord, settled } from '../../../../libs/registry/test/records';
import { ReplicaState } from '../replica-state';
import { sameThread } from '../../test/same-thread';

let dataDir: string;
beforeEach(() => {
  dataDir = mkdtempSync(join(tmpdir(), 'skein-registry-'));
});
afterEach(() => rmSync(dataDir, { recursive: true, force: true }));

it('publishes committed changes as events while the replica is active', async () => {
  const store = createMemoryStore();
  const published: string[] = [];
  const messenger = {
    publishEvent: ({ noun, verb }: { noun: string; verb: string }) =>
      void published.push(`${noun}.${verb}`),
  } as unknown as Messenger;
  const historyLimits = { maxAgeMs: Infinity, maxBytes: Infinity };
  const logger = silentLogger;
  const replica = await ReplicaState.open({
    historyThread: sameThread,
    store,
    messenger,
    time: systemTime,
    logger,
    dataDir,
    historyLimits,
  });
  await replica.start();
  const put = async (state: 'up' | 'down') => {
    const value = JSON.stringify(hostRecord('h1', { state }));
    await store.put({ key: keys.host('h1'), value });
    await settled();
  };
  replica.publisher.start();
  await put('up');
  await put('down');
  await put('up');
  expect(published).toEqual(['host.up', 'host.down', 'host.up']);
  await replica.close();
});
