// A query carries data to whoever owns the name. So a container looks up only the outside names
// that it could connect to. All others do not exist for it.

import type { ShareEndpoint } from '@skein/contracts';
import { canonicalAddress, hasOutbound } from '@skein/dataplane';
import { isPlainName, namesInQuestion, readMessage, replyTo } from '@skein/names';
import { patternsOf, type LookupRule } from '@skein/share';
import type { ContainerUpstream } from './container-upstream';
import type { HostDomains, KnownNetwork } from './domains/host-domains';
import type { EngineNames } from './engine-names';
import type { RefusedLookup } from './resolver-protocol';
import type { Upstream } from './responder';

/** A container in one of its networks. */
export interface Attachment {
  readonly entry: KnownNetwork;
  readonly endpoint: ShareEndpoint | undefined;
  readonly isInternal?: true | undefined;
}

export interface Asker {
  readonly attachments: readonly Attachment[];
  /** The servers of its option `--dns`. */
  readonly own: Pick<ContainerUpstream, 'askInside'> | undefined;
  /** Docker's resolver, if the container is also on networks whose names only Docker knows. */
  readonly engine?: Pick<EngineNames, 'ask'> | undefined;
  /** Whether its default route uses a link that is not Skein's. */
  readonly leavesElsewhere: () => boolean;
}

/** Between two readings of the flows. */
const maxRefused = 256;

export class LookupGuard {
  /** By network, and then by client and name. */
  readonly #refused = new WeakMap<KnownNetwork, Map<string, RefusedLookup>>();

  constructor(private readonly domains: Pick<HostDomains, 'of'>) {}

  around(upstream: Upstream, asker: Asker): Upstream {
    if (!limitsLookups(asker.attachments)) return upstream;
    const external = asker.attachments.filter(isExternal);
    return {
      ask: async (message, via) => {
        const read = readMessage(message, via);
        if (read.kind !== 'question') return null;
        const { question } = read;
        const names = namesInQuestion(question.name);
        const isAllowed = external.some((attachment) => this.#allows(attachment, names));
        if (isAllowed || asker.leavesElsewhere()) return upstream.ask(message, via);
        const ofEngine = await asker.engine?.ask({ message, via, question }, async () => null);
        if (ofEngine?.answer) return ofEngine.answer;
        const ofContainer = await asker.own?.askInside(message, via);
        if (ofContainer !== undefined) return ofContainer;
        for (const attachment of external) this.#note(attachment, names.at(-1) ?? '');
        return replyTo(question, { code: 'nameUnknown', forwards: true });
      },
    };
  }

  takeRefused(network: KnownNetwork): RefusedLookup[] {
    const refused = [...(this.#refused.get(network)?.values() ?? [])];
    this.#refused.delete(network);
    return refused;
  }

  /** A rule also covers the names that its answers have led to. */
  #allows({ entry, endpoint }: Attachment, names: readonly string[]): boolean {
    if (endpoint === undefined || !leadsOutside(entry)) return false;
    const patterns = names.flatMap((name) => [
      ...patternsOf(name),
      ...(this.domains.of(entry)?.patternsFor(endpoint.id, name) ?? []),
    ]);
    return rulesOf({ entry, endpoint }).some(({ pattern }) => patterns.includes(pattern ?? ''));
  }

  #note({ entry, endpoint }: Attachment, name: string): void {
    const [address] = endpoint?.addresses ?? [];
    if (address === undefined || entry.lookupRules === undefined || !isPlainName(name)) return;
    const refused = this.#refused.getOrInsert(entry, new Map());
    const key = `${address} ${name}`;
    const count = (refused.get(key)?.count ?? 0) + 1;
    if (count > 1 || refused.size < maxRefused)
      refused.set(key, { source: canonicalAddress(address), name, count });
  }
}

/** Whether there are outside names that the rules keep a container from looking up. */
export function limitsLookups(attachments: readonly Attachment[]): boolean {
  const external = attachments.filter(isExternal);
  // Nothing forwards the queries of a container that has only internal networks.
  return external.length > 0 && !external.some(isUnlimited);
}

function isExternal({ isInternal, entry }: Attachment): boolean {
  return !isInternal && !entry.network.internal;
}

function rulesOf({ entry, endpoint }: Attachment): LookupRule[] {
  const selectors = endpoint === undefined ? [] : ['any', ...(endpoint.selectors ?? [])];
  return (entry.lookupRules ?? []).filter(({ from }) => selectors.includes(from));
}

/** Unless the network is confined, Docker's own bridge leads outside. */
function leadsOutside({ network }: KnownNetwork): boolean {
  return hasOutbound(network) || network.confined !== true || (network.routes ?? []).length > 0;
}

/** The rules arrive together with the first endpoints. */
function isUnlimited(attachment: Attachment): boolean {
  const { entry } = attachment;
  const areRulesDue = entry.network.policy === 'deny' && !entry.isWhole;
  const hasNoRules = entry.lookupRules === undefined && !areRulesDue;
  return leadsOutside(entry) && (hasNoRules || rulesOf(attachment).some(({ pattern }) => !pattern));
}
