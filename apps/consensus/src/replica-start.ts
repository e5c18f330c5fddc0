// Initial state of a replica: its settings, the first members, the store from its disk, and the state that it starts with if its data
// is lost.

import { buildInfo } from '@skein/machine';
import type { Configuration, HardState, RestoredState } from '@skein/raft';
import type { RaftLog, RepairReport } from '@skein/raft-sqlite';
import type { ReplicaSettings } from '@skein/replica';
import { createStore, Store } from '@skein/store';
import { timingOf, type ConsensusConfiguration } from './consensus.config';

/** Duration of the leader's lease, as a fraction of the election timeout. Below 1, because clocks drift. */
const leaseShare = 0.9;

/** Of a replica that has lost its data, including its vote. */
export const hardStateLost: HardState = {
  term: 0,
  vote: null,
  commit: 0,
  isRecovering: true,
  isVoteLost: true,
};

export const directoryLost: RepairReport = {
  reason: 'the data directory is empty but the cluster exists: recovering from the leader',
  lostFrom: 1,
  keptEntries: 0,
  keptSnapshot: false,
  setAside: '',
};

export function initialConfiguration({ voters, join }: ConsensusConfiguration): Configuration {
  return { incoming: join ? [] : [...voters].sort(), outgoing: [], learners: [] };
}

/** True on the first start, and after the disk was replaced. */
export function isEmpty({ hardState, entries, snapshot }: RestoredState): boolean {
  const isBlank = hardState.term === 0 && hardState.isRecovering !== true;
  return isBlank && entries.length === 0 && snapshot === undefined;
}

export function settingsOf(config: ConsensusConfiguration): ReplicaSettings {
  const { replicaId, leaseReads, autoPromote } = config;
  const timing = timingOf(config);
  return {
    ...config,
    ...timing,
    id: replicaId,
    random: Math.random,
    leaseMs: leaseReads ? timing.electionTicks * timing.tickMs * leaseShare : undefined,
    promotesLearners: autoPromote,
    version: buildInfo.version,
  };
}

export async function loadStore(log: RaftLog): Promise<Store> {
  const loader = Store.loader();
  const header = await log.loadSnapshot((bytes) => loader.push(bytes));
  return header === null ? createStore() : loader.finish();
}
