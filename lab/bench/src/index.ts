// Benchmarks of the store and of whole clusters, in private namespaces.

export type { BenchReport } from './bench-store';
export type { FigureRow } from './figure';
export type { Spread } from './spread';
export { groups, planOf, type BenchPlan, type Group } from './plan';
export { runInWorld, worldCommand } from './world';
export { runWorld } from './world-main';
export type { CostRow } from './addresses/address-bench';
export { addressGroups } from './addresses/address-figures';
export { benchAddresses, type StackReport } from './addresses/bench-addresses';
export {
  benchMembership,
  type MembershipOptions,
  type MembershipReport,
} from './membership/bench-membership';
export { benchKills, killTargets, type KillRow, type KillsReport } from './kills/bench-kills';
export { benchResync } from './resync/bench-resync';
export { benchScale, sizesOf, type ScaleReport, type ScaleRow } from './scale/bench-scale';
export {
  benchDataplane,
  dataplaneGroups,
  type DataplaneOptions,
  type DataplaneReport,
} from './dataplane/bench-dataplane';
export {
  benchDocker,
  type DockerBenchOptions,
  dockerGroups,
  type DockerReport,
} from './docker/bench-docker';
export {
  benchRuntimes,
  type RuntimesOptions,
  type RuntimesReport,
} from './runtimes/bench-runtimes';
export { benchPolicy, type PolicyReport } from './policy/bench-policy';
export { benchServices, type ServicesReport } from './services/bench-services';
export type { LimitRow } from './limit-rows';
export { benchAll, type AllReport } from './all/bench-all';
export { goalGroups, type GoalRow } from './all/goals';
export { benchFootprint, type FootprintReport } from './footprint/bench-footprint';
export { hostCountsOf, type HostsReport } from './hosts/bench-hosts';
