// The public index of the plugin core: the decisions of Docker's network and address plugin, without sockets, files and engines.

export type { Action, AttachOrder, Attached, Declaration } from './actions';
export { PluginStateJournal, readPluginState } from './plugin-state-journal';
export { PluginState, type Binding, type Hold, type JoinedSandbox } from './plugin-state';
export type { Circumstances } from './call-context';
export { PluginCore } from './plugin-core';
export { addressSpace } from './fixed-replies';
export type { FindNetwork, KnownNetwork } from './networks';
export { errorBody, isMethod, readCall, type Call, type Method, type ReadCall } from './protocol';
export { isLateBound, objectsOfPool } from './late-binding';
export * from './container-names';
export {
  driverName,
  keptLabel,
  namedNetwork,
  networkIdLabel,
  planObjects,
  type EngineNetwork,
  type ObjectChange,
  type SwarmObject,
  type WantedNetwork,
} from './network-objects';
export {
  declarationFor,
  declarationOf,
  isPlaceholder,
  networkNameOf,
  replacementOf,
} from './placeholders';
export { planSwarmObjects, type SwarmEngine } from './swarm-objects';
export { findOrphans, type Orphan } from './orphans';
export { readOptions } from './network-options';
export type { NetworkObject } from './object-body';
