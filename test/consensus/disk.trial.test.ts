// Stalled and full disks, with a real ext4 image on a loop device that is frozen or filled. A leader that can't write must step down, a
// replica that can't write must stop with a reason, and no acknowledged write may be lost.

import { afterEach, expect, it } from '@jest/globals';
import type { StoreClient } from '@skein/store-client';
import { eventually } from '@skein/waiting';
import { describeWherePossible } from '../support/where-possible';
import { ConsensusCluster, replicaIds } from './consensus-cluster';
import { printFigures } from './figures';
import { whyNoDisks } from './replica-disk';
import { wait } from './waiting';

const stallMs = 3_000;
const stalls = Number(process.env['SKEIN_ENDURANCE_S'] ?? 0) > 0 ? 20 : 1;

let cluster: ConsensusCluster | undefined;
let writer: Writer | undefined;
afterEach(async () => {
  await writer?.stop();
  await cluster?.stop();
  [cluster, writer] = [undefined, undefined];
});

/** Writes keys until it is stopped, and records which writes were acknowledged and when. */
class Writer {
  readonly acknowledged: { readonly key: string; readonly at: number }[] = [];
  private isRunning = true;
  private readonly work: Promise<void>[];

  constructor(store: StoreClient, writers: number) {
    this.work = Array.from({ length: writers }, async (_, writer) => {
      for (let n = 0; this.isRunning; n += 1) {
        const key = `written/${writer}/${n}`;
        const done = await store.put({ key, value: 'x'.repeat(1_000) }, { timeoutMs: 1_000 }).then(
          () => true,
          () => false,
        );
        if (done) this.acknowledged.push({ key, at: performance.now() });
        await wait(2);
      }
    });
  }

  async stop(): Promise<void> {
    this.isRunning = false;
    await Promise.all(this.work);
  }

  /** Acknowledged keys that are missing from the store. */
  async lost(store: StoreClient): Promise<string[]> {
    const found = new Set<string>();
    for (let key = 'written/', more = true; more;) {
      const page = await store.range({ key, rangeEnd: 'written0', limit: 500, keysOnly: true });
      for (const each of page.kvs) found.add(each.key);
      more = page.more;
      key = `${page.kvs.at(-1)?.key ?? ''}\0`;
    }
    return this.acknowledged.map(({ key }) => key).filter((key) => !found.has(key));
  }
}

/** Makes this replica the leader. */
async function lead(running: ConsensusCluster, id: string): Promise<void> {
  await eventually(async () => {
    const { replicaId } = await running.leader();
    if (replicaId === id) return true;
    await running.transfer(id);
    return false;
  });
}

describeWherePossible(await whyNoDisks(), 'the disk of a replica', () => {
  it(
    'stalls: another leader accepts writes meanwhile, and no write is lost',
    async () => {
      // Large enough for all writes, since a full disk would stop the replica; the next test covers that.
      cluster = await ConsensusCluster.start({ disks: { r1: 64 + 32 * stalls } });
      const running = cluster;
      const store = await running.client();
      const writers = 8;
      const writing = (writer = new Writer(store, writers));
      const figures: Record<string, number>[] = [];
      for (let n = 0; n < stalls; n += 1) {
        await lead(running, 'r1');
        await wait(500);
        const thaw = await running.disk('r1').freeze(running.pid('r1'));
        try {
          const frozenAt = performance.now();
          expect((await running.leaderOtherThan('r1')).replicaId).not.toBe('r1');
          const newLeaderMs = performance.now() - frozenAt;
          // Each of the writers may still get one answer from before the stall.
          const next = writing.acknowledged.length + writers;
          await eventually(() => expect(writing.acknowledged.length).toBeGreaterThan(next));
          figures.push({
            newLeaderMs,
            firstWriteMs: (writing.acknowledged[next]?.at ?? NaN) - frozenAt,
          });
          await eventually(async () =>
            expect((await running.status('r1')).role).not.toBe('leader'),
          );
          await wait(Math.max(0, stallMs - (performance.now() - frozenAt)));
        } finally {
          await thaw();
        }
        const { lastIndex } = await running.leader();
        await eventually(async () =>
          expect((await running.status('r1')).commitIndex).toBeGreaterThanOrEqual(lastIndex),
        );
      }
      await writing.stop();
      const worst = (name: string) =>
        Math.round(Math.max(...figures.map((each) => each[name] ?? 0)));
      printFigures('disk stall', {
        stalls,
        stallMs,
        worstNewLeaderMs: worst('newLeaderMs'),
        worstFirstWriteMs: worst('firstWriteMs'),
      });
      expect(await writing.lost(store)).toEqual([]);
    },
    60_000 + stalls * 10_000,
  );

  it('is full: the replica stops with a reason, the others continue, and it starts again when there is space', async () => {
    cluster = await ConsensusCluster.start({ disks: { r2: 24 } });
    const running = cluster;
    const store = await running.client();
    const writing = (writer = new Writer(store, 4));
    await wait(500);
    await running.disk('r2').fill(running.pid('r2'), 256);
    expect(await running.ended('r2', 120_000)).toBe('exit code 1');
    expect(running.output('r2')).toContain('"disk_full"');
    expect(running.output('r2')).toContain('Free some space');
    const before = writing.acknowledged.length;
    await eventually(() => expect(writing.acknowledged.length).toBeGreaterThan(before + 50));
    const again = await running.failingReplica('r2');
    expect(again).toContain('"disk_full"');
    await running.disk('r2').inside('rm "$0/ballast"');
    await running.startReplica('r2');
    await writing.stop();
    const { lastIndex } = await running.leader();
    await eventually(async () =>
      expect((await running.status('r2')).appliedIndex).toBeGreaterThanOrEqual(lastIndex),
    );
    // With the recovered replica, the two remaining ones are a quorum.
    await running.kill(replicaIds.find((id) => id !== 'r2') ?? '');
    expect(await writing.lost(store)).toEqual([]);
  });
});
