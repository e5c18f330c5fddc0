// Runs a complete Skein cluster on one machine, for `skein up`, the demo and tests.

export { Watchdog } from './watchdog';
export { cgroupJanitor, hierarchies } from './cgroups';
export { ServiceProcess } from './child-process';
export { currentRun, demoPrefix } from './client-file';
export { ControlClient } from './control-client';
export type { ProcessStatus, RunResult } from './control-protocol';
export { engineAnswers, engineCommand, enginePaths, prepareEngine } from './docker-engine';
export { commandInWorld } from './enter';
export { type EtcdMember, etcdMemberFlags } from './etcd';
export { unshareFlags } from './launch';
export {
  createLayout,
  etcdAddressOf,
  type LocalLayout,
  managerProcess,
  memberProcess,
  ownEtcd,
  placesOf,
  underlayAddress,
} from './layout';
export * from './local-cluster';
export { outerPids } from './outer-pids';
export { memoryOf } from './memory';
export { netnsOfContainer, underlayPort } from './network';
export { credentialsFile, writeNatsFiles } from './nats-configuration';
export { findProgram, libraryPath, searchPath } from './programs';
export { listRuns, liveRuns, type RunRecord, runsDir } from './run-record';
export {
  agentNetnsPrefix,
  cgroupParentOf,
  identityDir,
  netnsOfHost,
  processList,
  type ProcessSpec,
  singleProcess,
} from './service-list';
export { isStoreClient } from './store-change';
export { tracingIn, type TracingSettings } from './tracing';
