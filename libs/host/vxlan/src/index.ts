// What a host's kernel should hold for its share: the features in features/, as pure functions that return the objects of libs/host/kernel.

export { bareAddress } from './address-text';
export { slotsOf } from './backend-slots';
export { DesiredState, type EndpointChange, type ServiceChange } from './desired-state';
export { entriesOf } from './entry-plan';
export { targetsIn } from './features/balancer';
export {
  guardedNetworks,
  guardRenewal,
  isFormerGuard,
  type GuardedNetwork,
} from './features/fencing';
export { receivedIn, strangersIn } from './features/member-filter';
export { policyPurpose, policyTable } from './features/policy';
export type { Narrowed } from './policies';
export { probeDevice, probeOf, probePort, probePrefix, type Probe } from './features/probes';
export { spoofedIn } from './features/source-filter';
export {
  bridgeName,
  nestedDevice,
  outerDevice,
  serviceMac,
  sourceName,
  tunnelVxlanName,
  vethName,
  vxlanName,
} from './names';
export { tunnelNetns } from '@skein/kernel';
export { hasClearDevice, mainDevice } from './paths';
export { ownershipOf, tablePrefixIn } from './ownership';
export { isPluggedRow, rowText } from './row-text';
export {
  sampleSettings,
  sampleShare,
  sampleTables,
  sampleTunnel,
  type SampleTable,
} from './sample-host';
export type { OverlayEndpoint, OverlayService, OverlaySettings, OverlayShare } from './share';
export { bigTcpBytes, trialsOf } from './trials';
export type { OwnKey, PeerKey, PlannedPeer, Slot, TunnelPlan } from './tunnel-plan';
export {
  familyOfAddress,
  hasOutbound,
  hasUplink,
  hostLinkName,
  isUplinkAddress,
  uplinkOf,
} from './uplink-plan';
