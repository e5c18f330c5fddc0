// What a host's kernel should hold for its share: the features that features.ts lists, as pure functions that return the objects of libs/host/kernel.

export { canonicalAddress } from './address-text';
export { beginsTracking } from './bridge-netfilter';
export { slotsOf } from './services/backend-slots';
export { DesiredState } from './desired-state';
export { devicePurpose } from './devices/device-entry';
export {
  egressCheckPort,
  egressChecksOf,
  egressChoice,
  egressPurpose,
  emptyEgressView,
  plannedRoutes,
  routeTaken,
  type EgressCheck,
  type EgressState,
  type EgressView,
} from './uplink/egress-plan';
export { entriesOf } from './services/entry-plan';
export { targetsIn } from './services/balancer';
export { guardedNetworks, guardRenewal, type GuardedNetwork } from './overlay/fencing';
export { fastPathPurpose, mayUseCard } from './fast-path';
export { receivedIn, strangersIn } from './overlay/member-filter';
export { policyPurpose, policyTable } from './policy/policy';
export {
  bridgeGuardIn,
  bridgeGuardPurpose,
  dockerBridge,
  type BridgeGuard,
} from './policy/bridge-guard';
export { addressKindsIn, domainNumber } from './policy/policy-lookup';
export {
  probeDevice,
  probeOf,
  probePort,
  probePrefix,
  probePurpose,
  type Probe,
} from './overlay/probes';
export { spoofedIn } from './overlay/source-filter';
export {
  bridgeName,
  deviceLink,
  nestedDevice,
  outerDevice,
  gatewayMac,
  isVxlanName,
  serviceMac,
  sourceName,
  tunnelVxlanName,
  vethName,
  vxlanName,
} from './names';
export { tunnelNetns } from '@skein/kernel';
export { mainDevice } from './overlay/paths';
export { ownershipOf, tablePrefixIn } from './ownership';
export { isPluggedRow, rowText } from './overlay/row-text';
export {
  sampleChanges,
  sampleSettings,
  sampleShare,
  sampleTables,
  sampleTunnel,
  type SampleTable,
} from './sample-host';
export type {
  ItemChange,
  KernelLimits,
  Member,
  OverlayEndpoint,
  OverlayService,
  OverlaySettings,
  OverlayShare,
} from './share';
export { bigTcpBytes, deviceTrials, trials, trialSteps, tried, type Trial } from './trials';
export {
  findLimits,
  headerWrites,
  installModules,
  lackingCapability,
  lackOfModule,
  meansAbsence,
  type Attempt,
} from './kernel-capabilities';
export type { OwnKey, PeerKey, PlannedPeer, Slot, TunnelPlan } from './tunnel/tunnel-plan';
export {
  familyOfAddress,
  hasOutbound,
  hasUplink,
  hostLinkName,
  hostRanges,
  isUplinkAddress,
  uplinkOf,
} from './uplink-plan';
export { mappedPortsLink } from './services/mapped-ports';
export { whileListening } from './https-port';
