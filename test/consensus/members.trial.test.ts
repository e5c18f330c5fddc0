// Membership changes while clients work: each manager is replaced by a new one, and old and new releases run together. No request may fail,
// apart from those that the client library repeats itself.

import { afterEach, describe, expect, it } from '@jest/globals';
import { transactionContract } from '@skein/contracts';
import { eventually } from '@skein/waiting';
import { ConsensusCluster, replicaIds } from './consensus-cluster';
import { judge, lostWrites } from './judge';
import { CommittedLog } from './replica-log';
import { Workload } from './workload';

let cluster: ConsensusCluster | undefined;
let workload: Workload | undefined;

afterEach(async () => {
  await workload?.stop();
  workload?.closeWatches();
  await cluster?.stop();
  [cluster, workload] = [undefined, undefined];
});

async function startLoad(running: ConsensusCluster): Promise<Workload> {
  workload = new Workload({
    connect: () => running.connect(),
    registerClients: 4,
    appendClients: 4,
    leaseClients: 1,
    watchers: 2,
    timeoutsMs: [5_000],
    restMs: 8,
  });
  await workload.start();
  return workload;
}

const isFailure = ({ ending }: Workload['recorder']['operations'][number]): boolean =>
  ending.kind !== 'answered' && ending.code !== 'lease_not_found';

describe('replacing every manager under load', () => {
  it('fails no request, loses no write, and removes the old managers', async () => {
    const running = (cluster = await ConsensusCluster.start({
      env: { SKEIN_SNAPSHOT_ENTRIES: '200', SKEIN_TRAILING_ENTRIES: '100' },
    }));
    const log = new CommittedLog();
    const load = await startLoad(running);
    const newIds = replicaIds.map((id) => `new-${id}`);
    await eventually(
      async () => expect((await running.leader()).firstIndex ?? 0).toBeGreaterThan(1),
      15_000,
    );
    for (const [n, old] of replicaIds.entries()) {
      const id = newIds[n] ?? '';
      await running.startReplica(id, { SKEIN_JOIN: 'true', SKEIN_VOTERS: '' });
      await running.changeMembers({ id, action: 'add' });
      await running.changeMembers({ id, action: 'promote' });
      await running.changeMembers({ id: old, action: 'remove' });
      await eventually(() => expect(running.output(old)).toContain('no longer a member'));
      await running.kill(old);
      await log.gather(running, old);
    }
    await load.stop();
    const leader = await running.leader();
    expect(leader.configuration).toMatchObject({ voters: newIds, learners: [], outgoing: [] });
    for (const id of newIds) {
      expect(running.output(id)).toContain('installed a snapshot from the leader');
    }
    expect(load.recorder.operations.filter(isFailure).slice(0, 3)).toEqual([]);
    await eventually(() => running.areEqual(newIds));
    expect(await lostWrites(running, load)).toEqual([]);
  });
});

describe('two releases in one cluster', () => {
  it('use the older protocol version until all are upgraded', async () => {
    const running = (cluster = await ConsensusCluster.start({
      env: { SKEIN_PROTOCOL_MAX: '1' },
    }));
    const load = await startLoad(running);
    const newer = { SKEIN_PROTOCOL_MAX: '2' };
    const nested = {
      success: [
        {
          type: 'txn' as const,
          compare: [],
          success: [{ type: 'put' as const, key: 'nested', value: '1' }],
          failure: [],
        },
      ],
    };
    const askNested = () => running.messenger.request(transactionContract, nested);
    for (const id of replicaIds) {
      expect((await running.leader()).protocolVersion).toBe(1);
      await expect(askNested()).rejects.toMatchObject({ code: 'version_unsupported' });
      await running.terminate(id);
      await running.startReplica(id, newer);
      await eventually(async () => expect((await running.status(id)).leaderId).not.toBe(null));
    }
    await eventually(async () => expect((await running.leader()).protocolVersion).toBe(2));
    expect(await askNested()).toMatchObject({ succeeded: true });
    await load.stop();
    expect(load.recorder.operations.filter(isFailure).slice(0, 3)).toEqual([]);
    // A downgrade is refused with a reason.
    const [id] = replicaIds;
    await running.terminate(id);
    expect(await running.failingReplica(id, { SKEIN_PROTOCOL_MAX: '1' })).toMatch(/protocol/);
    await running.startReplica(id, newer);
    expect(await judge(running, load, new CommittedLog())).toEqual([]);
  });
});
