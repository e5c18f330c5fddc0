// The recovery of this member's own damaged log.

/** Set while this member neither votes nor counts because its log was damaged. */
export interface OwnRecovery {
  /** A new random number in each run, so that the end of an earlier recovery doesn't end this one. */
  readonly token: number;
  readonly isVoteLost: boolean;
}

const RECOVERY_TOKENS = 2 ** 52;

/** `random` returns a number in [0, 1). */
export function beginRecovery(random: () => number, isVoteLost: boolean): OwnRecovery {
  return { token: 1 + Math.floor(random() * RECOVERY_TOKENS), isVoteLost };
}
