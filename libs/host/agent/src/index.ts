// The decisions of a host's agent. Kernel, DNS resolvers and clock are ports.

export { assembleAgent, type Agent, type AgentPorts, type Follower } from './agent';
export { addressKey, type CurrentShare, type HostShare } from './share/current-share';
export { isCommitted, mayPass, type Description } from './managers/describe-endpoint';
export {
  newContainerRefused,
  noLimit,
  type ClusterAccess,
  type ClusterSide,
  type TimeLimit,
} from './containers/cluster-access';
export { HostEndpoints } from './containers/host-endpoints';
export type { AttachRequest, CommittedEndpoint } from './containers/registry-attaches';
export type { Container as KnownContainer, OwnEndpoint } from './share/own-endpoint';
export type { PeerLink, Sealing } from './peers/statement-exchange';
export type { StateFile } from './saved/saved-state';
export {
  EndpointLedger,
  ledgerEntrySchema,
  type LedgerEntry,
  type LedgerStorage,
} from './share/endpoint-ledger';
export { ServiceLedger } from './share/service-ledger';
export { FlowCollector } from './flows/flow-collector';
export { HeartbeatLoop, heartbeatMs, type HeartbeatLoopOptions } from './managers/heartbeat-loop';
export {
  gsoMaxBytesOf,
  hostFeatures,
  kernelLimitsOf,
  missingFeatures,
  overlayRefusal,
  underlayTuning,
  type HostFacts,
} from './kernel/host-features';
export { limitReports, type HostReports } from './managers/host-reports';
export { noAbilities, tryKernel, type KernelAbilities } from './kernel/kernel-abilities';
export { HostLease, type Moment } from './kernel/lease';
export { LeaseGuard, type LeaseGuardOptions } from './kernel/lease-guard';
export type { BridgeGuardSource, Domains, ChangeWatch, Names } from './ports';
export {
  Prober,
  unusedProbeEveryMs,
  type OpenProbeSocket,
  type ProberOptions,
  type ProbeSocket,
} from './peers/prober';
export { Programmer, type ProgramReply, type ProgrammerOptions } from './programmer';
export { Reconciler, type Look, type ReconcilerOptions } from './kernel/reconciler';
export type { Repair } from './kernel/repairs';
export {
  PushParts,
  ShareIntake,
  type ProgramRequest,
  type ServiceChange,
  type ShareChanges,
} from './share/share-intake';
export { statusRows } from './kernel/status-rows';
export type { KeyPair, StoredKey } from './tunnel/own-keys';
export { Tunnel, type TunnelStorage } from './tunnel/tunnel';
export { planTunnel } from './tunnel/tunnel-plan';
export { LostHosts, type LostHostsOptions } from './peers/lost-hosts';
export { pingEveryMs } from './tunnel/path-finder';
