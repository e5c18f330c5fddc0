// A share is the part of the committed state that one host needs. This library derives shares, their changes, and
// digests with which registry and agent check that they have the same.

export { serviceNamesOf, type BackendReason, type ServiceBackend } from './backends';
export { lackedForPorts, selects } from './entry-hosts';
export * from './allowed-addresses';
export * from './facts';
export * from './flows';
export type { ServiceState } from './service-state';
export { labelOf, withGivenNames, withLabels } from './given-names';
export {
  hostOptionsSchema,
  optionsOff,
  sharedOptionsOf,
  sharedOptionsShape,
  withOptions,
  type HostOptions,
} from './host-options';
export {
  defaultOverlayMtu,
  mtuIn,
  networkMtu,
  overheadBytes,
  overlayMtuOf,
  sharedNamesOf,
  tunnelMtuOf,
  usedAddressesOf,
} from './items';
export * from './policy';
export { matches, unmatchedSelectors, type SelectedFacts } from './policy-match';
export * from './policy-text';
export * from './policy-verdict';
export * from './port-text';
export * from './published-port';
export * from './reserved-range';
export * from './service-check';
export * from './service-labels';
export * from './service-options';
export * from './tunnel';
export { isIndirect } from './sites';
export { canonicalJson, digestOf, hashText, hashToHex } from './digest';
export { KeptShare } from './kept-share';
export { isUntouched, mergeTouched, nothingTouched, type Touched } from './touched';
export { CommittedState } from './committed-state';
