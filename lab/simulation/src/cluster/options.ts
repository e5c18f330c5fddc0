// The conditions of one simulated cluster. Each seed draws its own (swarm testing): some runs lose messages, some damage disks, some change
// members all the time, and some have few faults.
import type { DiskConditions } from '../disk';
import type { NetworkConditions } from '../network';
import type { RaftLimits } from '@skein/replica';
import type { Random } from '../random';
import type { PlantedClusterFault } from './planted-faults';
import type { ReadLevel } from './read-level';

export interface ClusterSimulationOptions {
  /** Simulated time with faults, before all faults stop. Default: drawn, 4 to 12 s. */
  readonly faultMs?: number;
  readonly planted?: PlantedClusterFault;
  /** `consensus`: only elections, replication and reads, with clocks that run at 0.5 to 1.5 times the normal speed. */
  readonly focus?: 'consensus';
  /** Called with one line for each event, for developers who examine one seed. */
  readonly onTrace?: (line: string) => void;
}

export const clusterFaultKinds = [
  'crash',
  'powerCut',
  'tornWrite',
  'bitFlip',
  'diskLost',
  'diskFull',
  'syncFailure',
  'diskStall',
  'slowDisk',
  'pause',
  'clockJump',
  'oneWayCut',
  'isolation',
  'split',
  'clog',
  'transfer',
  'memberChange',
  'backup',
] as const;
export type ClusterFaultKind = (typeof clusterFaultKinds)[number];

/** The conditions that affect a single replica. */
export interface ReplicaConditions {
  readonly tickMs: number;
  readonly electionTicks: number;
  readonly leaseMs: number;
  readonly restMs: number;
  readonly disk: DiskConditions;
  readonly historyRevisions: number;
  /** Until then some replicas support only the first protocol version. Absent: all support the newest. */
  readonly upgradedAtMs?: number;
  readonly snapshotEntries: number;
  readonly trailingEntries: number;
  readonly snapshotChunkBytes: number;
  readonly limits: RaftLimits;
}

export interface ClusterConditions extends ReplicaConditions {
  /** Voters at the start. */
  readonly members: number;
  readonly faultMs: number;
  readonly network: NetworkConditions;
  readonly faultKinds: readonly ClusterFaultKind[];
  readonly meanFaultGapMs: number;
  readonly meanFaultMs: number;
  /** The largest deviation of a replica's clock speed from 1. */
  readonly clockDrift: number;
  readonly clients: number;
  readonly watchers: number;
  readonly keys: number;
  readonly readShare: number;
  readonly readLevels: readonly ReadLevel[];
  readonly meanThinkMs: number;
  /** All clients work for `busyMs` and then only renew leases for `idleMs`, in turns. */
  readonly busyMs: number;
  readonly idleMs: number;
  readonly maxStalenessMs: number;
  readonly clientLoss: number;
  readonly quotaBytes: number;
}

export function drawClusterConditions(
  random: Random,
  options: ClusterSimulationOptions,
): ClusterConditions {
  const tickMs = 10;
  const electionTicks = 10;
  const chosen = clusterFaultKinds.filter(() => random.chance(0.5));
  const faultMs = options.faultMs ?? random.pick([4_000, 6_000, 8_000, 12_000]);
  const drawn: ClusterConditions = {
    members: random.pick([1, 2, 3, 3, 3, 3, 3, 4, 5, 5]),
    faultMs,
    tickMs,
    electionTicks,
    leaseMs: electionTicks * tickMs * 0.9,
    network: {
      loss: random.chance(0.5) ? random.next() * 0.25 : 0,
      duplication: random.chance(0.5) ? random.next() * 0.25 : 0,
      minDelayMs: 0.2,
      maxDelayMs: random.pick([1, 3, 10, 30, 60]),
      straggler: random.chance(0.4) ? random.next() * 0.1 : 0,
      isOrdered: random.chance(0.5),
    },
    disk: { minSyncMs: 0.2, maxSyncMs: random.pick([1, 2, 5, 40]) },
    faultKinds: chosen.length === 0 ? ['crash'] : chosen,
    meanFaultGapMs: random.pick([40, 100, 250, 600]),
    meanFaultMs: random.pick([20, 60, 200, 600]),
    clockDrift: random.pick([0, 0, 0.02, 0.045]),
    restMs: random.pick([50, 150, 400]),
    busyMs: faultMs,
    idleMs: 0,
    clients: random.between(2, 6),
    watchers: random.between(0, 3),
    keys: random.between(1, 5),
    readShare: random.pick([0.2, 0.5, 0.8]),
    readLevels: [
      'linearizable',
      'linearizable',
      'linearizable',
      'lease',
      'lease',
      'bounded',
      'stale',
    ],
    meanThinkMs: random.pick([8, 25, 70]),
    maxStalenessMs: random.pick([100, 300, 1_000]),
    clientLoss: random.chance(0.4) ? random.next() * 0.2 : 0,
    quotaBytes: random.chance(0.2) ? random.between(2_000, 20_000) : 0,
    historyRevisions: random.pick([5, 40, 1_000]),
    ...(random.chance(0.3) ? { upgradedAtMs: faultMs / 2 } : {}),
    snapshotEntries: random.pick([3, 10, 40, 100_000]),
    trailingEntries: random.pick([0, 2, 10, 50]),
    snapshotChunkBytes: random.pick([64, 1_000, 65_536]),
    limits: {
      maxInflightMessages: random.pick([1, 2, 8, 64]),
      maxMessageBytes: random.pick([150, 600, 262_144]),
      maxApplyingEntries: random.pick([1, 4, 8_192]),
      maxPromotionLag: random.pick([5, 1_000]),
    },
  };
  const focused =
    options.focus === 'consensus' ? withFocusOnConsensus(drawn, random, options) : drawn;
  if (options.planted !== undefined) return withPlantedFault(focused, options.planted);
  return random.chance(1 / 3) ? withIdleTimes(focused, random) : focused;
}

const silences = ['crash', 'pause', 'isolation', 'split'] as const;

/**
 * A rest needs all members and an idle store, so faults are rarer and the run is longer. They last
 * long enough to outlast a rest, and delays cannot use up the longest rest.
 */
function withIdleTimes(drawn: ClusterConditions, random: Random): ClusterConditions {
  const restMs = random.pick([300, 1_100, 1_100]);
  return {
    ...drawn,
    restMs,
    faultMs: drawn.faultMs * 5,
    faultKinds: drawn.faultKinds.flatMap((kind) => [kind, random.pick(silences)]),
    meanFaultGapMs: random.pick([1_500, 3_000]),
    meanFaultMs: restMs * random.pick([1, 2]),
    busyMs: random.pick([50, 300]),
    idleMs: restMs * random.pick([3, 5]),
  };
}

const consensusFaultKinds: readonly ClusterFaultKind[] = [
  'crash',
  'crash',
  'powerCut',
  'pause',
  'diskStall',
  'oneWayCut',
  'isolation',
  'split',
  'transfer',
];

/** Leases and bounded reads need clocks of nearly equal speed, so this focus leaves them out. */
function withFocusOnConsensus(
  drawn: ClusterConditions,
  random: Random,
  options: ClusterSimulationOptions,
): ClusterConditions {
  const { upgradedAtMs: _, ...rest } = drawn;
  const chosen = consensusFaultKinds.filter(() => random.chance(0.6));
  return {
    ...rest,
    members: random.pick([3, 3, 5]),
    faultMs: options.faultMs ?? 4_000,
    faultKinds: chosen.length === 0 ? ['crash'] : chosen,
    meanFaultGapMs: random.pick([20, 60, 150, 400]),
    meanFaultMs: random.pick([20, 50, 200, 600]),
    network: {
      ...drawn.network,
      loss: random.chance(0.5) ? random.next() * 0.3 : 0,
      maxDelayMs: random.pick([1, 3, 10, 30, 80]),
    },
    clockDrift: random.pick([0, 0.5]),
    clients: random.between(2, 8),
    meanThinkMs: random.pick([5, 20, 60]),
    watchers: 0,
    readLevels: ['linearizable'],
    snapshotEntries: 100_000,
    quotaBytes: 0,
  };
}

/** Adds the faults that make the planted fault visible; random conditions might never do so. */
function withPlantedFault(
  conditions: ClusterConditions,
  planted: PlantedClusterFault,
): ClusterConditions {
  const withFaults = (...kinds: ClusterFaultKind[]): ClusterConditions => ({
    ...conditions,
    faultKinds: [...kinds, ...kinds, ...conditions.faultKinds],
    meanFaultGapMs: Math.min(conditions.meanFaultGapMs, 100),
  });
  switch (planted) {
    case 'disk-lies':
    case 'forgets-votes':
    case 'acks-before-sync':
      return withFaults('powerCut', 'crash');
    case 'stale-reads':
    case 'retries-renumbered':
      return withFaults('isolation', 'split');
    case 'lease-clock-jumps':
      return withFaults('clockJump', 'isolation');
    case 'recovering-ignored':
      return withFaults('bitFlip', 'tornWrite');
    case 'snapshot-crc-ignored':
      return { ...withFaults('bitFlip'), snapshotEntries: 10, trailingEntries: 2 };
    case 'watch-skips-gaps':
      return { ...conditions, watchers: 3, clientLoss: 0.1 };
    case 'lost-disk-returns':
      return withFaults('diskLost', 'isolation');
  }
}
