// Errors of the log. Their messages say what to do. All except refusals are fatal for the replica: continuing could
// lose a vote or an acknowledged entry.

import { isDamage } from '@skein/machine';

const remedies = {
  /** SQLite found damage while the log was in use. The next start repairs it. */
  log_corrupt:
    'The disk returned something else than was written. Restart the replica: it sets the file aside, keeps what is provably whole and fetches the rest from the leader.',
  /** The directory belongs to another replica or cluster. */
  foreign_directory: 'Point the replica at its own data directory, or at an empty one.',
  /** Another process has the log open. */
  directory_in_use: 'Stop the other process that runs this replica.',
  /** A new replica directory was requested, but the directory contains a log. */
  directory_holds_log: 'Choose an empty directory, or say that the log in it is to be set aside.',
  /** The log is encrypted and the key is missing or wrong. */
  locked: 'Give the key that the log was encrypted with.',
  /** Written by a later release. */
  schema_unknown: 'Start the release that wrote the directory, or a later one.',
  sqlite_too_old: 'Install the dependencies of this release again.',
  /** SQLite doesn't provide the required durability. */
  not_durable: 'Keep the directory on a local file system that supports write-ahead logging.',
  /** A snapshot is damaged or incomplete. A refusal: the log can still be used. */
  snapshot_damaged: 'Take it again from its source.',
  /** The log was closed or failed before the operation was done. */
  closed: 'Open the log again.',
  disk_full: 'Free some space and restart the replica; it resumes where it was.',
  /** SQLite or the disk failed. */
  disk_failed:
    'Look at the disk and the free space; the replica resumes where it was when restarted.',
};

export type RaftLogErrorCode = keyof typeof remedies;

/** What SQLite's errors have. Those of Node have `message` and `code` only. */
interface SqliteError {
  readonly message: unknown;
  readonly code: unknown;
  readonly sqliteCodeName: string;
  /** SQLite's extended result code. */
  readonly errcode: number;
}

const refusals: ReadonlySet<RaftLogErrorCode> = new Set(['snapshot_damaged', 'closed']);

/** An error as sent between threads. */
export interface RaftLogFault {
  readonly code: RaftLogErrorCode;
  readonly reason: string;
  readonly facts: Readonly<Record<string, unknown>>;
}

export class RaftLogError extends Error implements RaftLogFault {
  readonly code: RaftLogErrorCode;
  readonly facts: Readonly<Record<string, unknown>>;
  readonly reason: string;
  readonly remedy: string;

  constructor(code: RaftLogErrorCode, reason: string, facts: RaftLogFault['facts'] = {}) {
    super(`${reason}. ${remedies[code]}`);
    this.name = 'RaftLogError';
    this.code = code;
    this.reason = reason;
    this.facts = facts;
    this.remedy = remedies[code];
  }

  /** Only this request was refused; the log can still be used. */
  get isRefusal(): boolean {
    return refusals.has(this.code);
  }

  get fault(): RaftLogFault {
    return { code: this.code, reason: this.reason, facts: this.facts };
  }

  static of({ code, reason, facts }: RaftLogFault): RaftLogError {
    return new RaftLogError(code, reason, facts);
  }

  /** Converts any thrown value. */
  static from(thrown: unknown): RaftLogError {
    if (thrown instanceof RaftLogError) return thrown;
    const { message, code, sqliteCodeName, errcode } = thrown as Partial<SqliteError>;
    const cause = sqliteCodeName ?? code;
    const facts = {
      error: String(message ?? thrown),
      cause,
      ...(errcode === undefined ? {} : { sqliteCode: errcode }),
    };
    const name = String(cause ?? '');
    if (name.startsWith('SQLITE_BUSY')) {
      return new RaftLogError('directory_in_use', 'The log is open in another process', facts);
    }
    if (isDamage(thrown)) {
      return new RaftLogError('log_corrupt', 'The SQLite file is damaged', facts);
    }
    if (name === 'SQLITE_FULL' || name === 'ENOSPC' || name === 'EDQUOT') {
      return new RaftLogError('disk_full', 'The disk is full', facts);
    }
    return new RaftLogError('disk_failed', 'The log could not be written or read', facts);
  }
}
