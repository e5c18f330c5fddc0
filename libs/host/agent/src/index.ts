// The decisions of a host's agent. Kernel, DNS resolvers and clock are ports.

export { assembleAgent, type Agent, type AgentPorts, type Follower } from './agent';
export { addressKey, type CurrentShare, type HostShare } from './current-share';
export { isCommitted, mayPass, type Description } from './own/describe-endpoint';
export {
  newContainerRefused,
  noLimit,
  type ClusterAccess,
  type ClusterSide,
  type TimeLimit,
} from './own/cluster-access';
export { HostEndpoints } from './own/host-endpoints';
export type { AttachRequest, CommittedEndpoint } from './own/registry-attaches';
export type { Container as KnownContainer, OwnEndpoint } from './own/own-endpoint';
export type { PeerLink, Sealing } from './peers/statement-exchange';
export type { StateFile } from './saved-state';
export {
  EndpointLedger,
  ledgerEntrySchema,
  type LedgerEntry,
  type LedgerStorage,
} from './overlay/endpoint-ledger';
export { ServiceLedger } from './services/service-ledger';
export { FlowCollector } from './policy/flow-collector';
export { HeartbeatLoop, heartbeatMs, type HeartbeatLoopOptions } from './heartbeat-loop';
export {
  gsoMaxBytesOf,
  hostFeatures,
  kernelLimitsOf,
  missingFeatures,
  overlayRefusal,
  underlayTuning,
  type HostFacts,
} from './host-features';
export { limitReports, type HostReports } from './host-reports';
export { noAbilities, tryKernel, type KernelAbilities } from './kernel-abilities';
export { HostLease, type Moment } from './overlay/lease';
export { LeaseGuard, type LeaseGuardOptions } from './overlay/lease-guard';
export type { BridgeGuardSource, Domains, ChangeWatch, Names } from './ports';
export {
  Prober,
  unusedProbeEveryMs,
  type OpenProbeSocket,
  type ProberOptions,
  type ProbeSocket,
} from './overlay/prober';
export { Programmer, type ProgramReply, type ProgrammerOptions } from './programmer';
export { Reconciler, type Look, type ReconcilerOptions } from './reconciler';
export type { Repair } from './drift/repairs';
export {
  PushParts,
  ShareIntake,
  type ProgramRequest,
  type ServiceChange,
  type ShareChanges,
} from './share-intake';
export { statusRows } from './overlay/status-rows';
export type { KeyPair, StoredKey } from './tunnel/own-keys';
export { Tunnel, type TunnelStorage } from './tunnel/tunnel';
export { planTunnel } from './tunnel/tunnel-plan';
export { LostHosts, type LostHostsOptions } from './services/lost-hosts';
export { pingEveryMs } from './tunnel/path-finder';
