// Runs a complete Skein cluster on one machine, for `skein up`, the demo and tests.

export { Watchdog } from './watchdog';
export { hierarchies } from './cgroups';
export { engineAnswers, ServiceProcess, type ProcessSpec } from './child-process';
export { currentRun, demoPrefix } from './client-file';
export { ControlClient } from './control-client';
export type { ProcessStatus, RunResult } from './control-protocol';
export { commandInWorld } from './enter';
export { type EtcdMember, etcdMemberFlags } from './etcd';
export { unshareFlags } from './launch';
export {
  createLayout,
  type Engines,
  enginesFolder,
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
  singleProcess,
} from './service-list';
export { isStoreClient } from './store-change';
export { tracingIn, type TracingSettings } from './tracing';
