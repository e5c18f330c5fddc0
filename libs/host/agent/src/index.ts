// The decisions of a host's agent. Kernel, disk, DNS resolvers and clock are ports.
//
// mailbox.ts     the events
// host-state.ts  what the host knows and saves
// agent.ts       the parts, and what each event causes
// steps.ts       the seven steps from a share to the kernel

export { Agent } from './agent';
export { loadHostState, type HostState } from './host-state';
export { Mailbox, type AgentEvent, type Poster } from './mailbox';
export type * from './ports';
export type * from './kernel/kernel-ports';
export { newContainerRefused, noLimit } from './containers/cluster-access';
export type { ClusterAccess, ClusterSide, TimeLimit } from './containers/cluster-access';
export { heldOnHost } from './containers/held-on-host';
export { HostEndpoints, UsedIdError } from './containers/host-endpoints';
export type { AttachRequest, CommittedEndpoint } from './containers/registry-attaches';
export { FlowCollector } from './flows/flow-collector';
export { lostPortOf } from './kernel/faults';
export * from './kernel/host-features';
export { noAbilities, tryKernel, type KernelAbilities } from './kernel/kernel-abilities';
export { Reconciler } from './kernel/reconciler';
export type { Repair } from './kernel/repairs';
export { statusRows } from './kernel/status-rows';
export { isCommitted, mayPass, type Description } from './managers/describe-endpoint';
export { HeartbeatLoop, heartbeatMs } from './managers/heartbeat-loop';
export { limitReports, type HostReports } from './managers/host-reports';
export { PushGate } from './managers/push-gate';
export { LostHosts } from './peers/lost-hosts';
export { Prober, unusedProbeEveryMs, type OpenProbeSocket, type ProbeSocket } from './peers/prober';
export type { Sealing } from './peers/statement-exchange';
export type { StateFile } from './saved/saved-state';
export { addressKey, CurrentShare, type HostShare } from './share/current-share';
export { EndpointLedger, ledgerEntrySchema } from './share/endpoint-ledger';
export type { LedgerEntry, LedgerStorage } from './share/endpoint-ledger';
export type { Container as KnownContainer } from '@skein/uses';
export { unnamed, type OwnEndpoint } from './share/own-endpoint';
export { ServiceLedger } from './share/service-ledger';
export * from './share/share-intake';
export type { KeyPair, StoredKey } from './tunnel/own-keys';
export { pingEveryMs } from './tunnel/path-finder';
export { Tunnel, type TunnelStorage } from './tunnel/tunnel';
export { planTunnel } from './tunnel/tunnel-plan';
export { EgressChecks, type CheckAnswer } from './peers/egress-checks';
