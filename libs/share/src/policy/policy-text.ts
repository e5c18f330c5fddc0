// Rules as people type and read them, in commands, files and the REST API: `service=web`, `label:tier=front`, `10.0.0.0/8`, `53/udp`.
// Each function that reads text throws `invalid_request` for `field`.

import { plainValue, shellCommand } from '@skein/basics';
import { SkeinError } from '@skein/errors';
import { cidrText, parseCidr, withPrefix } from '@skein/ip';
import { canonicalJson } from '../digest';
import { domainOf, domainSelector, forwardKey, forwardSelector, isForward } from './policy';
import { deviceSelector, policyLimits, selectorKey, selectsEndpoints } from './policy';
import type { GroupSelector, PolicyRule, RulePort, Selector } from './policy';
import { composeLabelPrefix } from '../services/compose-labels';
import { userLabel } from '../services/service-labels';
import { parseDomain } from './domains';

export interface RuleText {
  name: string;
  from: string;
  to: string;
  /** Absent: every protocol. */
  ports?: string[] | undefined;
}

export interface GivenRule {
  readonly name?: string | undefined;
  readonly from: string;
  readonly to: string;
  readonly ports?: readonly (string | number)[] | undefined;
}

export type UnnamedRule = Omit<PolicyRule, 'name'>;

type Fail = (reason: string) => never;

function failing(kind: string, text: string, field: string): Fail {
  return (reason) => {
    const message = `Invalid ${kind} '${text.trim().slice(0, 80)}': ${reason}`;
    throw new SkeinError('invalid_request', message, { field });
  };
}

const selectorForms =
  'service=NAME, name=NAME, device=NAME, label:KEY=VALUE, any, host, outside, a prefix, domain=NAME or via=forward';
const words: ReadonlyMap<string, Selector> = new Map<string, Selector>([
  ['any', { any: true }],
  ['*', { any: true }],
  ['host', { host: true }],
  ['outside', { outside: 'any' }],
]);
const quotedOrPlain = String.raw`"(?:[^"\\]|\\.)*"|[^"=]*`;
const labelPattern = new RegExp(String.raw`^(${quotedOrPlain})\s*(?:=(.*))?$`, 's');

/** A name alone is a service. Terms are separated by commas, and an endpoint must have all of them. */
export function parseSelector(text: string, field: string): Selector {
  const fail: Fail = failing('selector', text, field);
  const terms = plainValue(text).match(/(?:"(?:[^"\\]|\\.)*"|[^,])+/gs) ?? [];
  const [first, ...others] = terms.flatMap((term) =>
    term.trim() ? parseTerm(term.trim(), fail) : [],
  );
  if (first === undefined) fail(`expected ${selectorForms}`);
  return others.reduce((all, term) => combined(all, term, fail), first);
}

function parseTerm(term: string, fail: Fail): Selector {
  const word = words.get(term.toLowerCase());
  if (word !== undefined) return word;
  if (/^(\d+(\.\d+)+|[\da-f]*:[\da-f]*:[\da-f:.]*)(\/.*)?$/i.test(term)) return outside(term, fail);
  if (/^[a-z]+:\/\/|^\*\./i.test(term))
    fail(`for a domain name, write domain=${parseDomain(term, fail)}`);
  const [, kind = 'service', value = term] = /^([^=:]*)[=:](.*)$/s.exec(term) ?? [];
  switch (kind.trim().toLowerCase()) {
    case 'service':
      return { service: endpointName(value, fail) };
    case 'name':
      return { name: endpointName(value, fail) };
    case 'device':
      return deviceSelector(plainValue(value) === '*' ? '*' : endpointName(value, fail));
    case 'domain':
      return domainSelector(parseDomain(value, fail));
    case 'via':
      return plainValue(value).toLowerCase() === 'forward'
        ? forwardSelector
        : fail(`expected ${forwardKey}`);
    case 'project':
      return { labels: label(`${composeLabelPrefix}project=${value.trim()}`, fail) };
    case 'user':
      return { labels: label(`${userLabel}=${value.trim()}`, fail) };
    case 'label':
    case 'labels':
      return { labels: label(value.trim(), fail) };
    case 'outside':
      return outside(plainValue(value), fail);
    default:
      return fail(`for a label, write label:${term.slice(0, 80)}; expected ${selectorForms}`);
  }
}

function endpointName(text: string, fail: Fail): string {
  const name = plainValue(text).toLowerCase();
  if (name.length <= 253 && /^[a-z0-9_-]+(\.[a-z0-9_-]+)*$/.test(name)) return name;
  return fail('a name has only a–z 0–9 _ - and dots between them');
}

function label(text: string, fail: Fail): Record<string, string> {
  const [, given = '', rest] = labelPattern.exec(text) ?? [];
  const [key, value] = [unquoted(given, fail), unquoted(rest ?? '', fail)];
  if (key === '' || key === '__proto__') fail('expected label:KEY or label:KEY=VALUE');
  // It is often a variable that was not set.
  if (rest !== undefined && value === '')
    fail('the value is empty; for any value, write label:KEY');
  if (key.length > 128 || value.length > 1_024) {
    fail('the key of a label has at most 128 characters, and its value 1,024');
  }
  return { [key]: value };
}

function unquoted(text: string, fail: Fail): string {
  if (!text.trim().startsWith('"')) return plainValue(text);
  try {
    return JSON.parse(text) as string;
  } catch {
    return fail('a text in double quotes is written as in JSON');
  }
}

function outside(text: string, fail: Fail): Selector {
  if (['any', '*'].includes(text.toLowerCase())) return { outside: 'any' };
  const parsed = parseCidr(withPrefix(text));
  return parsed.ok ? { outside: cidrText(parsed.value) } : fail(parsed.message);
}

function combined(one: Selector, other: Selector, fail: Fail): GroupSelector {
  const [a, b] = [one, other] as [GroupSelector, GroupSelector];
  const kinds = [...Object.keys(a), ...Object.keys(b)];
  const keys = [...Object.keys(a.labels ?? {}), ...Object.keys(b.labels ?? {})];
  const single = kinds.filter((kind) => kind !== 'labels');
  const isRepeated = (all: string[]): boolean => new Set(all).size < all.length;
  if (
    [one, other].some((term) => isForward(term) || !selectsEndpoints(term)) ||
    single.some((kind) => kind !== 'service' && kind !== 'name') ||
    [single, keys].some(isRepeated)
  ) {
    fail(
      'commas join a service, a name and labels that one endpoint has; for several, write a rule for each',
    );
  }
  if (keys.length > policyLimits.labelsOfSelector) {
    fail(`the limit is ${policyLimits.labelsOfSelector} labels`);
  }
  return { ...a, ...b, ...(keys.length > 0 && { labels: { ...a.labels, ...b.labels } }) };
}

const everyPort = ['any', 'all', '*'];
const allOfIcmp = 'a rule can only allow all types of ICMP in both families: write icmp';

/** Each text may be a list. Undefined: `any`. */
export function parseRulePorts(
  texts: readonly (string | number)[],
  field: string,
): RulePort[] | undefined {
  const parts = texts.flatMap((text) => partsOfList(String(text), field));
  const ports = (parts.length === 0 ? [''] : parts)
    .filter((part) => !everyPort.includes(part))
    .map((part) => parseRulePort(part, failing('port', part, field)));
  if (ports.length === 0) return undefined;
  // Whoever writes `[tcp, 5432]` or `all udp` means less than the first word allows.
  const numbered = ports.flatMap(({ protocol, from }) => (from === undefined ? [] : protocol));
  const wide = parts.find((part) => [...everyPort, ...numbered].includes(part));
  if (wide !== undefined) {
    const reason =
      'it allows more than the ports beside it; write either it, or ports such as 5432/tcp';
    failing('port', wide, field)(reason);
  }
  const merged = withoutOverlaps(ports);
  const [wanted, limit] = [merged.length, policyLimits.portsOfRule];
  if (wanted <= limit) return merged;
  const message = `A rule has ${wanted} ports and ranges: the limit is ${limit}`;
  throw new SkeinError('limit_reached', message, { field, facts: { limit, wanted } });
}

/** `TCP 5432` and `5432 tcp` are one port. In a longer text, such as `53/tcp,udp`, nobody can tell which ports the protocol belongs to. */
function partsOfList(given: string, field: string): string[] {
  const fail: Fail = failing('port', given, field);
  const text = plainValue(given)
    .toLowerCase()
    .split(/\s+/)
    .join(' ')
    .replace(/ ?([/:–-]) ?/g, '$1')
    .replace(/^(tcp|udp) ([\d–-]+)$/, '$2/$1')
    .replace(/^([\d–-]+) (tcp|udp)$/, '$1/$2');
  const parts = text.split(/[,; ]+/).filter((part) => part !== '');
  const protocol = parts.find((part) => part === 'tcp' || part === 'udp');
  if (protocol !== undefined && /\d/.test(text)) {
    fail(`write 53/${protocol} for each port of ${protocol}, or 1-65535/${protocol} for all`);
  }
  if (/icmp \d+([,; ]|$)/.test(text)) fail(`${allOfIcmp}, and put a comma before a port`);
  return parts;
}

function parseRulePort(text: string, fail: Fail): RulePort {
  if (text === 'tcp' || text === 'udp' || text === 'icmp') return { protocol: text };
  if (text === 'icmpv6' || text === 'ping') fail(allOfIcmp);
  const match = /^(?:(tcp|udp)[/:])?(\d+)(?:[–-](\d+))?(?:\/(tcp|udp))?$/.exec(text);
  if (match === null || (match[1] && match[4])) {
    fail(
      "expected the container's port or a range, such as 5432, 53/udp or 8000-8009, or tcp, udp, icmp or any",
    );
  }
  const protocol = (match[1] ?? match[4] ?? 'tcp') as 'tcp' | 'udp';
  const [from, to] = [Number(match[2]), Number(match[3] ?? match[2])];
  if (from < 1 || Math.max(from, to) > 65_535) fail('a port is a number from 1 to 65535');
  if (to < from) fail('a range starts with its lowest port');
  return { protocol, from, to };
}

function withoutOverlaps(ports: readonly RulePort[]): RulePort[] {
  const ranges: { protocol: RulePort['protocol']; from: number; to: number }[] = [];
  for (const protocol of ['tcp', 'udp', 'icmp'] as const) {
    const own = ports.filter((port) => port.protocol === protocol);
    for (const { from = 1, to = 65_535 } of own.sort((a, b) => (a.from ?? 1) - (b.from ?? 1))) {
      const last = ranges.at(-1);
      if (last?.protocol === protocol && from <= last.to) last.to = Math.max(last.to, to);
      else ranges.push({ protocol, from, to });
    }
  }
  return ranges.map(({ protocol, from, to }) =>
    from === 1 && to === 65_535 ? { protocol } : { protocol, from, ...(to > from && { to }) },
  );
}

export function formatRulePort({ protocol, from, to = from }: RulePort): string {
  if (from === undefined) return protocol;
  return `${from}${to === from ? '' : `-${to}`}${protocol === 'tcp' ? '' : `/${protocol}`}`;
}

export function parseRuleName(text: string, field: string): string {
  const name = plainValue(text).toLowerCase();
  if (/^[a-z0-9][a-z0-9_.-]{0,127}$/.test(name)) return name;
  return failing('name', text, field)('expected a–z 0–9 _ . -, at most 128, such as web-to-db');
}

/** `at`: the start of its fields' names in errors, such as `rules.3.`. */
export function parseRule(given: GivenRule, at = ''): UnnamedRule & { name?: string } {
  const name = given.name === undefined ? undefined : parseRuleName(given.name, `${at}name`);
  const [from, to] = [parseSelector(given.from, `${at}from`), parseSelector(given.to, `${at}to`)];
  if (isForward(to))
    failing('selector', given.to, `${at}to`)('it can only be the source of a rule');
  if (domainOf(from) !== undefined)
    failing('selector', given.from, `${at}from`)('a domain can only be the target of a rule');
  if ((isForward(from) || !selectsEndpoints(from)) && !selectsEndpoints(to)) {
    failing('selector', given.to, `${at}to`)('one side of a rule must select endpoints');
  }
  const ports = given.ports && parseRulePorts(given.ports, `${at}ports`);
  return { ...(name && { name }), from, to, ...(ports && { ports }) };
}

/** Names must differ. A rule without one gets the name that it has in `before`, or a new one. Sorted by name. */
export function parseRules(
  given: readonly GivenRule[],
  before: readonly PolicyRule[] = [],
): PolicyRule[] {
  const parsed = given.map((rule, index) => parseRule(rule, `rules.${index}.`));
  const rules = new Map<string, PolicyRule>();
  for (const [index, { name, ...rule }] of parsed.entries()) {
    if (name === undefined) continue;
    if (rules.has(name)) failing('name', name, `rules.${index}.name`)('an earlier rule has it');
    rules.set(name, { name, ...rule });
  }
  const former = new Map(before.map((rule) => [effectOf(rule), rule.name]));
  const effects = new Set([...rules.values()].map(effectOf));
  for (const rule of parsed) {
    const effect = effectOf(rule);
    if (effects.has(effect)) continue;
    effects.add(effect);
    const known = former.get(effect);
    const name = known !== undefined && !rules.has(known) ? known : newRuleName(rule, rules);
    rules.set(name, { name, ...rule });
  }
  return [...rules.values()].sort(byRuleName);
}

export function byRuleName(a: { name: string }, b: { name: string }): number {
  return a.name < b.name ? -1 : 1;
}

/** Equal for rules that differ only in their names. */
export function effectOf({ from, to, ports }: UnnamedRule): string {
  return canonicalJson([from, to, ports]);
}

/** A rule that has changed is in both lists. */
export function ruleDifference(before: readonly PolicyRule[], after: readonly PolicyRule[]) {
  const only = (own: readonly PolicyRule[], others: readonly PolicyRule[]): PolicyRule[] => {
    const byName = new Map(others.map((rule) => [rule.name, rule]));
    return own.filter((rule) => {
      const other = byName.get(rule.name);
      return other !== rule && (other === undefined || effectOf(other) !== effectOf(rule));
    });
  };
  return { added: only(after, before), removed: only(before, after) };
}

/** Such as `web-to-db-5432`, with a number if that is taken. */
export function newRuleName(rule: UnnamedRule, taken: { has(name: string): boolean }): string {
  const short = (text: string, length: number): string =>
    (text.toLowerCase().match(/[a-z0-9]+([_.][a-z0-9]+)*/g) ?? ['x']).join('-').slice(0, length);
  const side = (selector: Selector): string =>
    short(
      domainOf(selector)?.replace('*', 'any') ??
        selectorKey(selector)
          .replace('device=*', 'devices')
          .replace(`,label:${composeLabelPrefix}project=`, '.')
          .replace(/(^|,)(service=|name=|device=|label:|outside=|via=)/g, ' '),
      48,
    );
  const ports = (rule.ports ?? []).slice(0, 2).map((port) => short(formatRulePort(port), 10));
  const name = [side(rule.from), 'to', side(rule.to), ...ports].join('-').slice(0, 120);
  if (!taken.has(name)) return name;
  let number = 2;
  while (taken.has(`${name}.${number}`)) number += 1;
  return `${name}.${number}`;
}

export function ruleText({ name, from, to, ports }: PolicyRule): RuleText {
  const sides = { from: selectorKey(from), to: selectorKey(to) };
  return { name, ...sides, ...(ports && { ports: ports.map(formatRulePort) }) };
}

export function ruleLine({ name, from, to, ports }: RuleText): string {
  return `${name}: from ${from} to ${to}${ports === undefined ? '' : `, port ${ports.join(', ')}`}`;
}

/** A file for `skein policy apply`, in YAML. */
export function policyFileText(rules: readonly RuleText[]): string {
  const isPlain = (text: string): boolean =>
    /^[a-z]([\w./=,:-]*[\w/])?$/.test(text) && !/^(true|false|null|yes|no|on|off|y|n)$/.test(text);
  const scalar = (text: string): string => (isPlain(text) ? text : JSON.stringify(text));
  const lines = rules.flatMap(({ name, from, to, ports }) => [
    `  - name: ${scalar(name)}`,
    `    from: ${scalar(from)}`,
    `    to: ${scalar(to)}`,
    ...(ports === undefined ? [] : [`    ports: [${ports.join(', ')}]`]),
  ]);
  return [rules.length === 0 ? 'rules: []' : 'rules:', ...lines, ''].join('\n');
}

/** The command that adds the rule. */
export function allowCommand(network: string, { from, to, ports }: Omit<RuleText, 'name'>): string {
  const portOptions = (ports ?? []).flatMap((port) => ['--port', port]);
  return shellCommand`skein policy allow ${[network, '--from', from, '--to', to, ...portOptions]}`;
}
