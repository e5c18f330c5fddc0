// Waits until hosts enforce a change of a policy. A host confirms a revision when its firewall has
// it, and ends the forbidden connections afterwards, so that no other change waits for those.

import type { Time } from '@skein/basics';
import { connectionsEndedContract } from '@skein/contracts';
import type { Programmed } from '../feeds/feeds';
import type { Needs } from '../needs';

export interface EnforcementOptions extends Needs<'feeds' | 'messenger'> {
  readonly time: Pick<Time, 'monotonicMs'>;
}

/** A host that has nothing left to end needs this long to say so, also after the wait is over. */
const answerMs = 250;

export class Enforcement {
  constructor(private readonly options: EnforcementOptions) {}

  /** Like `Feeds.programmed`. Hosts that are still ending connections count as behind too. */
  async programmed(
    networkId: string,
    hosts: () => Iterable<string>,
    revision: number,
    waitMs: number,
  ): Promise<Programmed> {
    const { feeds, messenger, time } = this.options;
    const endMs = time.monotonicMs() + waitMs;
    const settled = await feeds.programmed(networkId, hosts, revision, waitMs);
    const timeoutMs = Math.max(answerMs, Math.floor(endMs - time.monotonicMs()));
    const ending = [...new Set(hosts())].filter(
      (host) => feeds.feed(host)?.mayBeEnding === true && !settled.behind.includes(host),
    );
    const late = await Promise.all(
      ending.map((instance) =>
        messenger.request(connectionsEndedContract, { networkId }, { instance, timeoutMs }).then(
          () => [],
          () => [instance],
        ),
      ),
    );
    return { ...settled, behind: [...settled.behind, ...late.flat()].sort() };
  }
}
