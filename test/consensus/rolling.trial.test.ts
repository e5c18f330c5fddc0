// Managers are restarted one after the other by a service manager while clients work: a leader must transfer leadership before it stops,
// and no request may fail apart from those that the client library repeats itself.

import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { eventually } from '@skein/waiting';
import { ConsensusCluster, replicaIds } from './consensus-cluster';
import { printFigures } from './figures';
import { judge } from './judge';
import { CommittedLog } from './replica-log';
import { wait } from './waiting';
import { Workload } from './workload';

const rounds = Number(process.env['SKEIN_ENDURANCE_S'] ?? 0) > 0 ? 5 : 1;

let cluster: ConsensusCluster;
let workload: Workload;

beforeAll(async () => {
  cluster = await ConsensusCluster.start();
  workload = new Workload({
    connect: () => cluster.connect(),
    registerClients: 6,
    appendClients: 6,
    leaseClients: 1,
    watchers: 2,
    // Like services: a request is repeated until it is answered.
    timeoutsMs: [5_000],
    restMs: 8,
  });
  await workload.start();
});
afterAll(async () => {
  workload?.closeWatches();
  await cluster?.stop();
});

describe('a rolling restart under load', () => {
  it('fails no request, and transfers leadership before each restart', async () => {
    const ended: unknown[] = [];
    for (let round = 0; round < rounds; round += 1) {
      for (const id of replicaIds) {
        await wait(400);
        ended.push(await cluster.terminate(id));
        await cluster.startReplica(id);
        await eventually(async () => expect((await cluster.status(id)).leaderId).not.toBe(null));
      }
    }
    await wait(400);
    await workload.stop();
    const { operations } = workload.recorder;
    const failed = operations.filter(({ ending }) => ending.kind !== 'answered');
    const writeGaps = workload.recorder.writeGaps().map(({ from, to }) => to - from);
    printFigures('rolling restart', {
      operations: operations.length,
      restarts: ended.length,
      longestUnavailableMs: Math.max(...writeGaps),
    });
    expect(ended).toEqual(ended.map(() => 'exit code 0'));
    expect(failed.filter(({ ending }) => !isLeaseGone(ending)).slice(0, 5)).toEqual([]);
    expect(operations.length).toBeGreaterThan(300 * rounds);
  });

  it('answers every request correctly', async () => {
    expect(await judge(cluster, workload, new CommittedLog())).toEqual([]);
  });
});

/** A lease may have expired while its client paused; this error is correct. */
function isLeaseGone(ending: { readonly kind: string; readonly code?: string }): boolean {
  return ending.code === 'lease_not_found';
}
