// The options that one host's Compose files have given to a network. An option that is taken out of a file stays on, because other hosts
// or an operator may still want it. So it is remembered, and `skein doctor` tells of it.

import * as z from 'zod';
import { optionsOff, updateFlagOf, type HostOptions } from './host-options';

type Options = HostOptions & {
  readonly mtu?: number | undefined;
  readonly internal?: boolean | undefined;
};
type Name = keyof Options;

const valuesSchema = z.record(z.string(), z.union([z.string(), z.number(), z.boolean()]));
const declaredSchema = z.object({ given: valuesSchema, removed: valuesSchema });
type Declared = z.output<typeof declaredSchema>;
/** By the id of the network. */
export const declaredOptionsSchema = z.record(z.string(), declaredSchema);

const offValues = { ...optionsOff, mtu: 'auto', internal: false };

/** What to remember after the host has declared a network with these options. */
export function nextDeclared(before: Declared | undefined, options: Options): Declared {
  const isGiven = (name: string): boolean => options[name as Name] !== undefined;
  const given = Object.keys(offValues)
    .map((name) => [name, options[name as Name]!] as const)
    .filter(([name]) => isGiven(name) && (name !== 'internal' || options.internal));
  const earlier = Object.entries({ ...before?.removed, ...before?.given }).filter(
    ([name, value]) => value !== offValues[name as Name],
  );
  // Engines always say whether a network is internal.
  const removed = earlier.filter(([name]) =>
    name === 'internal' ? options.internal !== true : !isGiven(name),
  );
  return { given: Object.fromEntries(given), removed: Object.fromEntries(removed) };
}

/** Returns the removed options that the network still has, with the flags that reset them. */
export function optionsStillOn(
  { removed }: Declared,
  network: Options,
  defaults: HostOptions,
): Record<'name' | 'flag', string>[] {
  return Object.entries(removed).flatMap(([key, value]) => {
    const name = key as Name;
    const usual = (defaults as Options)[name] ?? offValues[name];
    if (network[name] !== value || value === usual) return [];
    return { name, flag: name === 'internal' ? '' : updateFlagOf(name, usual) };
  });
}
