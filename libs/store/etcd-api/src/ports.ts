// What the API needs from the replica in whose process it runs.

import type { backupContract, ReplyOf, RequestOf, Role, rangeContract } from '@skein/contracts';
import type { BackupChunk, StoreMessenger } from '@skein/store-client';

export interface MemberState {
  readonly clusterId: string;
  readonly replicaId: string;
  readonly leaderId: string | null;
  readonly term: number;
  readonly revision: number;
  readonly lastIndex: number;
  readonly appliedIndex: number;
  readonly bytes: number;
  readonly quotaBytes: number;
  readonly isLearner: boolean;
}

export interface MemberAddress {
  readonly replicaId: string;
  readonly isLearner: boolean;
  /** Where this API listens on the member. Absent: it does not, or does not answer. */
  readonly url?: string | undefined;
}

export interface EtcdApiPorts {
  readonly messenger: StoreMessenger;
  /** This replica as it is now. Throws while its log is locked. */
  readonly member: () => MemberState;
  readonly members: () => Promise<readonly MemberAddress[]>;
  /** Reads this replica's own state, without asking the leader. */
  readonly readHere: (
    request: RequestOf<typeof rangeContract>,
  ) => Promise<ReplyOf<typeof rangeContract>>;
  /** A part of a backup of this replica. */
  readonly backup: (request: RequestOf<typeof backupContract>) => Promise<BackupChunk>;
  /** The role of an API token. `undefined`: not a valid token. `null` instead of the function: clients need no token. */
  readonly roleOf: ((token: string) => Promise<Role | undefined>) | null;
}
