// The durable Raft log of a replica. Its directory has these files:
//   raft-log.sqlite, -wal        entries, term, vote and snapshots (tables: schema.ts)
//   raft-log.identity            owner, epoch and wrapped data keys; also in the database, the higher generation is valid
//   raft-log.mark                the last transaction that is known to be flushed
//   raft-log.sqlite.fresh        only while a damaged database is being replaced
//   raft-log.sqlite.damaged-<n>  at most two damaged databases
//
// One kind of damage is not detected: to the last transactions, together with a power failure before the mark was on disk.

export { RaftLog } from './raft-log';
export type { LogSize } from './log-database';
export { holdsLog, type RepairReport } from './open-database';
export { RaftLogError, type RaftLogErrorCode } from './raft-log-error';
export { createReplicaDirectory } from './replica-directory';
export { logFileName, type LogLocation } from './schema';
