// The parameter `filters` of Docker's API. Pure. An item must match one value of each filter, and all values of `label`.

import { tryOr } from '@skein/basics';
import type { ShareNetwork } from '@skein/contracts';
import type { Container } from './catalog';
import { engineNameOf, healthOf, networkNameOf } from './docker-objects';
import type { ContainerEvent } from './events';
import { Refusal } from './refusal';

export type Test<Item> = (item: Item) => boolean;
/** By name: makes the test for one value. */
type Filters<Item> = Readonly<Record<string, (value: string) => Test<Item>>>;

export const containerFilters: Filters<Container> = {
  id: (value) => (container) => container.id.startsWith(value),
  name: (value) => {
    const pattern = patternOf(value);
    return ({ name }) => pattern.test(name) || pattern.test(`/${name}`);
  },
  label: labelTest,
  status: (value) => () => value === 'running',
  health: (value) => (container) => value === (healthOf(container) ?? 'none'),
  ancestor: (value) => (container) => [value, `${value}:latest`].includes(container.image),
  expose: (value) => (container) =>
    container.ports.includes(value.includes('/') ? value : `${value}/tcp`),
  network: (value) => (container) =>
    container.attachments.some(
      (each) => networkNameOf(each) === value || isNamed(each.network, value),
    ),
};

export const networkFilters: Filters<ShareNetwork> = {
  id: (value) => (network) => network.id.startsWith(value),
  name: (value) => {
    const pattern = patternOf(value);
    return (network) => pattern.test(engineNameOf(network));
  },
  driver: (value) => () => value === 'skein',
  scope: (value) => () => value === 'local',
  type: (value) => () => value === 'custom',
};

export const eventFilters: Filters<ContainerEvent> = {
  type: (value) => () => value === 'container',
  scope: (value) => () => value === 'local',
  event: (value) => (event) => event.action === value,
  container: (value) => (event) =>
    event.container.name === value || event.container.id.startsWith(value),
  label: (value) => {
    const test = labelTest(value);
    return (event) => test(event.container);
  },
};

export function isNamed(network: ShareNetwork, reference: string): boolean {
  return [network.id, network.name, engineNameOf(network)].includes(reference);
}

/** Throws if the text is invalid or has an unknown filter. Ignoring that would show more containers than the client wants. */
export function parseFilters<Item>(text: string | null, known: Filters<Item>): Test<Item> {
  const tests = Object.entries(objectIn(text || '{}')).map(([name, given]): Test<Item> => {
    const make = Object.hasOwn(known, name) ? known[name] : undefined;
    if (make === undefined)
      throw new Refusal(400, `invalid filter '${name}': use ${Object.keys(known).join(', ')}`);
    const each = valuesOf(name, given).map(make);
    return name === 'label' || each.length === 0
      ? (item) => each.every((test) => test(item))
      : (item) => each.some((test) => test(item));
  });
  return (item) => tests.every((test) => test(item));
}

function objectIn(text: string): object {
  const value = tryOr<unknown, undefined>(() => JSON.parse(text), undefined);
  if (typeof value === 'object' && !Array.isArray(value)) return value ?? {};
  throw new Refusal(400, 'invalid filter: expected a JSON object');
}

/** Clients send `["a"]` or `{"a":true}`. */
function valuesOf(name: string, given: unknown): string[] {
  if (typeof given === 'object') {
    const values: unknown[] = Array.isArray(given) ? given : Object.keys(given ?? {});
    if (values.every((value) => typeof value === 'string')) return values;
  }
  throw new Refusal(400, `invalid filter '${name}': expected a list of texts`);
}

function labelTest(value: string): Test<Container> {
  const [key = '', ...wanted] = value.split('=');
  return ({ labels }) =>
    Object.hasOwn(labels, key) && (wanted.length === 0 || labels[key] === wanted.join('='));
}

/** JavaScript can take exponential time to match groups and many repetitions, and all proxies of the host would wait. */
function patternOf(text: string): RegExp {
  const isSimple = !/[({]/.test(text) && (text.match(/[*+?]/g) ?? []).length <= 2;
  const pattern = isSimple && tryOr(() => new RegExp(text), undefined);
  if (pattern) return pattern;
  const expected = 'a regular expression without ( and {, and with at most two of * + ?';
  throw new Refusal(400, `invalid filter 'name': expected ${expected}`);
}
