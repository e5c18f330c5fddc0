// Address management: selects the subnets of networks and the addresses of endpoints, and builds the transactions for them. Pure: callers
// provide the store's data, the time and the messages.

export {
  networkActorKind,
  type Outcome,
  type Plan,
  type Transaction,
  type Versioned,
} from './records';
export { defaultPools, planSubnets, type SubnetPools, type SubnetSpec } from './subnet-plan';
export {
  firstVni,
  planNetwork,
  planNetworkDeletion,
  planSubnetAddition,
  checkMtu,
  type SharedContainers,
} from './network-plan';
export { type NetworkContent } from './network-view';
export { type CommandReply } from './batch';
export {
  NetworkAllocator,
  type AllocatorEffect,
  type AllocatorInput,
  type SubmittedCommand,
} from './network-allocator';
export { checkRoomForServices } from './service-upkeep';
export { countUsage } from './usage';
export { planExclusion, planInclusion } from './exclusions';
export { type HostRoute, type NetworkDirectory } from './directory';
export { beliefDigests, entriesOfBucket, type BeliefEntry } from './belief';
export { put } from './records';
export { poolSizeOf } from './spares';
