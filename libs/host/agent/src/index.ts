// The decisions of a host's agent. Kernel, DNS resolvers and clock are ports.

export {
  EndpointLedger,
  ledgerEntrySchema,
  type LedgerEntry,
  type LedgerStorage,
} from './endpoint-ledger';
export { ServiceLedger } from './service-ledger';
export { FlowCollector } from './flow-collector';
export { HeartbeatLoop, heartbeatMs, type HeartbeatLoopOptions } from './heartbeat-loop';
export { gsoMaxBytesOf, hostFeatures, underlayTuning, type HostFacts } from './host-features';
export { limitReports, type HostReports } from './host-reports';
export { assumedAbilities, tryKernel, type KernelAbilities } from './kernel-abilities';
export { HostLease, type Moment } from './lease';
export { LeaseGuard, type LeaseGuardOptions } from './lease-guard';
export type { ChangeWatch, Names } from './ports';
export {
  Prober,
  probeEveryMs,
  type OpenProbeSocket,
  type ProberOptions,
  type ProbeSocket,
} from './prober';
export { Programmer, type ProgramReply, type ProgrammerOptions } from './programmer';
export { Reconciler, type Look, type ReconcilerOptions } from './reconciler';
export type { Repair } from './repairs';
export {
  PushParts,
  ShareIntake,
  type ProgramRequest,
  type ServiceChange,
  type ShareChanges,
} from './share-intake';
export { statusRows } from './status-rows';
export type { KeyPair, StoredKey } from './own-keys';
export { Tunnel, type TunnelStorage } from './tunnel';
export { planTunnel } from './tunnel-plan';
export { reviveTunnel } from './tunnel-revival';
export { LostHosts, type LostHostsOptions } from './lost-hosts';
export { pingEveryMs } from './path-finder';
