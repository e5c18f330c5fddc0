// The options that the labels of a container give to its services. A container starts before its labels are known, so a wrong label
// cannot be refused: it has no effect, and is shown as a fault.

import { plainValue } from '@skein/basics';
import { parsePorts, publishLabel } from './port-text';
import { allowAddressLabel, parseAllowedList } from '../overlay/allowed-addresses';
import { ignoredOptionsLabel } from './ignored-options';
import { parseServiceCheck } from './service-check';
import type { ServiceOptions } from './service-options';

type Labels = Readonly<Record<string, string>>;

const prefix = 'skein.';
/** Says that a Compose service is meant to have other variables or paths on each host. */
export const differsLabel = 'skein.differs-by-host';
const booleans: ReadonlyMap<string, boolean> = new Map([
  ...['true', 'yes', 'on', '1', ''].map((word) => [word, true] as const),
  ...['false', 'no', 'off', '0'].map((word) => [word, false] as const),
]);

/** Each throws if the value is wrong. Those without options are read elsewhere. */
const readers: Readonly<Record<string, (value: string) => ServiceOptions>> = {
  'skein.service.affinity': (value) =>
    oneOf(value, ['client', 'none']) === 'client' ? { affinity: 'client' } : {},
  'skein.service.prefer-local': (value) => ({
    prefersLocal: parseSwitch(value) ?? fail('expected true or false'),
  }),
  'skein.service.check': (value) =>
    wordOf(value) === 'none' ? {} : { check: parseServiceCheck(value) },
  'skein.health': (value) => (oneOf(value, ['ignore']), {}),
  [publishLabel]: (value) => (parsePorts(value), {}),
  [allowAddressLabel]: (value) => (parseAllowedList([value]), {}),
  [differsLabel]: (value) => (parseSwitch(value) ?? fail('expected true or false'), {}),
};
/** The agent sets these. */
const ofAgent = ['skein.ports', ignoredOptionsLabel];

/** Undefined if the labels set no option. */
export function optionsOfLabels(labels: Labels): ServiceOptions | undefined {
  const { options } = read(labels);
  return Object.keys(options).length === 0 ? undefined : options;
}

/** A sentence for each label `skein.*` that is unknown or has a wrong value. */
export function faultsOfLabels(labels: Labels): string[] {
  return read(labels).faults;
}

/** Undefined if the text is neither on nor off. A switch without a value is on. */
export function parseSwitch(text: string): boolean | undefined {
  return booleans.get(wordOf(text));
}

function read(labels: Labels): { options: ServiceOptions; faults: string[] } {
  const options: ServiceOptions = {};
  const faults: string[] = [];
  for (const [key, value] of Object.entries(labels)) {
    if (!key.startsWith(prefix) || ofAgent.includes(key)) continue;
    try {
      Object.assign(options, (readers[key] ?? unknownLabel)(value));
    } catch (thrown) {
      faults.push(`Label ${key} has no effect: ${(thrown as Error).message}`);
    }
  }
  return { options, faults };
}

function unknownLabel(): never {
  return fail(`it is not one of ${Object.keys(readers).join(', ')}`);
}

function wordOf(value: string): string {
  return plainValue(value).toLowerCase();
}

function oneOf(value: string, words: readonly string[]): string {
  return words.find((word) => word === wordOf(value)) ?? fail(`expected ${words.join(' or ')}`);
}

function fail(reason: string): never {
  throw new Error(reason);
}
