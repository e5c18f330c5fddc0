// Public API: the decisions of the registry. The store, agents, ipam and the clock are ports.

export { domainOf, startDomain, type Domain, type DomainOptions } from './domain';
export { agentPrograms, fenced, type Program } from './feeds/agent-programs';
export { defaultHostLeaseMs } from './hosts/host-lease';
export { defaultMaxKeyAgeMs } from './tunnel/key-rotation';
export { JoinService, type HostSigner, type ConfiguredToken } from './joining/join-service';
export { Managers } from './managers/managers';
export { ProblemList } from './problems/problem-list';
export { ActiveReplica } from './active-replica';
export { referToActive, networkCommands } from './network-commands';
export { Rehearsal } from './rehearsal';
export type { Fence, IdGenerator } from './ports';
export { changeOf } from './state/entries';
export { FreshView } from './state/fresh-view';
export { StoreFollower } from './state/store-follower';
export { RevisionWaiters } from './state/revision-waiters';
export { checkNewHost } from './joining/join-check';
export { Alerts, type Receivers } from './alerts/alerts';
export type { AlertRequest } from './alerts/alert-request';
