// The flows of a network, requested from its hosts and judged by its rules.

import {
  agentFlowsContract,
  flowsInMessage,
  SkeinError,
  type FlowCoverage,
  type FlowList,
  type flowsContract,
  type ParsedRequestOf,
  type ReplyOf,
  type suggestPolicyContract,
} from '@skein/contracts';
import { cidr, containsCidr } from '@skein/ip';
import type { RequestContext } from '@skein/messaging';
import {
  byRuleName,
  collectedFlows,
  flowsByService,
  hasPolicy,
  peerText,
  withAddresses,
} from '@skein/share';
import { policyLimits, prefixOfPeer, ruleText } from '@skein/share';
import type { Flow, FlowPeer, PolicyRule } from '@skein/share';
import type { Needs } from '../needs';
import type { NetworkEntry } from '../state/entries';
import { projectNamer } from '../services/project-services';
import { withViaHosts } from './egress-flows';
import { FlowJudge } from './flow-judge';
import { unroutedTest, withReason } from './left-out-flows';
import { endedNames, suggestedRules } from './suggested-rules';
import { toCalledServices } from './called-services';
import { unevenMembers } from './uneven-members';

export type FlowQueryOptions = Needs<'view' | 'messenger'>;

/** Hosts that do not answer in this time are listed as silent. */
const agentTimeoutMs = 5_000;
/** The answers of a dry run and of a suggestion need room for the rules too. */
const maxBesideRules = 200;

export class FlowQuery {
  /** By network: the hosts that have joined or left it while it was collecting. A host keeps its flows when its last container ends. */
  readonly #met = new Map<string, Set<string>>();

  constructor(private readonly options: FlowQueryOptions) {}

  /** Returns what stops it. */
  start(): () => void {
    const { view } = this.options;
    return view.onChange(({ touched }) => {
      for (const [host, { networks }] of touched) {
        for (const id of networks) {
          if (collectedFlows(view.state.network(id) ?? {}) === undefined) this.#met.delete(id);
          else this.#met.set(id, (this.#met.get(id) ?? new Set<string>()).add(host));
        }
      }
    });
  }

  async list(asked: ParsedRequestOf<typeof flowsContract>, context: RequestContext) {
    const network = await this.options.view.findNetwork(asked.network, context.deadline);
    const { flows, coverage } = await this.#gather(network, context);
    const judged = this.#judged(network, flows, this.#rulesOf(network), hasPolicy(network));
    const wanted = judged
      .filter(({ verdict }) => asked.denied !== true || verdict !== 'allowed')
      .map((flow) => withViaHosts(this.options.view, network, flow));
    return listOf(asked.endpoints === true ? wanted : flowsByService(wanted), coverage);
  }

  /** What these rules would mean for the recent flows. `refused` have passed, and `deny` would refuse them. */
  async tryRules(network: NetworkEntry, rules: readonly PolicyRule[], context: RequestContext) {
    const { flows, coverage } = await this.#gather(network, context);
    const judged = this.#judged(network, flows, rules, true);
    const present = this.#judged(network, flows, this.#rulesOf(network), true);
    const refused = judged.filter(({ verdict }) => verdict === 'audited');
    const allowed = judged.filter(({ verdict }) => verdict === 'allowed').length;
    const few = (some: Flow[]): FlowList => listOf(flowsByService(some), coverage, maxBesideRules);
    return {
      refused: { ...few(refused), allowed },
      opened: few(judged.filter(({ rule }, at) => rule && !present[at]?.rule)).flows,
      cut: few(judged.filter(({ rule }, at) => !rule && present[at]?.rule)).flows,
    };
  }

  async suggest(
    asked: ParsedRequestOf<typeof suggestPolicyContract>,
    context: RequestContext,
  ): Promise<ReplyOf<typeof suggestPolicyContract>> {
    const { view } = this.options;
    const network = await view.findNetwork(asked.network, context.deadline);
    if (collectedFlows(network) === undefined) {
      const remedy = `run \`skein network update ${network.name} --policy audit\`, and use the application for a while`;
      const message = `Network ${network.name} collects no flows: ${remedy}`;
      throw new SkeinError('invalid_request', message, { field: 'network' });
    }
    // The registry that was active before may have met hosts that have left the network since.
    const everyHost = view.state.hosts().map(({ id }) => id);
    const { flows, called, coverage } = await this.#gather(network, context, everyHost);
    const wanted = flows.filter(({ verdict }) => asked.denied === true || verdict !== 'denied');
    const existing = this.#rulesOf(network);
    const endpoints = [...view.state.endpointsOf(network.id).values()];
    const published = [...view.state.servicesOf(network.id).values()].flatMap(
      (service) => service.published ?? [],
    );
    const asCalled = toCalledServices(wanted, { called, published }, endpoints);
    const added = suggestedRules(asCalled, existing, endpoints);
    const rules = [...existing, ...added].sort(byRuleName);
    const limit = policyLimits.rulesOfNetwork;
    if (rules.length > limit) {
      const message = `The flows of ${network.name} need ${rules.length} rules, and the limit is ${limit}: give the containers services, or allow some by label first`;
      throw new SkeinError('limit_reached', message, { facts: { limit, wanted: rules.length } });
    }
    const isUnrouted = unroutedTest(view.state.sharedNetwork(network.id) ?? {}, endpoints);
    const refused = this.#judged(network, wanted, rules, true).filter(
      (flow) => flow.rule === undefined || isUnrouted(flow),
    );
    const { flows: leftOut, ...whole } = listOf(flowsByService(refused), coverage, maxBesideRules);
    return {
      rules: rules.map(ruleText),
      added: added.map(({ name }) => name),
      leftOut: leftOut.map((flow) => withReason(flow, isUnrouted(flow))),
      unevenMembers: unevenMembers(rules, endpoints),
      endedNames: endedNames(added, endpoints),
      ...whole,
    };
  }

  #rulesOf({ id }: NetworkEntry): readonly PolicyRule[] {
    return this.options.view.state.policyOf(id)?.rules ?? [];
  }

  #judged(
    { id }: NetworkEntry,
    flows: readonly Flow[],
    rules: readonly PolicyRule[],
    isChecked: boolean,
  ): Flow[] {
    const judge = new FlowJudge(rules, this.options.view.state.endpointsOf(id).values());
    return flows.map((flow) => {
      const rule = judge.ruleOf(flow)?.name;
      if (rule !== undefined) return { ...flow, rule };
      return isChecked && flow.verdict === 'allowed' ? { ...flow, verdict: 'audited' } : flow;
    });
  }

  /** `others`: further hosts to ask, whose silence means nothing. */
  async #gather(
    network: NetworkEntry,
    { requestId }: RequestContext,
    others: readonly string[] = [],
  ): Promise<{ flows: Flow[]; called: Flow[]; coverage: FlowCoverage }> {
    const { view, messenger } = this.options;
    const { id: networkId } = network;
    const collected = collectedFlows(network) ?? 'none';
    const silent: string[] = [];
    if (collected === 'none')
      return { flows: [], called: [], coverage: { collected, silent, restarted: [], missed: 0 } };
    const { state } = view;
    // The container's own host counts what leaves through an egress host.
    const present = new Set(state.hostsOf(networkId).ids([...withAddresses, 'ports']));
    const met = this.#met.getOrInsert(networkId, new Set());
    const ask = async (instance: string) => {
      const { name = instance, state: hostState } = state.host(instance) ?? {};
      const options = { instance, timeoutMs: agentTimeoutMs, requestId };
      const asking =
        hostState === 'up' && messenger.request(agentFlowsContract, { networkId }, options);
      const answer = await Promise.resolve(asking).catch(() => false as const);
      if (answer && answer.since !== undefined) {
        met.add(instance);
        return [{ ...answer, since: answer.since, name }];
      }
      // A host that has left the network may have nothing of it any more.
      if (!present.has(instance) && (answer || hostState === undefined)) met.delete(instance);
      if (present.has(instance) || met.has(instance)) silent.push(name);
      return [];
    };
    const hosts = new Set([...present, ...met, ...others]);
    const answers = (await Promise.all([...hosts].map(ask))).flat();
    const subnets = network.subnets.map((subnet) => cidr(subnet.cidr));
    const named = (peer: FlowPeer): FlowPeer => {
      // The network may have got its subnet later.
      const outside = peer.kind === 'outside' && cidr(prefixOfPeer(peer));
      if (outside && subnets.some((subnet) => containsCidr(subnet, outside)))
        return { ...peer, kind: 'unknown' };
      // Containers that share a name have generated ones of their own.
      const isAlone = peer.kind === 'endpoint' && peer.service === undefined;
      const name = isAlone ? view.endpointNamed(networkId, peer.name)?.shared?.name : undefined;
      return name === undefined ? peer : { ...peer, name };
    };
    const withProject = projectNamer(state, networkId);
    const withNames = (flow: Flow): Flow => ({
      ...flow,
      from: withProject(named(flow.from)),
      to: withProject(named(flow.to)),
    });
    const coverage: FlowCoverage = {
      collected,
      ...(answers.length > 0 && { since: Math.min(...answers.map(({ since }) => since)) }),
      silent: silent.sort(),
      restarted: answers.flatMap(({ name, isRestarted }) => (isRestarted ? name : [])).sort(),
      missed: answers.reduce((sum, { missed }) => sum + missed, 0),
    };
    const flows = answers.flatMap((answer) => answer.flows).map(withNames);
    const called = answers.flatMap((answer) => answer.called ?? []).map(withNames);
    return { flows, called, coverage };
  }
}

const verdictOrder = ['denied', 'audited', 'allowed'];

/** Refused flows come first. */
function listOf(all: readonly Flow[], coverage: FlowCoverage, most?: number): FlowList {
  const { flows, lost } = flowsInMessage(all, most);
  const orderOf = ({ verdict, from, to, protocol, port = 0 }: Flow): string =>
    [verdictOrder.indexOf(verdict), peerText(from), peerText(to), protocol, 100_000 + port].join(
      ' ',
    );
  flows.sort((a, b) => (orderOf(a) < orderOf(b) ? -1 : 1));
  return { flows, ...coverage, missed: coverage.missed + lost };
}
