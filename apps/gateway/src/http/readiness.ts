// Checks whether the gateway can serve requests that need the store: NATS is connected and the Raft leader answers.

import { clusterStatusContract, SkeinError } from '@skein/contracts';
import type { Messenger } from '@skein/messaging';

const leaderTimeoutMs = 1_000;

export interface Readiness {
  readonly status: 'ready';
  readonly nats: 'connected';
  readonly leaderId: string;
  readonly revision: number;
}

/** Throws `unavailable` or `no_leader` if the gateway is not ready. */
export async function checkReadiness(
  messenger: Pick<Messenger, 'request' | 'connected'>,
  requestId: string,
): Promise<Readiness> {
  if (!messenger.connected) throw new SkeinError('unavailable', 'NATS is not connected');
  const { leaderId, revision } = await messenger
    .request(clusterStatusContract, {}, { requestId, timeoutMs: leaderTimeoutMs })
    .catch((cause: unknown) => {
      const { code, message } = SkeinError.from(cause);
      // An external etcd refuses the gateway's user, and the message says why.
      if (code === 'forbidden') throw new SkeinError('unavailable', message, { cause });
      throw new SkeinError('no_leader', 'The leader does not answer', { cause });
    });
  if (leaderId === null) throw new SkeinError('no_leader', 'No leader');
  return { status: 'ready', nats: 'connected', leaderId, revision };
}
