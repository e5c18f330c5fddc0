// The conditions of one simulated system. Each seed draws its own.

import type { ReplicaConditions } from '../cluster/options';
import { calmNetwork, type NetworkConditions } from '../network';
import type { Random } from '../random';
import type { PlantedSystemFault } from './planted-faults';

export interface SystemSimulationOptions {
  /** Simulated time with faults, before all of them stop. Default: drawn, 30 to 90 s. */
  readonly faultMs?: number;
  readonly planted?: PlantedSystemFault;
  /** `addresses`: many short-lived containers, and faults of the address service above all. `encryption`: encrypted networks. */
  readonly focus?: 'addresses' | 'encryption';
  /** Cuts the routes between three NATS servers, in place of the other faults. */
  readonly routeCuts?: 'withMoves' | 'withoutMoves';
  /** Default: Skein's managers. */
  readonly store?: 'etcd';
  /** Called with one line for each event. */
  readonly onTrace?: (line: string) => void;
}

export const systemFaultKinds = [
  'managerCrash',
  'managerPause',
  'managerCut',
  'managerDiskStall',
  'registryCrash',
  'registryPause',
  'registryCut',
  'ipamCrash',
  'ipamPause',
  'ipamCut',
  'subnetAdded',
  'agentCrash',
  'agentPause',
  'agentCut',
  'hostReboot',
  'hostLost',
  'hostDrained',
  'hostRetired',
  'natsDown',
  'gossipLoss',
  'gossipCut',
  'clockJump',
  'kernelChangedByHand',
  'kernelRefuses',
] as const;
/** What else an external etcd goes through, mostly because of others who use it. */
const etcdFaultKinds = [
  'etcdCompacted',
  'etcdFull',
  'etcdLeaderMoved',
  'etcdConnectionLost',
] as const;
export const allFaultKinds = [...systemFaultKinds, ...etcdFaultKinds] as const;
export type SystemFaultKind = (typeof allFaultKinds)[number];

export interface SystemConditions {
  readonly hosts: number;
  readonly faultMs: number;
  readonly faultKinds: readonly SystemFaultKind[];
  readonly meanFaultGapMs: number;
  readonly meanFaultMs: number;
  readonly network: NetworkConditions;
  readonly gossip: NetworkConditions;
  readonly registryTtlMs: number;
  readonly ipamTtlMs: number;
  readonly holdDownMs: number;
  readonly restMs: number;
  readonly meanThinkMs: number;
  readonly clients: number;
  readonly maxContainers: number;
  /** Maximum size of a watch message; larger revisions are split into chunks. */
  readonly watchCharacters: number;
  readonly managers: ReplicaConditions;
}

export function drawSystemConditions(
  random: Random,
  options: SystemSimulationOptions,
): SystemConditions {
  const chosen = systemFaultKinds.filter(() => random.chance(0.6));
  const isRough = random.chance(0.5);
  const faultMs = options.faultMs ?? random.pick([20_000, 30_000, 45_000, 60_000]);
  const network: NetworkConditions = {
    loss: isRough ? random.next() * 0.04 : 0,
    duplication: isRough ? random.next() * 0.1 : 0,
    minDelayMs: 0.2,
    maxDelayMs: random.pick([1, 2, 10]),
    straggler: random.chance(0.4) ? random.next() * 0.03 : 0,
    isOrdered: random.chance(0.6),
  };
  const drawn: SystemConditions = {
    hosts: random.between(3, 5),
    faultMs,
    faultKinds: chosen.length === 0 ? ['agentCrash'] : chosen,
    meanFaultGapMs: random.pick([900, 1_800, 3_500]),
    meanFaultMs: random.pick([400, 1_500, 4_000]),
    network,
    gossip: { ...network, isOrdered: false, loss: network.loss * 2, maxDelayMs: 3 },
    registryTtlMs: random.pick([2_000, 3_000, 5_000]),
    ipamTtlMs: random.pick([1_500, 3_000]),
    holdDownMs: random.pick([1_000, 3_000]),
    // Longer than any request, so that the container has ended before its address is allocated again.
    restMs: 20_000,
    meanThinkMs: random.pick([250, 500, 900]),
    clients: random.between(2, 4),
    maxContainers: random.pick([8, 16, 28]),
    watchCharacters: random.pick([700, 2_000, 160 * 1024]),
    managers: managerConditions(random),
  };
  if (options.routeCuts !== undefined)
    return { ...drawn, faultKinds: ['clockJump'], network: calmNetwork, gossip: calmNetwork };
  if (options.store === 'etcd') {
    const kinds = etcdFaultKinds.filter(() => random.chance(0.6));
    // Those of the store come as often as all others.
    return { ...drawn, faultKinds: [...drawn.faultKinds, ...kinds, ...kinds] };
  }
  return options.focus === 'addresses' ? withFocusOnAddresses(drawn, random) : drawn;
}

const addressFaultKinds: readonly SystemFaultKind[] = [
  'ipamCrash',
  'ipamPause',
  'ipamPause',
  'ipamCut',
  'subnetAdded',
  'clockJump',
  'hostReboot',
];

function withFocusOnAddresses(drawn: SystemConditions, random: Random): SystemConditions {
  return {
    ...drawn,
    hosts: 3,
    faultKinds: addressFaultKinds,
    meanFaultGapMs: random.pick([300, 700]),
    meanFaultMs: random.pick([400, 1_500]),
    ipamTtlMs: 1_000,
    meanThinkMs: 100,
    clients: 6,
    maxContainers: 28,
  };
}

function managerConditions(random: Random): ReplicaConditions {
  const tickMs = 50;
  const electionTicks = 10;
  return {
    tickMs,
    electionTicks,
    leaseMs: electionTicks * tickMs * 0.9,
    restMs: 500,
    disk: { minSyncMs: 0.2, maxSyncMs: random.pick([1, 4, 15]) },
    historyRevisions: random.pick([60, 400, 5_000]),
    snapshotEntries: random.pick([40, 200, 100_000]),
    trailingEntries: random.pick([5, 50]),
    snapshotChunkBytes: 65_536,
    limits: {},
  };
}
