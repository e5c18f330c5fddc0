// The public index of the plugin core: the decisions of Docker's network and address plugin, without sockets, files and engines.

export type { Action, AttachOrder, Attached } from './actions';
export { PluginStateJournal, readPluginState } from './plugin-state-journal';
export { PluginState, type Binding, type Hold, type JoinedSandbox } from './plugin-state';
export type { Circumstances } from './call-context';
export { PluginCore } from './plugin-core';
export { addressSpace } from './fixed-replies';
export type { FindNetwork } from './networks';
export { errorBody, isMethod, readCall, type Call, type Method, type ReadCall } from './protocol';
export { isLateBound, objectsOfPool } from './late-binding';
export {
  driverName,
  namedNetwork,
  networkIdLabel,
  isKept,
  objectOf,
  type EngineNetwork,
  type SwarmObject,
} from './network-objects';
export { declarationFor, isPlaceholder, replacementOf } from './placeholders';
export { planSwarmObjects, type SwarmEngine } from './swarm-objects';
export { findOrphans, type Orphan } from './orphans';
export { localNames } from './local-names';
export type { NetworkObject } from './object-body';
