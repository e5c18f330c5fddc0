// The actor of a host's agent, which the service and the simulation both run. Kernel, disk, DNS
// resolvers and clock are ports. The features around it are the folders of apps/host-agent.
//
// mailbox.ts     the events
// host-state.ts  what the host knows and saves
// agent.ts       what each event causes
// part.ts        the hooks of a feature
// steps.ts       the seven steps from a share to the kernel

export { Agent } from './agent';
export { loadHostState, type HostState } from './host-state';
export { Mailbox, type AgentEvent, type Poster } from './mailbox';
export { isFault, type Part } from './part';
export type * from './ports';
export type * from './kernel/kernel-ports';
export { newContainerRefused, noLimit } from './containers/cluster-access';
export type { ClusterAccess, ClusterSide, TimeLimit } from './containers/cluster-access';
export { HostEndpoints, repeatedStartText, UsedIdError } from './containers/host-endpoints';
export type { AttachRequest, CommittedEndpoint } from './containers/registry-attaches';
export { withoutHosts } from './kernel/lost-backends';
export { Reconciler } from './kernel/reconciler';
export type { Repair } from './kernel/repairs';
export {
  isCommitted,
  mayPass,
  type Description,
  type TakenName,
} from './managers/describe-endpoint';
export { HeartbeatLoop, heartbeatMs } from './managers/heartbeat-loop';
export { limitReports, type HostReports } from './managers/host-reports';
export { PushGate } from './managers/push-gate';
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
export { PathReporter } from './tunnel/path-reporter';
export { Tunnel, type TcpRelay, type TunnelStorage } from './tunnel/tunnel';
export { planTunnel } from './tunnel/tunnel-plan';
