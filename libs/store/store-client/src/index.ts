// Public API: the store as services use it, in a cluster or in memory, and activation of actors by lease.

export * from './store';
export { Activation, replicaOf } from './activation';
export { commitAuthored } from './authored';
export { StoreClient, type StoreMessenger } from './store-client';
export { InMemoryStore } from './memory-store';
export { UserRequests } from './user-requests';
export { WatchReader, type WatchUpdate } from './watch-reader';
export { parseValue, readAll } from './read-all';
export { callWithRetry, LeaderSignal } from './retry';
export { readResults } from './lost-results';
export { backupFile, type BackupChunk, type Seal } from './backup-file';
