// Repeated faults under load, and checks that all promises hold: one order explains every answer, watches missed nothing, leases were
// valid, and acknowledged writes are stored. SKEIN_ENDURANCE_S sets the duration in seconds; the default is short.

import { afterAll, beforeAll, describe, expect, it } from '@jest/globals';
import { eventually } from '@skein/waiting';
import {
  checkAnswers,
  checkLeases,
  checkOnce,
  checkOrder,
  checkRevisions,
  checkWatches,
} from './checks';
import { ConsensusCluster, replicaIds } from './consensus-cluster';
import { Faults } from './faults';
import { printFigures } from './figures';
import type { Recorded } from './history';
import { everything, watchesCaughtUp } from './judge';
import { CommittedLog } from './replica-log';
import { replay, type Replay } from './replay';
import { wait } from './waiting';
import { Workload } from './workload';

const seconds = Number(process.env['SKEIN_ENDURANCE_S'] ?? 8);

let cluster: ConsensusCluster;
let workload: Workload;
let faults: Faults;
let seen: Replay;
let onDisk: { key: string; value: string }[];

beforeAll(
  async () => {
    cluster = await ConsensusCluster.start({ env: { SKEIN_HISTORY_REVISIONS: '5000000' } });
    const log = new CommittedLog();
    faults = new Faults(cluster, log);
    workload = new Workload({
      connect: () => cluster.connect(),
      registerClients: 6,
      appendClients: 6,
      leaseClients: 4,
      watchers: 4,
      timeoutsMs: [150, 200, 300, 1_000],
      restMs: 8,
    });
    await workload.start();
    await wait(300);
    await workload.watch('register/');
    await faults.run(seconds * 1_000, written);
    await workload.watch('', 1);
    await workload.watch('append/', 50);
    await workload.stop();
    await leasesExpired();
    await watchesCaughtUp(cluster, workload);
    const { commitIndex, replicaId } = await cluster.leader();
    await cluster.killAll();
    for (const id of replicaIds) await log.gather(cluster, id);
    await log.gather(cluster, replicaId, commitIndex);
    seen = replay(log.all());
    await Promise.all(replicaIds.map((id) => cluster.startReplica(id)));
    onDisk = await everything(cluster);
    printResults(log);
    expect(log.faults).toEqual([]);
  },
  seconds * 2_000 + 90_000,
);

afterAll(async () => {
  workload?.closeWatches();
  await cluster?.stop();
});

async function written(): Promise<void> {
  const { operations, end } = workload.recorder;
  const isNewWrite = ({ call, once, ending }: Recorded): boolean =>
    call >= end && once !== null && ending.kind === 'answered';
  await eventually(() => operations.some(isNewWrite));
}

async function leasesExpired(): Promise<void> {
  const store = await cluster.client();
  await eventually(async () => expect((await store.leases()).leases).toHaveLength(0));
}

function printResults(log: CommittedLog): void {
  const { operations } = workload.recorder;
  const count = (kind: string) => operations.filter(({ ending }) => ending.kind === kind).length;
  const writeGaps = workload.recorder.writeGaps();
  printFigures('faults', {
    seconds,
    operations: operations.length,
    unknown: count('unknown'),
    refused: count('refused'),
    ...faults.counts,
    entries: log.length,
    revisions: seen.events.length,
    watched: workload.watched.reduce((sum, { seen: revisions }) => sum + revisions.length, 0),
    longestUnavailableMs: Math.max(...writeGaps.map(({ from, to }) => to - from)),
    longestUnavailableWithQuorumMs: Math.max(...writeGaps.map((each) => faults.withQuorum(each))),
  });
}

const few = (found: readonly string[]) => found.slice(0, 5);

describe('three replicas under repeated kills, pauses and network cuts', () => {
  it('serve requests during the faults', () => {
    const { operations } = workload.recorder;
    expect(operations.length).toBeGreaterThan(seconds * 20);
    expect(faults.counts.kills).toBeGreaterThanOrEqual(Math.floor(seconds / 6));
    expect(operations.some(({ ending }) => ending.kind === 'unknown')).toBe(true);
  });

  it('answer every write as in the log, and execute no refused one', () => {
    expect(few(checkAnswers(workload.recorder.operations, seen))).toEqual([]);
  });

  it('execute repeated requests once', () => {
    expect(few(checkOnce(seen))).toEqual([]);
  });

  it('follow real time over all keys, and read the state of the returned revision', () => {
    expect(few(checkRevisions(workload.recorder.operations, seen))).toEqual([]);
  });

  it('have one order that explains all answers for shared keys', () => {
    const { operations, end } = workload.recorder;
    expect(checkOrder(operations, seen, end)).toEqual([]);
  });

  it('deliver each revision to watches once, in order, with the replaced values', () => {
    expect(few(seen.faults as string[])).toEqual([]);
    expect(few(checkWatches(workload.watched, seen))).toEqual([]);
  });

  it('expire no lease early, and renew none after its end', () => {
    expect(few(checkLeases(workload.recorder.operations, seen))).toEqual([]);
    expect(seen.expiredAt.size).toBeGreaterThan(0);
  });

  it('have exactly the committed state after all restart from their disks', () => {
    const expected = [...seen.versions.values()]
      .flatMap((versions) => versions.slice(-1))
      .filter(({ version }) => version > 0);
    const byKey = (one: { key: string }, other: { key: string }) => (one.key < other.key ? -1 : 1);
    expect([...onDisk].sort(byKey)).toEqual(expected.sort(byKey));
  });

  it('accept writes while one replica is dead', () => {
    expect(faults.counts.writesWithTwo).toBeGreaterThan(0);
  });
});
