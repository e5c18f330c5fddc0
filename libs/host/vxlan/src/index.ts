// Overlay networks in the kernel: compares the desired with the observed state. Pure functions.

export { isVethName, gatewayMac, sourceName, vethName } from './names';
export {
  bareAddress,
  bridgeName,
  desiredOf,
  DesiredState,
  everybody,
  vxlanName,
  type Desired,
  type DesiredEndpoint,
  type DesiredNetwork,
  type ForwardingRow,
  type OverlaySettings,
  type OverlayShare,
} from './desired';
export {
  settled,
  type Observed,
  type ObservedFilter,
  type ObservedInterface,
  type ObservedNetwork,
  type ObservedPort,
  type ObservedRow,
  type ObservedSandbox,
  type ObservedUnderlay,
  type ObservedVeth,
  type ObservedVxlan,
} from './observed';
export { isPluggedRow, rowText } from './row-text';
export { probeDevice, probeOf, probePort, probePrefix, type Probe } from './probe';
export { trustingFilters } from './plan-network';
export { isSameSource, sourceOf, type Source } from './sources';
export { memberOf, memberParts, type Member } from './members';
export { guardedNetworks, type GuardedNetwork } from './guard';
export { keyOf, plugKeyOf, rankOf, type Change, type ChangeKind, type KernelFault } from './change';
export { changeRows, type EndpointChange } from './change-rows';
export { plan } from './plan';
export { sandboxesToInspect, withoutSandbox } from './plan-sandbox';
export { repairsOf, type Repair } from './repairs';
