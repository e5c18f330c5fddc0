// Random rules, and what they allow. It shares no code with the product, so that the two can disagree.

import type { Random } from '@skein/simulation';

export interface Container {
  readonly kind: 'container';
  readonly name: string;
  readonly host: string;
  readonly service?: string;
  readonly labels: Readonly<Record<string, string>>;
}

export type Party = Container | { readonly kind: 'host' | 'outside'; readonly name: string };

export interface Port {
  readonly protocol: 'tcp' | 'udp';
  readonly port: number;
}

/** In the text that people type. */
export interface Rule {
  readonly name: string;
  readonly from: string;
  readonly to: string;
  readonly ports?: readonly string[];
}

export interface Policy {
  readonly mode: 'allow' | 'audit' | 'deny';
  readonly rules: readonly Rule[];
}

export const services = ['web', 'db', 'cache'];
export const ports: readonly Port[] = [
  ...[80, 5_432, 8_191, 40_000].map((port) => ({ protocol: 'tcp', port }) as const),
  ...[53, 8_192].map((port) => ({ protocol: 'udp', port }) as const),
];

/** Ranges end at, just before and just after the ports that are tried. */
const portTexts = [
  ...['80', '5432', '40000', '53/udp', '80/udp', '53', 'icmp', '1-65535', '81-8190', '81-8191'],
  ...['5433-40000', '8191-8192', '54-8191/udp', '8192-8207/udp', '4096-12287/udp'],
];
const labelValues = { tier: ['front', 'back'], env: ['prod', 'Test 1'] };

export function randomContainer(random: Random, name: string, host: string): Container {
  const labels = Object.entries(labelValues).flatMap(([key, values]) =>
    random.chance(0.7) ? [[key, random.pick(values)] as const] : [],
  );
  const service = random.chance(0.8) ? { service: random.pick(services) } : {};
  return { kind: 'container', name, host, labels: Object.fromEntries(labels), ...service };
}

/** `outside`: the IPv4 address of the one party that is outside. */
export function randomRule(
  random: Random,
  names: readonly string[],
  outside: string,
): Omit<Rule, 'name'> {
  const service = () => `service=${random.pick(services)}`;
  const tier = () => `label:tier=${random.pick(labelValues.tier)}`;
  const inside = () =>
    random.pick([
      ...[service(), service(), service(), `name=${random.pick(names)}`, tier(), 'any'],
      ...['label:env', 'label:env="Test 1"', `${service()},${tier()}`, `${tier()},label:env=prod`],
    ]);
  const beyond = random.pick([
    ...['host', 'host', 'outside', `outside=${outside}/32`],
    ...[0, 128].map((last) => `outside=${outside.replace(/\d+$/, String(last))}/25`),
  ]);
  const [from = '', to = ''] = random.shuffle([inside(), random.chance(0.3) ? beyond : inside()]);
  if (random.chance(0.2)) return { from, to };
  return { from, to, ports: random.shuffle(portTexts).slice(0, random.between(1, 3)) };
}

export function isAllowedBy(rules: readonly Rule[], from: Party, to: Party, port: Port): boolean {
  return rules.some(
    (rule) =>
      selects(rule.from, from) &&
      selects(rule.to, to) &&
      (rule.ports?.some((text) => covers(text, port)) ?? true),
  );
}

export function passes({ mode, rules }: Policy, from: Party, to: Party, port: Port): boolean {
  return mode !== 'deny' || isAllowedBy(rules, from, to, port);
}

function selects(selector: string, party: Party): boolean {
  if (party.kind === 'host') return selector === 'host';
  // The outside party is in the upper half of its /24.
  if (party.kind !== 'container')
    return selector.startsWith('outside') && !selector.endsWith('.0/25');
  const facts = [
    ...['any', `name=${party.name}`, `service=${party.service ?? party.name}`],
    ...Object.entries(party.labels).flatMap(([key, value]) => [
      `label:${key}`,
      `label:${key}=${value}`,
    ]),
  ];
  return selector
    .replaceAll('"', '')
    .split(',')
    .every((term) => facts.includes(term));
}

function covers(text: string, { protocol, port }: Port): boolean {
  const [range = '', its = 'tcp'] = text.split('/');
  const [first = NaN, last = first] = range.split('-').map(Number);
  return its === protocol && first <= port && port <= last;
}
