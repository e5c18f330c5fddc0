// A leader that was paused and continues still believes that it leads, finds old requests waiting and all its leases expired. None of its
// answers and actions may be wrong. All answers to each request are checked, not only the first.

import { afterAll, afterEach, beforeAll, describe, expect, it } from '@jest/globals';
import { keepAliveContract, putContract, rangeContract, type Contract } from '@skein/contracts';
import type { StoreClient } from '@skein/store-client';
import { eventually } from '@skein/waiting';
import { ConsensusCluster, replicaIds } from './consensus-cluster';
import { RawAsking, type RawAnswer } from './raw-asking';
import { wait } from './waiting';

const rounds = Number(process.env['SKEIN_ENDURANCE_S'] ?? 0) > 0 ? 20 : 2;
/** Consistency levels at which a read must never return outdated data. */
const levels = (['linearizable', 'lease'] as const).filter(
  (consistency) => rangeContract.request.safeParse({ key: 'k', consistency }).success,
);
const listenMs = 700;

let cluster: ConsensusCluster;
let store: StoreClient;
let raw: RawAsking;

beforeAll(async () => {
  cluster = await ConsensusCluster.start();
  store = await cluster.client();
  raw = await RawAsking.connect(cluster.natsUrl);
});
afterEach(() => replicaIds.forEach((id) => cluster?.signal(id, 'SIGCONT')));
afterAll(async () => {
  await raw?.close();
  await cluster?.stop();
});

/** Pauses the leader and waits for another one. */
async function freezeLeader(): Promise<string> {
  const { replicaId: old } = await cluster.leader();
  cluster.signal(old, 'SIGSTOP');
  await cluster.leaderOtherThan(old);
  return old;
}

/** Sends requests right before the old leader continues, so that it finds them, and more afterwards. */
async function askWhileItWakes(old: string, ask: () => Promise<RawAnswer[]>) {
  const asked = [ask()];
  await wait(30);
  cluster.signal(old, 'SIGCONT');
  for (let n = 0; n < 60; n += 1) {
    asked.push(ask());
    await wait(n < 40 ? 1 : 10);
  }
  return (await Promise.all(asked)).flat();
}

async function followed(old: string): Promise<void> {
  await eventually(async () => expect((await cluster.status(old)).role).toBe('follower'));
}

const asking = (contract: Contract, body: unknown) => () =>
  raw.all(contract.subject(), body, listenMs);

/** False if the lease `kept` has ended, but not before its time. */
async function outlivesOldLeader(kept: string, ended: string, ttlMs: number): Promise<boolean> {
  const goneAt = new Map<string, number>();
  const watch = store.watch({
    prefix: 'leased/',
    onEvents: (revisions) => {
      for (const { type, kv } of revisions.flatMap(({ events }) => events))
        if (type === 'delete') goneAt.set(kv.key, performance.now());
    },
  });
  await watch.opened;
  await store.grantLease({ lease: ended, ttlMs: 600_000 });
  await store.put({ key: `leased/${ended}`, value: '', lease: ended });
  /** When the last acknowledged renewal was sent. */
  let renewedAt = performance.now();
  await store.grantLease({ lease: kept, ttlMs });
  const renewing = setInterval(() => {
    const sentAt = performance.now();
    store.keepAlive(kept).then(
      () => (renewedAt = Math.max(renewedAt, sentAt)),
      () => undefined,
    );
  }, 100);
  const key = `leased/${kept}`;
  try {
    await store.put({ key, value: '', lease: kept }).catch((thrown: unknown) => {
      expect(thrown).toMatchObject({ code: 'lease_not_found' });
      goneAt.set(key, performance.now());
    });
    const old = await freezeLeader();
    await store.revokeLease(ended);
    // By the old leader's clock, `kept` has then expired.
    await wait(ttlMs);
    expect(await askWhileItWakes(old, asking(keepAliveContract, { lease: ended }))).toEqual([]);
    await followed(old);
    if ((await store.get(key)) !== undefined) return true;
    await eventually(() => goneAt.has(key));
    expect((goneAt.get(key) ?? 0) - renewedAt).toBeGreaterThanOrEqual(ttlMs);
    return false;
  } finally {
    clearInterval(renewing);
    watch.close();
  }
}

describe('a leader that continues after a pause', () => {
  it.each(levels)('answers no %s read with outdated data', async (consistency) => {
    for (let round = 0; round < rounds; round += 1) {
      const key = `read/${consistency}`;
      await store.put({ key, value: 'old' });
      const old = await freezeLeader();
      await store.put({ key, value: `new ${round}` });
      const answers = await askWhileItWakes(old, asking(rangeContract, { key, consistency }));
      const values = answers.map(
        ({ body }) => (body as { kvs: { value: string }[] }).kvs[0]?.value,
      );
      expect(new Set(values)).toEqual(new Set([`new ${round}`]));
      await followed(old);
    }
  });

  it('executes no write twice, and acknowledges only committed ones', async () => {
    for (let round = 0; round < rounds; round += 1) {
      const old = await freezeLeader();
      let n = 0;
      const put = () => {
        const key = `written/${round}/${(n += 1)}`;
        return asking(putContract, { key, value: String(n) })();
      };
      const answers = await askWhileItWakes(old, put);
      await followed(old);
      const { kvs } = await store.range({ key: `written/${round}/`, prefix: true });
      expect(kvs.map(({ version }) => version)).toEqual(kvs.map(() => 1));
      const revisions = kvs.map(({ modRevision }) => modRevision);
      const answered = answers.map(({ body }) => (body as { revision: number }).revision);
      expect(new Set(answered).size).toBe(answered.length);
      expect(answered.filter((revision) => !revisions.includes(revision))).toEqual([]);
    }
  });

  it('expires no lease that its successor has renewed, and renews none that has ended', async () => {
    // A busy machine may renew too late. The lease then ends rightly, and the round is repeated with a longer one.
    for (let round = 0, ttlMs = 700, attempt = 0; round < rounds; attempt += 1) {
      if (await outlivesOldLeader(`kept-${attempt}`, `ended-${attempt}`, ttlMs)) round += 1;
      else ttlMs *= 2;
    }
  });

  it('leaves one leader that all replicas follow', async () => {
    const { replicaId } = await cluster.leader();
    await eventually(async () => {
      const all = await Promise.all(replicaIds.map((id) => cluster.status(id)));
      return all.every(({ leaderId }) => leaderId === replicaId);
    });
  });
});
