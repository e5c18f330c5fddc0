// The fewest rules that allow the given flows and little else: one for each pair of services, with the ports that were used. Pure.

import {
  byRuleName,
  domainOf,
  newRuleName,
  policyLimits,
  projectLabel,
  selectorKey,
  selectsEndpoints,
  unmatchedSelectors,
  withOtherDomains,
} from '@skein/share';
import type { Flow, PolicyRule, RulePort, Selector } from '@skein/share';
import { FlowJudge, type JudgedEndpoint } from './flow-judge';

/** A service that reaches more outside addresses at one port uses a name, whose addresses change. */
const maxDestinations = 3;
/** A service that reaches more names at one port calls those of its users, as for webhooks. */
const maxDomains = 100;

interface Pair {
  readonly from: Selector;
  readonly to: Selector;
  readonly flows: Flow[];
}

/** The rules to add to `existing`, sorted by name. left-out-flows.ts says which flows get none. */
export function suggestedRules(
  flows: readonly Flow[],
  existing: readonly PolicyRule[],
  endpoints: readonly JudgedEndpoint[],
): PolicyRule[] {
  const before = new FlowJudge(existing, endpoints);
  // Each name needs its own rule, since two names may not share their address for long.
  const refused = flows
    .map((flow) => ({ ...flow, to: withOtherDomains(flow.to, []) }))
    .filter((flow) => before.ruleOf(flow) === undefined);
  const names = new Set(existing.map(({ name }) => name));
  const rules = pairsOf(refused, before).flatMap(({ from, to, flows: own }) =>
    portListsOf(own).map((ports) => {
      const rule = { from, to, ...(ports && { ports }) };
      const name = newRuleName({ ...rule, from: brief(from), to: brief(to) }, names);
      names.add(name);
      return { name, ...rule };
    }),
  );
  const after = new FlowJudge([...existing, ...rules], endpoints);
  // A rule for today's address of a name does not stand in for the rule for that name.
  const choices = refused
    .flatMap((flow) => after.choicesOf(flow))
    .map((choice) => {
      const byName = choice.filter(({ to }) => domainOf(to));
      return byName.length > 0 ? byName : choice;
    });
  return needed(rules.sort(byRuleName), choices);
}

/** Keeps the long key of the project's label out of a rule's name. */
function brief(selector: Selector): Selector {
  if (!('service' in selector)) return selector;
  const project = selector.labels?.[projectLabel];
  return project === undefined ? selector : { service: `${selector.service}.${project}` };
}

/**
 * Returns the names in these rules that no container has any more. Such a rule serves a job that
 * comes back with its name, but not one that gets a new name each time.
 */
export function endedNames(
  rules: readonly PolicyRule[],
  endpoints: readonly JudgedEndpoint[],
): string[] {
  const unmatched = new Set(unmatchedSelectors(rules, endpoints));
  const sides = rules.flatMap(({ from, to }) => [from, to]);
  const names = sides.flatMap((side) =>
    'name' in side && unmatched.has(selectorKey(side)) ? (side.name ?? []) : [],
  );
  return [...new Set(names)].sort();
}

function pairsOf(flows: readonly Flow[], judge: FlowJudge): Pair[] {
  const sided = flows.flatMap((flow) => {
    const [from, to] = [judge.selectorOf(flow.from, 'from'), judge.selectorOf(flow.to, 'to')];
    if (from === undefined || to === undefined || ![from, to].some(selectsEndpoints)) return [];
    const most = domainOf(to) ? maxDomains : 'outside' in to ? maxDestinations : Infinity;
    const way = `${selectorKey(from)} ${flow.protocol} ${flow.port} ${most}`;
    return { flow, from, to, most, way };
  });
  const destinations = new Map<string, Set<string>>();
  for (const { to, way } of sided) destinations.getOrInsert(way, new Set()).add(selectorKey(to));
  const pairs = new Map<string, Pair>();
  for (const { flow, from, to: seen, most, way } of sided) {
    const isMany = (destinations.get(way)?.size ?? 0) > most;
    const to = isMany ? { outside: 'any' } : seen;
    const key = `${selectorKey(from)} ${selectorKey(to)}`;
    pairs.getOrInsert(key, { from, to, flows: [] }).flows.push(flow);
  }
  return [...pairs].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, pair]) => pair);
}

/** Adjacent ports become a range. Only a rule without ports allows other protocols, or port 0. */
function portListsOf(flows: readonly Flow[]): (RulePort[] | undefined)[] {
  const isListable = ({ protocol, port }: Flow): boolean => protocol === 'icmp' || Boolean(port);
  if (!flows.every(isListable)) return [undefined];
  const ports: RulePort[] = [];
  for (const protocol of ['tcp', 'udp', 'icmp'] as const) {
    const numbers = flows.filter((flow) => flow.protocol === protocol).map(({ port }) => port ?? 0);
    for (const port of new Set(numbers.sort((a, b) => a - b))) {
      const last = ports.at(-1);
      if (protocol === 'icmp') ports.push({ protocol });
      else if (last?.protocol === protocol && (last.to ?? last.from) === port - 1) last.to = port;
      else ports.push({ protocol, from: port });
    }
  }
  const size = policyLimits.portsOfRule;
  return Array.from({ length: Math.ceil(ports.length / size) }, (_, at) =>
    ports.slice(at * size, (at + 1) * size),
  );
}

/** Selectors overlap, for example by aliases. A rule goes if each connection that it allows has another. */
function needed(rules: readonly PolicyRule[], choices: readonly PolicyRule[][]): PolicyRule[] {
  const choicesWith = new Map(rules.map((rule) => [rule, [] as Set<PolicyRule>[]]));
  for (const choice of choices.map((each) => new Set(each))) {
    for (const rule of choice) choicesWith.get(rule)?.push(choice);
  }
  return rules.filter((rule) => {
    const own = choicesWith.get(rule) ?? [];
    if (own.some(({ size }) => size === 1)) return true;
    for (const choice of own) choice.delete(rule);
    return false;
  });
}
