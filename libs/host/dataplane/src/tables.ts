// Short forms for the tables, chains, sets and settings of the features.

import type { Chain, Family, KernelObject, NamedSet, SetElement, Sysctl } from '@skein/kernel';
import { nftNames } from './uplink-plan';

export interface TablePlace extends Pick<Chain, 'netns' | 'table' | 'protects'> {
  readonly purpose: string;
}

type Rules = readonly string[];

interface BaseChain {
  readonly type: string;
  readonly priority: number;
  readonly rules: Rules;
  /** Default: the name of the chain. */
  readonly hook: string | undefined;
}

/** By their names. A chain that is only a list of rules has no hook. */
export type Chains = Readonly<Record<string, Rules | BaseChain>>;

function baseChain(type: string) {
  return (priority: number, rules: Rules, hook?: string): BaseChain => ({
    type,
    priority,
    rules,
    hook,
  });
}

export const filterChain = baseChain('filter');
export const natChain = baseChain('nat');
export const routeChain = baseChain('route');

export function chainsIn(place: TablePlace, chains: Chains): Chain[] {
  return Object.entries(chains).map(([name, chain]) => {
    if (!('rules' in chain)) return { kind: 'chain', ...place, name, rules: chain };
    const { type, priority, rules } = chain;
    const hook = { type, name: chain.hook ?? name, priority, policy: 'accept' };
    return { kind: 'chain', ...place, name, rules, hook };
  });
}

export function tableWith(place: TablePlace, chains: Chains): KernelObject[] {
  return [{ kind: 'table', ...place }, ...chainsIn(place, chains)];
}

/** Takes the type of each set or map by its name. */
export function setsIn(place: TablePlace, types: Readonly<Record<string, string>>): NamedSet[] {
  return Object.entries(types).map(([name, type]) => ({ kind: 'set', ...place, name, type }));
}

/** Like `setsIn`, for each family. `typesOf` also gets the type of the family's addresses. */
export function familySetsIn(
  place: TablePlace,
  families: readonly Family[],
  typesOf: (family: Family, address: string) => Record<string, string>,
): NamedSet[] {
  return families.flatMap((family) => setsIn(place, typesOf(family, nftNames[family].type)));
}

export function elementIn(
  place: Omit<SetElement, 'kind' | 'set' | 'key'>,
  set: string,
  key: string,
  value?: string,
): SetElement {
  return { kind: 'element', ...place, set, key, ...(value !== undefined && { value }) };
}

/** Takes the value of each setting by its name below `net/`. */
export function sysctlsIn(
  place: Omit<Sysctl, 'kind' | 'name' | 'value'>,
  values: Readonly<Record<string, number>>,
): Sysctl[] {
  return Object.entries(values).map(([name, value]) => ({
    kind: 'sysctl',
    ...place,
    name: `net/${name}`,
    value: String(value),
  }));
}
