// The rules of a network's policy. A rule only allows, so the order of rules does not matter. Selectors and ports are in canonical form:
// policy-text.ts makes them from what people type.

import * as z from 'zod';
import { portSchema } from '../services/service-options';

export const policyLimits = {
  rulesOfNetwork: 2_000,
  /** A range counts once. */
  portsOfRule: 64,
  labelsOfSelector: 8,
  /** As JSON. The rules of a network are one value of the store, so that they change at one revision. */
  bytesOfNetwork: 384 * 1_024,
  /** A host remembers this many pairs of name and target for each endpoint, in about 2 MiB. */
  learnedOfEndpoint: 4_096,
  /** A flow tells this many of the names that have led its client to the address. */
  namesOfFlow: 8,
  /** The kernel tries this many patterns for one address of one endpoint, each with a rule. */
  patternsOfAddress: 32,
} as const;

/** Endpoints that have all of these. A label with an empty value matches any value. */
const groupSchema = z.strictObject({
  service: z.string().optional(),
  name: z.string().optional(),
  labels: z.record(z.string(), z.string()).optional(),
});
export type GroupSelector = z.output<typeof groupSchema>;

export const selectorSchema = z.union([
  groupSchema,
  /** Every endpoint of the network. */
  z.strictObject({ any: z.literal(true) }),
  /** Addresses that are not of the network: a prefix, or `any`. */
  z.strictObject({ outside: z.string() }),
  /** Programs on the hosts. */
  z.strictObject({ host: z.literal(true) }),
]);
export type Selector = z.output<typeof selectorSchema>;

/** Without `from`: all ports of the protocol. Without `to`: one port. ICMP has none, and includes ICMPv6. */
export const rulePortSchema = z.object({
  protocol: z.enum(['tcp', 'udp', 'icmp']),
  from: portSchema.optional(),
  to: portSchema.optional(),
});
export type RulePort = z.output<typeof rulePortSchema>;

/** At least one side selects endpoints. */
export const policyRuleSchema = z.object({
  name: z.string(),
  from: selectorSchema,
  to: selectorSchema,
  /** Sorted, and without overlaps. Absent: every protocol. */
  ports: z.array(rulePortSchema).optional(),
});
export type PolicyRule = z.output<typeof policyRuleSchema>;

/**
 * The clients of `skein forward`. It has the form of a name that no endpoint can have, so kernels
 * take it for a selector that matches nothing.
 */
export const forwardSelector = { name: 'via:forward' } as const;
export const forwardKey = 'via=forward';

export function isForward(selector: Selector): boolean {
  return 'name' in selector && selector.name === forwardSelector.name;
}

const domainPrefix = 'domain:';

/** Like `forwardSelector`, it has the form of a name that no endpoint can have. */
export function domainSelector(pattern: string): Selector {
  return { name: `${domainPrefix}${pattern}` };
}

/** Returns the pattern of a selector by domain name, and undefined for any other selector. */
export function domainOf(selector: Selector): string | undefined {
  const name = 'name' in selector ? selector.name : undefined;
  return name?.startsWith(domainPrefix) ? name.slice(domainPrefix.length) : undefined;
}

/** Returns the patterns of the rules, sorted and without repetitions. */
export function domainsOf(rules: Iterable<Pick<PolicyRule, 'to'>>): string[] {
  return [...new Set([...rules].flatMap(({ to }) => domainOf(to) ?? []))].sort();
}

/** Lets some containers look up outside names. */
export interface LookupRule {
  /** The key of their selector. */
  readonly from: string;
  /** Absent: all names, since any of them may lead into the rule's prefix. */
  readonly pattern?: string | undefined;
}

export function lookupRulesOf(rules: Iterable<PolicyRule>): LookupRule[] {
  return [...rules]
    .filter(({ to }) => 'outside' in to || domainOf(to) !== undefined)
    .map(({ from, to }) => ({ from: selectorKey(from), pattern: domainOf(to) }));
}

const devicePrefix = 'device:';

/** `name` may be `*`. No container has such a name. */
export function deviceSelector(name: string): GroupSelector {
  return { name: `${devicePrefix}${name}` };
}

/** Returns the name or `*` of a selector of devices, and undefined for any other selector. */
export function deviceOf(selector: Selector): string | undefined {
  const name = 'name' in selector ? selector.name : undefined;
  return name?.startsWith(devicePrefix) ? name.slice(devicePrefix.length) : undefined;
}

/** Only such a rule lets anything connect to a device, under any policy. */
export const leadsToDevices = ({ to }: Pick<PolicyRule, 'to'>): boolean =>
  deviceOf(to) !== undefined;

/** The same for the key of a rule's target. */
export const isDeviceKey = (key: string): boolean => /^(service=[^,]*,)?device=/.test(key);

export function isGroup(selector: Selector): selector is GroupSelector {
  return !('any' in selector || 'outside' in selector || 'host' in selector);
}

export function selectsEndpoints(selector: Selector): boolean {
  return !('outside' in selector || 'host' in selector) && domainOf(selector) === undefined;
}

export function prefixesOf({ outside }: { readonly outside: string }): string[] {
  return outside === 'any' ? ['0.0.0.0/0', '::/0'] : [outside];
}

/** Equal selectors have equal keys, and others have not. It is also the text that people read and type. */
export function selectorKey(selector: Selector): string {
  if ('any' in selector) return 'any';
  if ('host' in selector) return 'host';
  if (isForward(selector)) return forwardKey;
  const domain = domainOf(selector);
  if (domain !== undefined) return `domain=${domain}`;
  if ('outside' in selector) {
    return selector.outside === 'any' ? 'outside' : `outside=${selector.outside}`;
  }
  const { service, name, labels = {} } = selector;
  const terms = Object.keys(labels)
    .sort()
    .map((key) => `label:${quoted(key)}${labels[key] === '' ? '' : `=${quoted(labels[key])}`}`);
  const device = deviceOf(selector);
  if (name !== undefined) terms.unshift(device === undefined ? `name=${name}` : `device=${device}`);
  if (service !== undefined) terms.unshift(`service=${service}`);
  return terms.join(',');
}

function quoted(text = ''): string {
  return /^[\w./@:+-]+$/.test(text) ? text : JSON.stringify(text);
}
