// Booted hosts with systemd, Docker and the Debian package: an ordinary application through restarts, a restore and a power cut, a
// worker on each of Debian's kernels, projects that change beside a bridge, and the installation of a release.

export { runAdvice, storyNames } from './advice/run';
export { changesPartNames, runChanges, type ChangesReport } from './changes/run';
export { runSequence } from './changes/sequence';
export type { Machines } from './changes/side';
export { outcomeText } from './clusters/outcomes';
export { clusterNames } from './clusters/rows';
export { programsForClusters, runClusters, type ClustersReport } from './clusters/run';
export {
  earlierRelease,
  lastRelease,
  refusedRelease,
  releases,
  type Release,
} from './earlier-releases';
export { freshNames, runFresh, type FreshReport } from './fresh-machines';
export { Homes, routerKinds, type RouterKind } from './homes';
export { addSmallHost, busyboxArchive, joinCommandIn, versionsOf } from './host-setup';
export { addressOf, Hosts, internetAddress, privateAddressOf, type HostId } from './hosts';
export {
  checkNames,
  kernels,
  programsForKernels,
  runKernels,
  type Kernel,
  type KernelsReport,
} from './kernels/run';
export { runLinks } from './links';
export { programsForRelease, releaseSuiteNames, runRelease } from './release/run';
export { addRootlessUser, asUser } from './rootless-users';
export { runApplication, stepNamesOf, type ApplicationReport } from './run';
export {
  lackingForHosts,
  provided,
  quickPackage,
  system,
  withPackage,
  type Distribution,
} from './systems';
export { firewallNames, runFirewalls } from './firewalls/run';
export { programsForUnderlays, runUnderlays, underlayNames } from './underlays/run';
export type { CheckReport } from './check-report';
