// Answers the outside names of a container whose lookups a network keeps, and lets that network
// learn each answer before the container gets it. No rule decides who answers.
//
// Only what the host has fetched becomes a fact. So the host asks the name servers in Docker's
// place. If the name server is a container, which may lie, the host has to confirm its answer.

import type { ShareEndpoint } from '@skein/contracts';
import { isAddressTarget, lookupsIn, queryFor, readMessage, type Lookup } from '@skein/names';
import { isPublicAddress } from '@skein/share';
import type { ContainerUpstream } from './container-upstream';
import type { NetworkDomains } from './domains/network-domains';
import type { EngineNames, Query } from './engine-names';
import { isFailure, type Via } from './forwarder';
import type { FoundAddress } from './resolver-protocol';
import type { Upstream } from './responder';

export interface Learner {
  readonly domains: Pick<NetworkDomains, 'hasFetched' | 'patternsFor' | 'learn'>;
  readonly endpoint: ShareEndpoint;
}

export interface PolicyUpstreamOptions {
  /** The container's endpoints in the networks that keep lookups. */
  readonly learners: readonly Learner[];
  readonly ofHost: Upstream;
  /** The servers of the container's option `--dns`. */
  readonly own: Pick<ContainerUpstream, 'ask' | 'askFromHost' | 'isAskedFromHost'> | undefined;
  /** Docker's resolver, if the container may be on networks whose names only Docker knows. */
  readonly engine?: Pick<EngineNames, 'ask'> | undefined;
}

interface Resolved {
  readonly answer: Buffer | null;
  readonly given: readonly Lookup[];
  /** The part of `given` that the host has fetched. */
  readonly fetched: readonly Lookup[] | Promise<readonly Lookup[]>;
}

export class PolicyUpstream implements Upstream {
  constructor(private readonly options: PolicyUpstreamOptions) {}

  async ask(message: Buffer, via: Via): Promise<Buffer | null> {
    const { learners } = this.options;
    const { answer, given, fetched } = await this.#resolve(message, via);
    const learning = this.#learn(fetched);
    const isRuled = ({ name }: Lookup): boolean =>
      learners.some(({ domains, endpoint }) => domains.patternsFor(endpoint.id, name).length > 0);
    // The host's servers may be slow to confirm an answer, and without a rule it opens nothing yet.
    if (fetched === given || given.some(isRuled)) await learning;
    return answer;
  }

  /** Returns the addresses that the container would get, and opens none. Null: no answer came. */
  async addressesOf(name: string): Promise<FoundAddress[] | null> {
    const types = ['A', 'AAAA'] as const;
    const asked = await Promise.all(
      types.map((type) => this.#resolve(queryFor(name, type), 'datagram')),
    );
    if (asked.every(({ answer }) => answer === null || isFailure(answer))) return null;
    const fetched = targetsOf((await Promise.all(asked.map(async (one) => one.fetched))).flat());
    return targetsOf(asked.flatMap(({ given }) => given))
      .filter(isAddressTarget)
      .map((address) => ({ address, isFetched: fetched.includes(address) }));
  }

  async #learn(fetched: Resolved['fetched']): Promise<void> {
    const lookups = await fetched;
    for (const { domains, endpoint } of this.options.learners)
      await domains.learn(endpoint, lookups);
  }

  async #resolve(message: Buffer, via: Via): Promise<Resolved> {
    const { ofHost, own, engine } = this.options;
    const read = readMessage(message, via);
    if (read.kind !== 'question') return { answer: null, given: [], fetched: [] };
    const query = { message, via, question: read.question };
    const askServers = (): Promise<Buffer | null> => (own ?? ofHost).ask(message, via);
    const { answer, isOfEngine } = engine
      ? await engine.ask(query, askServers)
      : { answer: await askServers(), isOfEngine: false };
    const given = answer === null ? [] : lookupsIn(answer, read.question);
    if (isOfEngine) return { answer, given, fetched: [] };
    const isFetched = own?.isAskedFromHost ?? true;
    return { answer, given, fetched: isFetched ? given : this.#confirmed(given, query) };
  }

  /**
   * Returns the part of a container's answer that the host has got too. A name server in a
   * container usually asks the host, so this holds even if each answer has other addresses.
   */
  async #confirmed(given: readonly Lookup[], query: Query): Promise<Lookup[]> {
    const { learners, own } = this.options;
    const isKnown = (lookup: Lookup, target: string): boolean =>
      learners.some(({ domains }) => domains.hasFetched(lookup, target));
    const mayOpen = (target: string): boolean =>
      !isAddressTarget(target) || isPublicAddress(target);
    const isInDoubt = given.some((lookup) =>
      lookup.targets.some(({ target }) => mayOpen(target) && !isKnown(lookup, target)),
    );
    const answer = isInDoubt ? await own?.askFromHost(query.message, query.via) : undefined;
    const ofHost = answer ? targetsOf(lookupsIn(answer, query.question)) : [];
    return given.flatMap((lookup) => {
      const targets = lookup.targets.filter(
        ({ target }) => ofHost.includes(target) || isKnown(lookup, target),
      );
      return targets.length === 0 ? [] : { ...lookup, targets };
    });
  }
}

function targetsOf(lookups: readonly Lookup[]): string[] {
  return [...new Set(lookups.flatMap(({ targets }) => targets.map(({ target }) => target)))];
}
