// Reads and changes the rules of networks. All rules of a network are one record, so they change at one revision. The answer to a change
// waits for the hosts (P10).

import {
  demandRevision,
  keys,
  type changePolicyContract,
  type ParsedRequestOf,
  type policyContract,
  type PolicyRecord,
  type ReplyOf,
} from '@skein/contracts';
import { put } from '@skein/ipam';
import { causeOf, type RequestContext } from '@skein/messaging';
import { hasPolicy, ruleDifference, ruleText, unmatchedSelectors } from '@skein/share';
import type { PolicyFact, PolicyRule } from '@skein/share';
import { commitAuthored } from '@skein/store-client';
import { Mutex, unchanged, type Time } from '@skein/basics';
import { outdated, withAttempts } from '../attempts';
import { waitOf } from '../endpoints/attachments';
import type { Needs } from '../needs';
import { withDownHosts } from '../state/down-hosts';
import type { NetworkEntry } from '../state/entries';
import type { Enforcement } from './enforcement';
import type { FlowQuery } from './flow-query';
import { planRules } from './rule-changes';

export interface PolicyServiceOptions extends Needs<'store' | 'view' | 'fence'> {
  readonly enforcement: Enforcement;
  readonly flows: Pick<FlowQuery, 'tryRules'>;
  readonly time: Pick<Time, 'wallMs'>;
  readonly restore: { demandMerged(context: RequestContext): Promise<void> };
}

type Request = ParsedRequestOf<typeof changePolicyContract>;

const maxAttempts = 3;
const maxUnmatched = 10;

export class PolicyService {
  /** Changes of one network would only conflict. Those of different ones share commits. */
  readonly #mutexes = new WeakMap<NetworkEntry, Mutex>();

  constructor(private readonly options: PolicyServiceOptions) {}

  async get(reference: string, context: RequestContext): Promise<ReplyOf<typeof policyContract>> {
    const network = await this.options.view.findNetwork(reference, context.deadline);
    const { rules, revision } = await this.#current(network, context);
    const { cause: changed } = (this.options.view.state.policyOf(network.id) ??
      {}) as Partial<PolicyRecord>;
    return { ...this.#head(network, rules), revision, rules: rules.map(ruleText), changed };
  }

  async change(
    request: Request,
    context: RequestContext,
  ): Promise<ReplyOf<typeof changePolicyContract>> {
    const { view, enforcement, flows, restore } = this.options;
    if (view.isRestored) await restore.demandMerged(context);
    const entry = await view.findNetwork(request.network, context.deadline);
    const mutex = this.#mutexes.getOrInsert(entry, new Mutex());
    const { network, rules, rule, added, removed, revision } = await mutex.pass(() =>
      this.#commit(request, context),
    );
    // Waits for the hosts even if nothing has changed: a repeated request must not answer earlier than the first one would have.
    const hosts = () => {
      const hasDevices = view.state.devicesOf(network.id).size > 0;
      const isChecked = hasDevices || hasPolicy(view.state.network(network.id) ?? network);
      return isChecked && !request.dryRun ? view.state.hostsOf(network.id).ids() : [];
    };
    const settling = enforcement.programmed(network.id, hosts, revision, waitOf(request, context));
    const { faults: _, ...programmed } = await settling;
    return {
      ...this.#head(network, rule ? [rule] : added),
      revision,
      ...(rule && { rule: ruleText(rule) }),
      added: added.map(ruleText),
      removed: removed.map(ruleText),
      ruleCount: rules.length,
      ...(request.dryRun && (await flows.tryRules(network, rules, context))),
      ...programmed,
      behind: withDownHosts(view, programmed.behind, hosts()),
    };
  }

  async #commit(request: Request, context: RequestContext) {
    const { store, view, time, fence } = this.options;
    return withAttempts(maxAttempts, async () => {
      const network = await view.findNetwork(request.network, context.deadline);
      const before = await this.#current(network, context);
      demandRevision(before.revision, request.ifRevisions);
      const planned = planRules(network, before.rules, request);
      const difference = ruleDifference(before.rules, planned.rules);
      const change = { network, ...planned, ...difference };
      if (request.dryRun) return { ...change, revision: before.revision };
      const key = keys.policy(network.id);
      const cause = causeOf(context, time);
      const record: PolicyRecord = { networkId: network.id, rules: [...planned.rules], cause };
      const isSame = change.added.length + change.removed.length === 0;
      const compare = [
        fence(),
        unchanged(key, before.revision),
        unchanged(keys.network(network.id), network.revision),
      ];
      const success = isSame ? [] : [put(key, record)];
      const result = await commitAuthored(store, { compare, success }, { context });
      if (result.succeeded) return { ...change, revision: (isSame ? before : result).revision };
      await view.refresh(keys.network(network.id), context.deadline);
      return outdated('Too many concurrent changes of the network: try again');
    });
  }

  /** The network's rules, at least as new as those in the store when this is called. */
  async #current({ id }: NetworkEntry, context: RequestContext): Promise<PolicyFact> {
    const { store, view } = this.options;
    const { kvs } = await store.range({ key: keys.policy(id), keysOnly: true }, { context });
    await view.demandReached(kvs[0]?.modRevision ?? 0, context.deadline);
    return view.state.policyOf(id) ?? { rules: [], revision: 0 };
  }

  #head(found: NetworkEntry, rules: readonly PolicyRule[]) {
    const { state } = this.options.view;
    const { id, name: network, policy = 'allow' } = state.network(found.id) ?? found;
    const unmatched = unmatchedSelectors(rules, state.endpointsOf(id).values());
    return { network, policy, unmatched: unmatched.slice(0, maxUnmatched) };
  }
}
