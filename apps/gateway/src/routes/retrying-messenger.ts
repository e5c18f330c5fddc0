// The messenger of the gateway's routes. It retries requests during an election, and fails with `no_leader` if nothing answers a
// request that only the leader serves. A request to a single replica is sent once: the user wants to know whether that replica
// answers, or whether it exists at all.

import { setTimeout as delay } from 'node:timers/promises';
import {
  changeMembersContract,
  clusterStatusContract,
  leavesOpen,
  SkeinError,
  withRetry,
  type Contract,
  type ReplyOf,
  type RequestOf,
} from '@skein/contracts';
import { Deadline, type Messenger, type RequestOptions } from '@skein/messaging';

const servedByLeader = new Set(['store', 'consensus']);
/** Errors during a change of leader. The replica that answers has not executed the request, but the next leader may have received it too. */
const electionCodes = new Set(['not_leader', 'term_not_opened']);
/** Longer than an election takes. */
const electionMs = 1_500;
const membersTimeoutMs = 1_000;

export class RetryingMessenger {
  constructor(private readonly messenger: Pick<Messenger, 'request' | 'connected'>) {}

  get connected(): boolean {
    return this.messenger.connected;
  }

  async request<C extends Contract>(
    contract: C,
    body: RequestOf<C>,
    options: RequestOptions = {},
  ): Promise<ReplyOf<C>> {
    const { instance } = options;
    if (instance !== undefined) return this.#askReplica(contract, body, { ...options, instance });
    const limit = Deadline.after(electionMs);
    const isForLeader = servedByLeader.has(contract.service);
    let mayHaveRun = false;
    try {
      return await withRetry(
        () => this.messenger.request(contract, body, { retryUnavailable: true, ...options }),
        {
          mayRepeat: ({ code }) => {
            mayHaveRun ||= isForLeader && code === 'not_leader';
            return electionCodes.has(code);
          },
          pause: (ms) => delay(ms),
          remainingMs: () => limit.remainingMs(),
        },
      );
    } catch (thrown) {
      const { code } = SkeinError.from(thrown);
      const isLeaderGone = code === 'unavailable' && isForLeader;
      if (!electionCodes.has(code) && !isLeaderGone) throw thrown;
      const isChange = !contract.idempotent || contract.verb === changeMembersContract.verb;
      if (isChange && (mayHaveRun || leavesOpen(SkeinError.from(thrown)))) {
        const message = 'The leader has changed: the outcome of the request is unknown';
        throw new SkeinError('unknown_outcome', message, { cause: thrown });
      }
      if (isLeaderGone && !this.connected) throw thrown;
      throw new SkeinError('no_leader', 'No leader', { cause: thrown });
    }
  }

  async #askReplica<C extends Contract>(
    contract: C,
    body: RequestOf<C>,
    options: RequestOptions & { readonly instance: string },
  ): Promise<ReplyOf<C>> {
    try {
      return await this.messenger.request(contract, body, options);
    } catch (cause) {
      const { code } = SkeinError.from(cause);
      if (code !== 'unavailable' || !this.connected) throw cause;
      const { instance: replica } = options;
      const status = await this.messenger
        .request(clusterStatusContract, {}, { timeoutMs: membersTimeoutMs })
        .catch(() => undefined);
      // Only the leader knows the members.
      const members = status?.leaderId === null ? undefined : status?.members.map(({ id }) => id);
      if (members !== undefined && !members.includes(replica)) {
        const facts = { replica, members: members.join(', ') };
        const message = `Replica '${replica}' not found`;
        throw new SkeinError('member_not_found', message, { facts, cause });
      }
      const facts = { replica };
      throw new SkeinError('unavailable', `Replica '${replica}' does not answer`, { facts, cause });
    }
  }
}
