// A replica that has lost its whole data directory, as with a lost volume, and is started under its old name: it must not start a new
// cluster. And a new cluster must start without delay, even if a replica comes late.

import { rmSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from '@jest/globals';
import { replicaRepairedEvent } from '@skein/contracts';
import type { StoreClient } from '@skein/store-client';
import { eventually } from '@skein/waiting';
import { ConsensusCluster, replicaIds } from './consensus-cluster';
import { wait } from './waiting';

/** Much longer than an election, and longer than an empty replica waits for answers. */
const noLeaderMs = 3_500;
const lossReason = 'the data directory is empty but the cluster exists';

let cluster: ConsensusCluster;
let store: StoreClient;
let leader: string;
let victim: string;
let lagging: string;
let written = 0;
const repaired: (string | undefined)[] = [];

beforeAll(async () => {
  cluster = await ConsensusCluster.start();
  store = await cluster.client();
  cluster.messenger.subscribeEvent(replicaRepairedEvent, ({ reason }) => {
    repaired.push(reason);
  });
});
beforeEach(async () => {
  await write(50);
  leader = (await cluster.leader()).replicaId;
  [victim = '', lagging = ''] = replicaIds.filter((id) => id !== leader);
});
afterEach(async () => {
  replicaIds.forEach((id) => cluster.links.set(id, 'whole'));
  for (const id of replicaIds) if (!cluster.isRunning(id)) await cluster.startReplica(id);
  for (const id of replicaIds) await cluster.recovered(id);
});
afterAll(() => cluster?.stop());

async function write(count: number): Promise<void> {
  for (const end = written + count; written < end; written += 1) {
    await store.put({ key: `written/${written}`, value: String(written) });
  }
}

async function nothingIsLost(): Promise<void> {
  const { count } = await store.range({ key: 'written/', prefix: true, countOnly: true });
  expect(count).toBe(written);
}

async function nobodyLeads(ids: readonly string[], ms: number): Promise<void> {
  const until = performance.now() + ms;
  while (performance.now() < until) {
    for (const id of ids) expect((await cluster.status(id)).role).not.toBe('leader');
    await wait(50);
  }
}

const removeDirectory = (id: string): void => rmSync(cluster.dataDir(id), { recursive: true });

describe('a replica that has lost its data directory', () => {
  it('reports the loss and recovers', async () => {
    await cluster.kill(victim);
    removeDirectory(victim);
    await write(5);
    const before = repaired.length;
    await cluster.startReplica(victim);
    await eventually(async () => expect((await cluster.status(victim)).repair).toBeDefined());
    expect((await cluster.status(victim)).repair?.reason).toContain(lossReason);
    await cluster.recovered(victim);
    expect(cluster.output(victim)).toContain(lossReason);
    await eventually(() => expect(cluster.output(victim)).toContain('the log is complete again'));
    await eventually(() => repaired.slice(before).some((reason) => reason?.includes(lossReason)));
    await nothingIsLost();
  });

  it('does not vote for a candidate that lacks a confirmed entry', async () => {
    cluster.links.set(lagging, 'cut');
    // Only the leader and the victim have these entries.
    await write(20);
    await cluster.kill(victim);
    await cluster.kill(leader);
    removeDirectory(victim);
    cluster.links.set(lagging, 'whole', true);
    await cluster.startReplica(victim);
    await nobodyLeads([victim, lagging], noLeaderMs);
    expect(await cluster.status(victim)).toMatchObject({ isRecovering: true });
    await cluster.startReplica(leader);
    await cluster.recovered(victim);
    await nothingIsLost();
  });

  it('does not vote for it either if the leader is killed during the recovery and the replica restarts twice', async () => {
    cluster.links.set(lagging, 'cut');
    await write(20);
    await cluster.kill(victim);
    removeDirectory(victim);
    // The leader can't complete the recovery alone, since the third voter has not answered.
    await cluster.startReplica(victim);
    await eventually(async () => expect((await cluster.status(victim)).isRecovering).toBe(true));
    await cluster.kill(leader);
    await cluster.kill(victim);
    cluster.links.set(lagging, 'whole', true);
    await cluster.startReplica(victim);
    expect(await cluster.status(victim)).toMatchObject({ isRecovering: true });
    await nobodyLeads([victim, lagging], noLeaderMs);
    await cluster.startReplica(leader);
    await cluster.recovered(victim);
    await nothingIsLost();
  });
});

describe('a new cluster', () => {
  async function startEmpty(ids: readonly string[]): Promise<void> {
    await cluster.killAll();
    for (const id of replicaIds) removeDirectory(id);
    written = 0;
    await Promise.all(ids.map((id) => cluster.startReplica(id)));
  }

  it('starts with all replicas when they start together', async () => {
    await startEmpty(replicaIds);
    await Promise.all(
      replicaIds.map((id) =>
        eventually(() => expect(cluster.output(id)).toContain('starting a new cluster')),
      ),
    );
    for (const id of replicaIds) {
      expect(cluster.output(id)).not.toContain(lossReason);
      expect(cluster.output(id)).toContain('"startedWithout":[]');
    }
    await write(1);
  });

  it('starts with a majority, and the late replica catches up', async () => {
    const [late = '', ...others] = replicaIds;
    await startEmpty(others);
    await write(5);
    await cluster.startReplica(late);
    await cluster.recovered(late);
    expect(cluster.output(late)).not.toContain('starting a new cluster');
    await nothingIsLost();
  });

  it('does not start with less than a majority', async () => {
    const [alone = '', second = '', third = ''] = replicaIds;
    await startEmpty([alone]);
    await nobodyLeads([alone], noLeaderMs);
    await Promise.all([second, third].map((id) => cluster.startReplica(id)));
    await write(1);
  });
});
