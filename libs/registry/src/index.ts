// Public API: the decisions of the registry. The store, agents, ipam and the clock are ports.

export { domainOf, startDomain, type Domain, type DomainParts } from './domain';
export { Attachments } from './endpoints/attachments';
export { OwnEndpoints } from './endpoints/own-endpoints';
export { Explainer } from './explain/explainer';
export {
  agentPrograms,
  fenced,
  type Program,
  type ProgramReply,
  type ProgramRequest,
} from './feeds/agent-programs';
export { Enrolments } from './hosts/enrolments';
export { HostRegistry, type Admit } from './hosts/host-registry';
export { defaultHostLeaseMs, fenceMarginMs } from './hosts/host-lease';
export { HostRemoval } from './hosts/host-removal';
export { JoinService, type HostSigner, type StandingToken } from './joining/join-service';
export { ActiveReplica, type ActiveReplicaOptions } from './active-replica';
export { referToActive, networkCommands, type SendCommand } from './network-commands';
export type { Fence, IdGenerator } from './ports';
export { ServiceCatalog } from './services/service-catalog';
export { changeOf } from './state/entries';
export { FreshView } from './state/fresh-view';
export { StoreFollower, type Following } from './state/store-follower';
export { Queries } from './views/queries';
export { ReachabilityMatrix } from './views/reachability-matrix';
export { TrafficQuery } from './views/traffic-query';
export { RevisionWaiters } from './state/revision-waiters';
