// Address management: selects the subnets of networks and the addresses of endpoints, and builds the transactions for them. Pure: callers
// provide the store's data, the time and the messages.

export {
  networkActorKind,
  transactionLimit,
  type AddressRecord,
  type Cause,
  type Condition,
  type DetachmentRecord,
  type EndpointDraft,
  type Exclusion,
  type Keyspace,
  type MacRecord,
  type NetworkRecord,
  type Outcome,
  type Plan,
  type Refusal,
  type RefusalCode,
  type SubnetRecord,
  type SubnetTable,
  type Transaction,
  type Versioned,
} from './records';
export { defaultPools, type BlockedPrefix, type SubnetPools, type SubnetSpec } from './subnet-plan';
export {
  firstVni,
  maxSubnets,
  planNetwork,
  planNetworkDeletion,
  planSubnetAddition,
  unwrittenSince,
  type SharedContainers,
  type NetworkRequest,
} from './network-plan';
export { NetworkView, type NetworkContent } from './network-view';
export {
  allocateAll,
  familyNames,
  type Allocation,
  type AllocationContext,
  type AllocationRequest,
  type Dependencies,
  type FamilyName,
} from './allocate';
export { namesOf } from './endpoint-index';
export {
  Turn,
  type CommandReply,
  type Compared,
  type NetworkCommand,
  type TurnContext,
} from './turn';
export {
  NetworkAllocator,
  type AllocatorEffect,
  type AllocatorInput,
  type AllocatorOptions,
  type Now,
  type SubmittedCommand,
} from './network-allocator';
export { countUsage, type SubnetUsage } from './usage';
export { findBlockedPrefixes, maxExclusions, planExclusion, planInclusion } from './exclusions';
export { type HostRoute, type NetworkDirectory } from './directory';
export { beliefBuckets, beliefDigests, entriesOfBucket, type BeliefEntry } from './belief';
export { releaseAll, sweepRested } from './release';
