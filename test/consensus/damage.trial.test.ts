// Damaged files of a stopped replica: the replica must report the damage, take part in no decision, and recover from its peers. If too few
// undamaged replicas are left, the cluster must not elect a leader.

import { rmSync } from 'node:fs';
import { afterAll, afterEach, beforeAll, describe, expect, it } from '@jest/globals';
import { advised } from '@skein/advice';
import { replicaRepairedEvent, type ClusterStatus } from '@skein/contracts';
import { inherited, startCommand } from '@skein/harness';
import type { StoreClient } from '@skein/store-client';
import { eventually } from '@skein/waiting';
import { startGateway, tokens } from '../gateway/gateway-process';
import { ConsensusCluster, replicaIds } from './consensus-cluster';
import {
  damageEntry,
  damageHardState,
  damageSnapshot,
  damageWal,
  flipBits,
  removeDatabase,
} from './damage';
import { wait } from './waiting';

const often = Number(process.env['SKEIN_ENDURANCE_S'] ?? 0) > 0;
const damages: readonly (readonly [string, (directory: string) => void])[] = [
  ...Array.from(
    { length: often ? 20 : 1 },
    () => ['ten bits are flipped', (directory: string) => flipBits(directory, 10)] as const,
  ),
  ['the database is deleted', removeDatabase],
  ['the hard state is damaged', damageHardState],
  ['an entry is damaged', damageEntry],
  ['the write-ahead log is damaged', damageWal],
  ['the snapshot is damaged', damageSnapshot],
];
/** Much longer than an election. */
const noLeaderMs = 1_500;

let cluster: ConsensusCluster;
let store: StoreClient;
let written = 0;
const repaired: string[] = [];

beforeAll(async () => {
  cluster = await ConsensusCluster.start({
    env: { SKEIN_SNAPSHOT_ENTRIES: '150', SKEIN_TRAILING_ENTRIES: '60' },
  });
  store = await cluster.client();
  cluster.messenger.subscribeEvent(replicaRepairedEvent, ({ replicaId }) => {
    repaired.push(replicaId);
  });
  await write(400);
});
afterEach(async () => {
  for (const id of replicaIds) if (!cluster.isRunning(id)) await cluster.startReplica(id);
  replicaIds.forEach((id) => cluster.links.set(id, 'whole'));
});
afterAll(() => cluster?.stop());

/** Writes one key after the other, each in its own log entry. */
async function write(count: number): Promise<void> {
  for (const end = written + count; written < end; written += 1) {
    await store.put({ key: `written/${written}`, value: `${written}:${'x'.repeat(200)}` });
  }
}

async function nothingIsLost(): Promise<void> {
  const { count } = await store.range({ key: 'written/', prefix: true, countOnly: true });
  expect(count).toBe(written);
}

async function follower(): Promise<string> {
  const { replicaId } = await cluster.leader();
  return replicaIds.find((id) => id !== replicaId) ?? '';
}

const statusOf = (id: string): Promise<ClusterStatus> => cluster.status(id);

async function nobodyLeads(ms: number): Promise<void> {
  const until = performance.now() + ms;
  while (performance.now() < until) {
    const running = replicaIds.filter((id) => cluster.isRunning(id));
    const all = await Promise.all(running.map((id) => statusOf(id).catch(() => null)));
    expect(all.filter((status) => status?.role === 'leader')).toEqual([]);
    await wait(50);
  }
}

describe('a replica', () => {
  it.each(damages)('recovers from its peers when %s', async (_, damage) => {
    const victim = await follower();
    await cluster.kill(victim);
    damage(cluster.dataDir(victim));
    await write(5);
    const before = repaired.length;
    await cluster.startReplica(victim);
    await cluster.recovered(victim);
    const { repair } = await statusOf(victim);
    expect(repair?.reason).toMatch(/./);
    expect(cluster.output(victim)).toContain('the log is damaged');
    expect(cluster.output(victim)).toContain('the log is complete again');
    await eventually(() => expect(repaired.slice(before)).toContain(victim));
    await nothingIsLost();
  });

  it('does not vote for a candidate that lacks a confirmed entry', async () => {
    const { replicaId: leader } = await cluster.leader();
    const [victim, lagging] = replicaIds.filter((id) => id !== leader) as [string, string];
    cluster.links.set(lagging, 'cut');
    // Only the leader and the victim have these entries.
    await write(20);
    await cluster.kill(victim);
    await cluster.kill(leader);
    damageWal(cluster.dataDir(victim));
    cluster.links.set(lagging, 'whole', true);
    await cluster.startReplica(victim);
    expect(await statusOf(victim)).toMatchObject({ isRecovering: true });
    await nobodyLeads(noLeaderMs);
    await cluster.startReplica(leader);
    await cluster.recovered(victim);
    await nothingIsLost();
  });
});

describe('two damaged replicas of three', () => {
  it('elect no leader, report the damage, and join again after an operator has recovered the third', async () => {
    const { replicaId: whole } = await cluster.leader();
    const victims = replicaIds.filter((id) => id !== whole);
    await cluster.killAll();
    for (const id of victims) damageWal(cluster.dataDir(id));
    await Promise.all(replicaIds.map((id) => cluster.startReplica(id)));
    await nobodyLeads(noLeaderMs);
    for (const id of victims) {
      expect(await statusOf(id)).toMatchObject({ isRecovering: true, leaderId: null });
    }
    await expect(
      store.put({ key: 'refused', value: '' }, { timeoutMs: 300 }),
    ).rejects.toMatchObject({
      code: expect.stringMatching(/unavailable|no_leader|unknown_outcome/),
    });
    await eventually(() =>
      victims.every((id) => cluster.output(id).includes('skein cluster recover')),
    );
    const log = cluster.output(victims[0] ?? '');
    const line = advised('consensus/stuck-recovery: skein cluster recover', log, {
      REPLICA: whole,
    });
    const { url } = await startGateway(cluster);
    const env = { ...inherited, SKEIN_URL: url, SKEIN_TOKEN: tokens.admin };
    const recovery = startCommand([...line.split(' ').slice(1), '--yes'], cluster.folder, env);
    expect(await recovery.ended).toMatchObject({ code: 0 });
    expect((await cluster.leader()).configuration?.voters).toEqual([whole]);
    await store.put({ key: 'after', value: 'recovery' });
    await nothingIsLost();
    // The others have no usable data, so they join as new replicas.
    for (const id of victims) {
      await cluster.kill(id);
      rmSync(cluster.dataDir(id), { recursive: true });
      await cluster.startReplica(id, { SKEIN_JOIN: 'true', SKEIN_VOTERS: '' });
      await cluster.changeMembers({ id, action: 'add', learner: false });
      await cluster.recovered(id);
    }
    expect((await cluster.leader()).configuration?.voters).toEqual([...replicaIds]);
  });
});
