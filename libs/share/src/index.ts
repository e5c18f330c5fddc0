// A share is the part of the committed state that one host needs. This library derives shares, their changes, and
// digests with which registry and agent check that they have the same.

export {
  allNamesOf,
  backendStates,
  backendsToReset,
  isLive,
  isUnready,
  serviceNamesOf,
  type ServiceBackend,
} from './services/backends';
export * from './services/compose-labels';
export * from './services/claims';
export * from './services/name-owners';
export * from './services/placement';
export * from './services/placement-schema';
export * from './services/stored-placement';
export * from './services/projects';
export { acceptedPorts, lackedForPorts, selects } from './services/entry-hosts';
export * from './services/ignored-options';
export * from './overlay/allowed-addresses';
export * from './overlay/runtime-endpoints';
export * from './overlay/spare-addresses';
export * from './discovery/listing';
export { parseVariableNames } from './discovery/variable-names';
export * from './declared-options';
export * from './devices/device';
export * from './facts';
export * from './fields';
export * from './item-schemas';
export * from './share';
export * from './held-addresses';
export * from './network-hosts';
export * from './records/records';
export * from './spare-count';
export * from './stamp';
export * from './policy/domains';
export * from './policy/flows';
export type { ServiceState } from './services/service-state';
export { givenNames, withGivenNames } from './overlay/given-names';
export * from './host-options';
export * from './host-selector';
export {
  containerNameOf,
  keptEndpoint,
  sharedEndpoint,
  shownNameOf,
  sharedNamesOf,
  usedAddressesOf,
} from './items';
export * from './mtu';
export * from './policy/policy';
export * from './policy/policy-match';
export * from './policy/policy-text';
export * from './policy/policy-verdict';
export * from './services/port-text';
export * from './services/published-port';
export * from './uplink/egress-input';
export * from './uplink/egress-routes';
export * from './uplink/egress-text';
export { lackedForEgress } from './uplink/egress-shares';
export * from './uplink/reserved-range';
export * from './services/address-rule';
export * from './services/member-names';
export * from './services/service-check';
export * from './services/service-labels';
export * from './services/users';
export * from './services/service-options';
export * from './tunnel/tunnel';
export * from './tunnel/relays';
export { crossesInternet, isIndirect, siteOf, standInFor, standInOf } from './tunnel/sites';
export { canonicalJson, hashText, hashToHex } from './digest';
export { KeptShare } from './kept-share';
export { isUntouched, mergeTouched, nothingTouched, type Touched } from './touched';
export { CommittedState } from './committed-state';
export { hostLabel, isTrustedKey } from './host-labels';
