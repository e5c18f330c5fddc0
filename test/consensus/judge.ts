// Runs all checks on a run: stops the cluster, reads the committed log from the disks, and compares every answer, event and lease with it.

import type { KeyValue } from '@skein/store';
import { eventually } from '@skein/waiting';
import {
  checkAnswers,
  checkLeases,
  checkOnce,
  checkOrder,
  checkRevisions,
  checkWatches,
} from './checks';
import type { ConsensusCluster } from './consensus-cluster';
import type { CommittedLog } from './replica-log';
import { replay } from './replay';
import type { Workload } from './workload';

/** Waits until every watch has received all writes. Clients must have stopped. */
export async function watchesCaughtUp(
  cluster: ConsensusCluster,
  { watched }: Workload,
): Promise<void> {
  const store = await cluster.client();
  const { revision } = await store.put({ key: 'end', value: 'of the run' });
  const reached = () => watched.every(({ through }) => through >= revision);
  await eventually(reached);
}

/** Returns the first few faults of a run. Kills every replica; `log` may already contain earlier entries. */
export async function judge(
  cluster: ConsensusCluster,
  workload: Workload,
  log: CommittedLog,
): Promise<string[]> {
  await watchesCaughtUp(cluster, workload);
  const { commitIndex, replicaId, members } = await cluster.leader();
  await cluster.killAll();
  for (const { id } of members) {
    await log.gather(cluster, id, id === replicaId ? commitIndex : undefined);
  }
  const seen = replay(log.all());
  const { operations, end } = workload.recorder;
  return [
    ...log.faults,
    ...seen.faults,
    ...checkAnswers(operations, seen),
    ...checkOnce(seen),
    ...checkRevisions(operations, seen),
    ...checkOrder(operations, seen, end),
    ...checkWatches(workload.watched, seen),
    ...checkLeases(operations, seen),
  ].slice(0, 5);
}

/** Reads the whole store in pages. */
export async function everything(cluster: ConsensusCluster): Promise<KeyValue[]> {
  const store = await cluster.client();
  const found: KeyValue[] = [];
  for (let key = '\0', more = true; more;) {
    const page = await store.range({ key, rangeEnd: '\uffff', limit: 1_000 });
    found.push(...page.kvs);
    more = page.more;
    key = `${page.kvs.at(-1)?.key ?? ''}\0`;
  }
  return found;
}

/** The first few keys whose write was acknowledged but that are missing from the store. */
export async function lostWrites(
  cluster: ConsensusCluster,
  { recorder }: Workload,
): Promise<string[]> {
  const held = new Map((await everything(cluster)).map(({ key, value }) => [key, value]));
  const written = recorder.operations.flatMap(({ asked, ending }) => {
    if (ending.kind !== 'answered') return [];
    if (asked.kind === 'txn') return Object.entries(asked.puts);
    const isOwn = asked.kind === 'put' && asked.key.startsWith('append/');
    return isOwn ? [[asked.key, asked.value] as const] : [];
  });
  return written.flatMap(([key, value]) => (held.get(key) === value ? [] : [key])).slice(0, 5);
}
