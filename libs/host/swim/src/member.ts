// A member's data and its size limits.

export type MemberState = 'alive' | 'suspect' | 'dead' | 'left';

/** Data that a member sends about itself in every `alive` message. */
export interface MemberMeta {
  /** Distinguishes the runs of a host: the kernel's boot id, or one of the process. */
  readonly bootId: string;
  readonly tags: Readonly<Record<string, string>>;
}

/** A member's own data at its start. */
export interface MemberSelf {
  readonly name: string;
  /** The `ip:port` for both datagrams and streams. */
  readonly address: string;
  readonly meta: MemberMeta;
  /** First incarnation. If others remember an earlier run, refuting it increases the number. Default 1. */
  readonly incarnation?: number;
}

export interface Member {
  readonly name: string;
  readonly address: string;
  readonly incarnation: number;
  readonly state: MemberState;
  readonly meta: MemberMeta;
}

/** Limits in bytes of UTF-8. Messages that exceed them are refused. */
export const memberLimits = {
  nameBytes: 128,
  addressBytes: 64,
  /** Address, boot id and tags together, encoded (memberlist's limit for node metadata). */
  metaBytes: 512,
  tags: 64,
} as const;

/** Suspected members count as live: they are still probed. */
export function isLive({ state }: Pick<Member, 'state'>): boolean {
  return state === 'alive' || state === 'suspect';
}

export function sameMeta(left: MemberMeta, right: MemberMeta): boolean {
  const leftTags = Object.entries(left.tags);
  return (
    left.bootId === right.bootId &&
    leftTags.length === Object.keys(right.tags).length &&
    leftTags.every(([tag, value]) => right.tags[tag] === value)
  );
}
