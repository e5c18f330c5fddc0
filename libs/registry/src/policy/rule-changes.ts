// Decides which rules a network has after a request. Pure.

import {
  jsonBytes,
  SkeinError,
  type changePolicyContract,
  type NetworkRecord,
  type ParsedRequestOf,
} from '@skein/contracts';
import { cidr, containsCidr } from '@skein/ip';
import { byRuleName, domainsOf, effectOf, newRuleName, parseRule, parseRules } from '@skein/share';
import { policyLimits, type GivenRule, type PolicyRule } from '@skein/share';
import { domainNumber } from '@skein/dataplane';

type Request = Pick<ParsedRequestOf<typeof changePolicyContract>, 'allow' | 'delete'> & {
  readonly rules?: readonly GivenRule[] | undefined;
};
type Network = Pick<NetworkRecord, 'name' | 'subnets'>;

export interface PlannedRules {
  /** Sorted by name. */
  readonly rules: readonly PolicyRule[];
  /** The one that `allow` stands for. */
  readonly rule?: PolicyRule;
}

export function planRules(
  network: Network,
  before: readonly PolicyRule[],
  request: Request,
): PlannedRules {
  const { allow, delete: names, rules } = request;
  if ([allow, names, rules].filter((each) => each !== undefined).length !== 1) {
    const message = 'Expected one of allow, delete and rules';
    throw new SkeinError('invalid_request', message, { field: 'rules' });
  }
  if (names !== undefined) return { rules: without(network, before, names) };
  for (const [index, each] of rules?.entries() ?? [])
    demandOutside(network, each, `rules.${index}.`);
  const planned = allow
    ? withRule(network, before, allow)
    : { rules: parseRules(rules ?? [], before) };
  demandSmall(network, planned.rules);
  demandDistinct(planned.rules);
  return planned;
}

/** A rule with a name replaces the one of that name. One without is added unless the network has an equal one. */
function withRule(network: Network, before: readonly PolicyRule[], given: GivenRule): PlannedRules {
  demandOutside(network, given, '');
  const parsed = parseRule(given);
  const effect = effectOf(parsed);
  const name =
    parsed.name ??
    before.find((each) => effectOf(each) === effect)?.name ??
    newRuleName(parsed, new Set(before.map((each) => each.name)));
  const rule = { name, ...parsed };
  return { rule, rules: [...before.filter((each) => each.name !== name), rule].sort(byRuleName) };
}

function without(network: Network, before: readonly PolicyRule[], given: readonly string[]) {
  const names = new Set(given.map((name) => name.trim().toLowerCase()));
  const known = new Set(before.map(({ name }) => name));
  const rule = [...names].find((name) => !known.has(name));
  if (rule === undefined) return before.filter(({ name }) => !names.has(name));
  const message = `Rule '${rule}' not found in network ${network.name}`;
  const facts = { network: network.name, rule };
  throw new SkeinError('rule_not_found', message, { field: 'names', facts });
}

/** A prefix of the network itself would never match. */
function demandOutside({ name, subnets }: Network, given: GivenRule, at: string): void {
  const rule = parseRule(given, at);
  for (const side of ['from', 'to'] as const) {
    const selector = rule[side];
    if (!('outside' in selector) || selector.outside === 'any') continue;
    if (!subnets.some((each) => containsCidr(cidr(each.cidr), cidr(selector.outside)))) continue;
    const message = `${selector.outside} is inside network ${name}: select its endpoints by service, name or label, or with any`;
    throw new SkeinError('invalid_request', message, { field: `${at}${side}` });
  }
}

/** Kernels know a pattern by its hash. Two with the same one would open each other's addresses. */
function demandDistinct(rules: readonly PolicyRule[]): void {
  const byNumber = new Map<number, string>();
  for (const pattern of domainsOf(rules)) {
    const other = byNumber.get(domainNumber(pattern));
    byNumber.set(domainNumber(pattern), pattern);
    if (other === undefined) continue;
    const message = `The domains ${other} and ${pattern} happen to have the same hash, so one network cannot have both: write a wider or narrower pattern for one`;
    throw new SkeinError('invalid_request', message, { field: 'rules' });
  }
}

function demandSmall({ name }: Network, rules: readonly PolicyRule[]): void {
  for (const [wanted, limit, unit] of [
    [rules.length, policyLimits.rulesOfNetwork, 'rules'],
    [jsonBytes(rules), policyLimits.bytesOfNetwork, 'bytes of rules'],
  ] as const) {
    if (wanted <= limit) continue;
    const message = `Network ${name} would have ${wanted.toLocaleString('en')} ${unit}: the limit is ${limit.toLocaleString('en')}`;
    throw new SkeinError('limit_reached', message, { field: 'rules', facts: { limit, wanted } });
  }
}
