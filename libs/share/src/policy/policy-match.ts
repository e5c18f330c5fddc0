// Which selectors match an endpoint. The registry decides that for all hosts, so they get the keys of selectors and no labels.

import { append } from '@skein/basics';
import type { EndpointFact } from '../facts';
import { plainNameOf, projectLabel } from '../services/projects';
import { userLabel } from '../services/service-labels';
import {
  deviceSelector,
  isForward,
  isGroup,
  selectorKey,
  selectsEndpoints,
  type GroupSelector,
  type PolicyRule,
  type Selector,
} from './policy';

export type SelectedFacts = Pick<
  EndpointFact,
  'name' | 'aliases' | 'service' | 'shared' | 'labels' | 'device' | 'placement'
>;

export function matches(selector: Selector, endpoint: SelectedFacts): boolean {
  if (!isGroup(selector)) return 'any' in selector;
  const { service, name, labels = {} } = selector;
  if (service !== undefined && !servicesOf(endpoint).includes(service)) return false;
  if (name !== undefined && !namesOf(endpoint).includes(name)) return false;
  const own = endpoint.labels ?? {};
  if (userLabel in own && !isForUsers(labels)) return false;
  return Object.entries(labels).every(
    ([key, value]) => Object.hasOwn(own, key) && (value === '' || own[key] === value),
  );
}

/**
 * Invariant (P10): a rootless user chooses the labels of a container, so they count only together
 * with the user. Names and projects contain their user anyway.
 */
function isForUsers(labels: Readonly<Record<string, string>>): boolean {
  const terms = Object.entries(labels);
  return userLabel in labels || terms.every(([key, value]) => key === projectLabel && value !== '');
}

function namesOf({ name, aliases, shared, device }: SelectedFacts): string[] {
  if (device !== undefined)
    return [name, ...[name, '*'].flatMap((each) => deviceSelector(each).name ?? [])];
  return [
    name,
    ...(shared?.name === undefined ? [] : [shared.name]),
    ...aliasesOf(aliases, shared),
  ];
}

/** Aliases count, since Swarm and Podman name services by them. An endpoint without a service stands for itself. */
function servicesOf(endpoint: SelectedFacts): string[] {
  const { service, aliases, shared } = endpoint;
  if (service === undefined) return namesOf(endpoint);
  return [service, plainNameOf(endpoint) ?? service, ...aliasesOf(aliases, shared)];
}

function aliasesOf(aliases: string[], shared: SelectedFacts['shared']): string[] {
  return shared === undefined ? aliases : [...aliases, ...shared.aliases];
}

/** The selectors of rules by service, name or label, by their keys. */
export function groupsOf(rules: Iterable<PolicyRule>): Map<string, GroupSelector> {
  const groups = new Map<string, GroupSelector>();
  for (const { from, to } of rules) {
    for (const side of [from, to])
      if (isGroup(side) && selectsEndpoints(side) && !isForward(side))
        groups.set(selectorKey(side), side);
  }
  return groups;
}

/** The keys of the selectors that match none of the endpoints. */
export function unmatchedSelectors(
  rules: Iterable<PolicyRule>,
  endpoints: Iterable<SelectedFacts>,
): string[] {
  const groups = groupsOf(rules);
  const index = new SelectorIndex(groups);
  for (const endpoint of endpoints) {
    if (groups.size === 0) break;
    for (const key of index.keysOf(endpoint)) groups.delete(key);
  }
  return [...groups.keys()].sort();
}

type Keyed = readonly [key: string, selector: GroupSelector];

/** Finds the selectors of an endpoint without trying all of them. */
export class SelectorIndex {
  /** Each selector is listed under one of its terms: its name, else its service, else a label. */
  readonly #byName = new Map<string, Keyed[]>();
  readonly #byLabel = new Map<string, Map<string, Keyed[]>>();

  constructor(groups: Iterable<Keyed>) {
    for (const keyed of groups) {
      const { service, name = service, labels = {} } = keyed[1];
      const [[key, value] = ['', '']] = Object.entries(labels);
      if (name !== undefined) append(this.#byName, name, keyed);
      else {
        const values = this.#byLabel.get(key) ?? new Map<string, Keyed[]>();
        this.#byLabel.set(key, values);
        append(values, value, keyed);
      }
    }
  }

  /** The sorted keys of those that match. */
  keysOf(endpoint: SelectedFacts): string[] {
    const found = new Set<string>();
    const check = (candidates: readonly Keyed[] = []): void => {
      for (const [key, selector] of candidates) if (matches(selector, endpoint)) found.add(key);
    };
    for (const name of namesOf(endpoint)) check(this.#byName.get(name));
    for (const service of new Set([endpoint.service, plainNameOf(endpoint)]))
      if (service !== undefined) check(this.#byName.get(service));
    const labels = this.#byLabel.size === 0 ? {} : (endpoint.labels ?? {});
    for (const key in labels) {
      const values = this.#byLabel.get(key);
      if (values === undefined) continue;
      check(values.get(labels[key] as string));
      check(values.get(''));
    }
    return [...found].sort();
  }
}
