// A kernel's network state as data, and the changes between two such states. Pure, and the same for all features.

export { commandOf } from './command-of';
export { needsEndpoint, staleDevices } from './difference';
export * from './connections';
export { nftScript, nftTransactions } from './nft-script';
export { Failures } from './failures';
export type * from './kernel';
export { keyOf, needsOf } from './keys';
export type { Ownership } from './namespace-state';
export * from './objects';
export { KernelState } from './kernel-state';
export * from './flow-reading';
export * from './traced-sequences';
