// The parts of the system that the checks after the end of all faults need.

import type { Random } from '../random';
import type { Simulation } from '../simulation';
import type { Authority } from './checkers/authority';
import type { Policies } from './checkers/policies';
import type { CommittedHistory } from './committed';
import type { Host } from './host';
import type { SystemRule } from './rules';
import type { StoreCluster } from './store-cluster';
import type { Workloads } from './workloads';

export interface CalmSystem {
  readonly simulation: Simulation<SystemRule>;
  readonly committed: CommittedHistory;
  readonly store: StoreCluster;
  readonly hosts: readonly Host[];
  readonly workloads: Workloads;
  readonly authority: Authority;
  readonly policies: Policies;
  readonly networks: readonly string[];
  readonly random: Random;
  readonly wallMs: () => number;
}
