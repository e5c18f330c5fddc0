// The replicated key-value store as a deterministic state machine. store.ts lists how it differs from etcd.

export * from './types';
export { Store, createStore } from './store';
export { type SnapshotSource } from './snapshot-source';
export { StoreSnapshotError } from './snapshot-format';
export { comparing, passes } from './range';
export { newestProtocol } from './protocol';
export { charactersOf, maxReplyBytes } from './reply-size';
export { encodeCommandOf, decodeCommand } from './command';
export { spanOf, spanHolds, prefixEnd, type Span } from './span';
export { maxDepth, requestFault, spanFault } from './request-check';
export { LeaseDeadlines } from './lease-deadlines';
export { ownRoot } from './leases';
export { type EventFilter } from './history';
