// The cluster's one list of problems (P15). It is derived anew in each round, so a problem ends
// when its cause does. The store has the causes whose start was published: that makes the events,
// and lets the next registry continue.

import { Rounds, tryOr, type Time } from '@skein/basics';
import {
  keys,
  problemSchema,
  SkeinError,
  type listProblemsContract,
  type Problem,
  type ProblemQuery,
  type ReplyOf,
} from '@skein/contracts';
import { put } from '@skein/ipam';
import type { Logger, RequestContext } from '@skein/messaging';
import { keyOf } from '@skein/problems';
import { readAll } from '@skein/store-client';
import type { Fence } from '../ports';
import { ProblemFinder, type ProblemSources } from './problem-finder';
import { ProblemTracker } from './problem-tracker';
import { shortened } from './short-list';

export interface ProblemListOptions extends ProblemSources {
  readonly fence: Fence;
  readonly time: Time;
  readonly logger: Logger;
}

const roundEveryMs = 5_000;
/** In a large cluster, the pause after a round is this many times as long as the round's work. */
const pauseFactor = 50;
/** An external etcd allows 128 operations in a transaction. */
const maxWrites = 100;

export class ProblemList {
  /** The listed problems that follow from no other, and are not muted. One for each key. */
  causes: readonly Problem[] = [];
  readonly #finder: ProblemFinder;
  readonly #tracker: ProblemTracker;
  readonly #rounds: Rounds;
  readonly #writes: Rounds;
  /** The keys that the store has. Undefined until they are read. */
  #stored: Set<string> | undefined;
  #isFreshWanted = false;
  /** Why the list is not current. */
  #failure: unknown = new SkeinError('unavailable', 'The registry has not checked the cluster yet');
  #cancel: (() => void) | undefined;

  constructor(private readonly options: ProblemListOptions) {
    this.#finder = new ProblemFinder(options);
    this.#tracker = new ProblemTracker(options.time);
    this.#rounds = new Rounds(() => this.#round(), options);
    this.#writes = new Rounds(() => this.#publish(), options);
  }

  /** Without this, as while the store is full, each request makes a round and nothing is stored. */
  start(): void {
    const { time } = this.options;
    const next = (): void => {
      if (this.#rounds.isStopped) return;
      const pauseMs = Math.max(roundEveryMs, pauseFactor * this.#finder.workMs);
      this.#cancel = time.after(pauseMs, () => void this.#rounds.run().then(next), true);
    };
    next();
  }

  stop(): void {
    this.#cancel?.();
    this.#finder.stop();
    void this.#rounds.stop();
    void this.#writes.stop();
  }

  async list(
    query: ProblemQuery,
    { deadline }: RequestContext,
  ): Promise<ReplyOf<typeof listProblemsContract>> {
    const { view } = this.options.domain;
    const host = query.host && (await view.findHost(query.host, deadline));
    const network = query.network && (await view.findNetwork(query.network, deadline));
    const isFresh = query.fresh === true || this.#cancel === undefined;
    this.#isFreshWanted ||= isFresh;
    if (isFresh || this.#failure !== undefined) await this.#rounds.run();
    if (this.#failure !== undefined) throw SkeinError.from(this.#failure);
    const subject = query.subject?.toLowerCase();
    const asked = (isFresh ? this.#tracker.present() : this.#tracker.lasting()).filter(
      (problem) =>
        (!host || problem.hosts?.includes(host.id) === true) &&
        (!network || problem.network === network.name) &&
        (subject === undefined || `${problem.subject}:`.startsWith(`${subject}:`)),
    );
    return { problems: shortened(asked), revision: view.revision };
  }

  async #round(): Promise<void> {
    const isFresh = this.#isFreshWanted;
    this.#isFreshWanted = false;
    try {
      this.#stored ??= await this.#readStored();
      this.#tracker.update(await this.#finder.find(isFresh), this.#finder.mutes);
      this.#failure = undefined;
    } catch (thrown) {
      this.#failure = thrown;
      return;
    }
    const causes = shortened(this.#tracker.announced()).toReversed();
    this.causes = [...new Map(causes.map((cause) => [keyOf(cause), cause])).values()];
    if (this.#cancel === undefined) return;
    void this.#writes.run();
    this.options.alerts?.follow(shortened(this.#tracker.lasting()));
  }

  async #readStored(): Promise<Set<string>> {
    const { kvs } = await readAll(this.options.store, { prefix: keys.problems });
    // The key of a damaged record is deleted, as that of a problem that has ended.
    const stored = kvs.flatMap(({ value }) =>
      tryOr(() => problemSchema.parse(JSON.parse(value)), []),
    );
    this.#tracker.resume(stored);
    return new Set(kvs.map(({ key }) => key));
  }

  async #publish(): Promise<void> {
    const { store, fence, logger } = this.options;
    const stored = this.#stored ?? new Set<string>();
    const wanted = new Map(this.causes.map((cause) => [keys.problem(keyOf(cause)), cause]));
    const ended = [...stored].filter((key) => !wanted.has(key));
    const started = [...wanted].filter(([key]) => !stored.has(key));
    const writes = [
      ...ended.map((key) => ({ type: 'delete', key }) as const),
      ...started.map(([key, cause]) => put(key, cause)),
    ].slice(0, maxWrites);
    try {
      const result =
        writes.length > 0 && (await store.txn({ compare: [fence()], success: writes }));
      if (result && !result.succeeded) return;
      for (const { type, key } of writes) stored[type === 'put' ? 'add' : 'delete'](key);
    } catch (thrown) {
      // The transaction may have been committed.
      this.#stored = undefined;
      logger.failed('publish the starts and ends of problems', { error: String(thrown) });
    }
  }
}
