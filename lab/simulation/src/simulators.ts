// All simulators by the name used on the command line. `raft` is `cluster`, `ipam` and `encryption` are `system`, with a focus on one
// part; `etcd` is `system` on an external etcd. `outages` has hosts that go on without managers.
// `homes` has hosts behind routers of all kinds.

import { plantedClusterFaults } from './cluster/planted-faults';
import { simulateCluster } from './cluster/simulate-cluster';
import { simulateHomes } from './homes/simulate-homes';
import { simulateOutages } from './outages/simulate-outages';
import type { SimulationResult, TraceOptions } from './simulation';
import { simulateSwim } from './swim/simulate';
import { plantedSystemFaults, plantedTunnelFaults } from './system/planted-faults';
import { simulateSystem } from './system/simulate-system';

/** The result of one seed, for every simulator. */
export interface SeedResult {
  readonly seed: number;
  readonly steps: number;
  readonly simulatedMs: number;
  readonly faults: number;
  readonly faultsByKind: Readonly<Record<string, number>>;
  readonly violations: readonly unknown[];
}

export interface SeedOptions extends TraceOptions {
  /** One of the simulator's planted faults. */
  readonly planted?: string;
}

export interface Simulator {
  readonly run: (seed: number, options?: SeedOptions) => Promise<SeedResult>;
  /** Faults that can be planted to test the checkers. */
  readonly plantedFaults: readonly string[];
}

/** Names of planted faults from when consensus had its own simulator. */
const consensusFaults: Readonly<Record<string, (typeof plantedClusterFaults)[number]>> = {
  'disk-lies': 'disk-lies',
  'disk-forgets-votes': 'forgets-votes',
  'stale-reads': 'stale-reads',
};

/** Names of planted faults from when the address service had its own simulator. */
const addressFaults: Readonly<Record<string, (typeof plantedSystemFaults)[number]>> = {
  'no-compares': 'addresses-not-compared',
  'no-address-compare': 'addresses-not-compared',
  'no-fence': 'ipam-not-fenced',
};

export const simulators: Readonly<Record<string, Simulator>> = {
  raft: {
    run: async (seed, options) =>
      withDetail(
        await simulateCluster(seed, { ...renamed(options, consensusFaults), focus: 'consensus' }),
      ),
    plantedFaults: Object.keys(consensusFaults),
  },
  ipam: {
    run: (seed, options) =>
      simulateSystem(seed, { ...renamed(options, addressFaults), focus: 'addresses' }),
    plantedFaults: Object.keys(addressFaults),
  },
  cluster: {
    run: async (seed, options) => withDetail(await simulateCluster(seed, options as object)),
    plantedFaults: plantedClusterFaults,
  },
  system: {
    run: (seed, options) => simulateSystem(seed, options as object),
    plantedFaults: plantedSystemFaults,
  },
  etcd: {
    run: (seed, options) => simulateSystem(seed, { ...(options as object), store: 'etcd' }),
    plantedFaults: plantedSystemFaults,
  },
  encryption: {
    run: (seed, options) => simulateSystem(seed, { ...(options as object), focus: 'encryption' }),
    plantedFaults: plantedTunnelFaults,
  },
  homes: { run: simulateHomes, plantedFaults: [] },
  outages: { run: simulateOutages, plantedFaults: [] },
  swim: {
    run: async (seed, options) => withDetail(await simulateSwim(seed, options)),
    plantedFaults: [],
  },
};

/** These simulators have printed `detail` since the first release, and scripts read it. */
function withDetail(result: SimulationResult): SeedResult {
  const violations = result.violations.map(({ message, ...rest }) => ({
    ...rest,
    detail: message,
  }));
  return { ...result, violations };
}

function renamed<Fault>(
  { planted, ...options }: SeedOptions = {},
  names: Readonly<Record<string, Fault>>,
): Omit<SeedOptions, 'planted'> & { readonly planted?: Fault } {
  const fault = names[planted ?? ''];
  return fault === undefined ? options : { ...options, planted: fault };
}
