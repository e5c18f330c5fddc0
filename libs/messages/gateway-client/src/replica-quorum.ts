// Whether enough managers answer, for `skein doctor` and the page.

import type { ReplicaAnswer } from '@skein/contracts';

export interface ReplicaQuorum {
  /** Only voters count. */
  readonly answering: string[];
  readonly silent: string[];
  readonly count: number;
  readonly needed: number;
  /** False if no replica is known. */
  readonly isLost: boolean;
}

export function quorumAmong(replicas: readonly ReplicaAnswer[]): ReplicaQuorum {
  const voters = replicas.filter(({ isVoter }) => isVoter);
  const answering = voters.filter(({ status }) => status !== undefined).map(({ id }) => id);
  const silent = voters.filter(({ status }) => status === undefined).map(({ id }) => id);
  const needed = Math.floor(voters.length / 2) + 1;
  const isLost = voters.length > 0 && answering.length < needed;
  return { answering, silent, count: voters.length, needed, isLost };
}
