// Benchmarks of the store and of whole clusters, in private namespaces.

export { addressGroups, addressNames } from './addresses/address-figures';
export { benchAddresses, type StackReport } from './addresses/bench-addresses';
export { benchAll, type AllReport } from './all/bench-all';
export { goalGroups, type GoalRow } from './all/goals';
export type { BenchRun } from './bench-run';
export type { BenchReport } from './bench-store';
export { benchHomes } from './homes/bench-homes';
export { benchCompose } from './compose/bench-compose';
export { benchConfiguration } from './configuration/bench-configuration';
export { benchDevices } from './devices/bench-devices';
export { benchDataplane, dataplaneGroups, type DataplaneReport } from './dataplane/bench-dataplane';
export {
  allDockerGroups,
  benchDocker,
  dockerGroups,
  type DockerReport,
} from './docker/bench-docker';
export { benchDiscovery } from './discovery/bench-discovery';
export type { EtcdPrograms } from './etcd-clients';
export type { FigureRow } from './figure';
export { benchFootprint, type FootprintReport } from './footprint/bench-footprint';
export { hostCountsOf, type HostsReport } from './hosts/bench-hosts';
export { benchInstalled } from './installed/bench-installed';
export { installedGroups } from './installed/installed-figure';
export { benchKills, killTargets, type KillRow, type KillsReport } from './kills/bench-kills';
export type { LimitRow } from './limit-rows';
export { benchMembership, type MembershipReport } from './membership/bench-membership';
export { groups, planOf } from './plan';
export { benchPolicy, policyGroups } from './policy/bench-policy';
export { BusyContainer } from './policy/busy-container';
export { benchRest } from './rest/bench-rest';
export { benchResync } from './resync/bench-resync';
export { benchRuntimes, runtimeGroups, type RuntimesReport } from './runtimes/bench-runtimes';
export { benchScale, sizesOf, type ScaleReport } from './scale/bench-scale';
export { benchServices, type ServicesReport } from './services/bench-services';
export { runInWorld } from './world';
export { runWorld } from './world-main';
export { benchPage } from './page/bench-page';
