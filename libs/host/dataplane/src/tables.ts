// Short forms for the firewall objects of the uplink's features.

import type { Chain, KernelObject } from '@skein/kernel';

export interface TablePlace extends Pick<Chain, 'netns' | 'table' | 'protects'> {
  readonly purpose: string;
}

export type HookedRules = readonly [
  type: 'filter' | 'nat' | 'route',
  hook: string,
  priority: number,
  rules: readonly string[],
];

/** A table with base chains, by their names. */
export function tableWith(
  place: TablePlace,
  chains: Readonly<Record<string, HookedRules>>,
): KernelObject[] {
  return [
    { kind: 'table', ...place },
    ...Object.entries(chains).map(([name, [type, hook, priority, rules]]): Chain => ({
      kind: 'chain',
      ...place,
      name,
      rules,
      hook: { type, name: hook, priority, policy: 'accept' },
    })),
  ];
}
