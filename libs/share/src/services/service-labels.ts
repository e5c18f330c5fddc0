// The options that the labels of a container give to its services. A container starts before its labels are known, so a wrong label
// cannot be refused: it has no effect, and is shown as a fault.

import { plainValue } from '@skein/basics';
import { parsePorts, publishLabel } from './port-text';
import { allowAddressLabel, parseAllowedList } from '../overlay/allowed-addresses';
import { ignoredOptionsLabel } from './ignored-options';
import { parseServiceCheck } from './service-check';
import type { ServiceOptions } from './service-options';
import { localPortsLabel, rootlessPortsLabel, runtimePortsLabel } from './published-port';

type Labels = Readonly<Record<string, string>>;

const prefix = 'skein.';
/** Names the hosts on which a service may run, or selects them by their labels. */
export const hostsOfServiceLabel = 'skein.hosts';
/** Lets a service run on all hosts. */
export const spreadLabel = 'skein.spread';
/** Says that the settings of a service are meant to differ between its hosts. */
export const differsLabel = 'skein.differs-by-host';
/** 0.8.0 has stored a placement in these labels. See stored-placement.ts. */
export const earlierApartLabel = 'skein.apart';
export const earlierCopyLabel = 'skein.copy';
const earlierLabels = ['skein.withheld', 'skein.was-spread', 'skein.short-names'];
/** The agent notes the hostname in this label, if the user has chosen one. */
export const hostnameLabel = 'skein.hostname';
/** The agent notes in this label which labels of the image it has left out. */
export const ignoredImageLabel = 'skein.ignored-of-image';
/** The agent notes in this label whose rootless container it is. See users.ts. */
export const userLabel = 'skein.user';
/** And in this one why it has left out a label of that user. */
export const refusedLabel = 'skein.refused';
const booleans: ReadonlyMap<string, boolean> = new Map([
  ...['true', 'yes', 'on', '1', ''].map((word) => [word, true] as const),
  ...['false', 'no', 'off', '0'].map((word) => [word, false] as const),
]);

type Reader = (value: string) => ServiceOptions;

/** The options by the last part of their labels. Each reader throws if the value is wrong. */
const optionReaders = new Map<string, Reader>([
  [
    'affinity',
    (value) => (oneOf(value, ['client', 'none']) === 'client' ? { affinity: 'client' } : {}),
  ],
  ['prefer-local', (value) => ({ prefersLocal: demandSwitch(value) })],
  ['check', (value) => (wordOf(value) === 'none' ? {} : { check: parseServiceCheck(value) })],
  ['reset-on-failure', (value) => ({ resetsOnFailure: demandSwitch(value) })],
  ['address', (value) => ({ hasAddress: demandSwitch(value) })],
]);
/** `skein.service.OPTION` is for all services of a container, `skein.alias.NAME.OPTION` for one. */
const optionLabel = /^skein\.(?:service|alias\.(?<alias>.+))\.(?<option>[^.]+)$/;

/** The labels that are only checked here, and read elsewhere. */
const otherLabels = new Map<string, (value: string) => unknown>([
  ['skein.health', (value) => oneOf(value, ['ignore'])],
  [publishLabel, parsePorts],
  [allowAddressLabel, (value) => parseAllowedList([value])],
  [hostsOfServiceLabel, (value) => value.trim() || fail('it names no host')],
  [spreadLabel, demandSwitch],
  [differsLabel, demandSwitch],
]);
/** The agent sets these. */
const ofAgent = [
  runtimePortsLabel,
  localPortsLabel,
  rootlessPortsLabel,
  ignoredOptionsLabel,
  hostnameLabel,
  userLabel,
  earlierApartLabel,
  earlierCopyLabel,
  ...earlierLabels,
];

export const isOptionLabel = (key: string): boolean => optionLabel.test(key);

/**
 * Returns the options that the labels set for one alias, or without `alias` those for all services
 * of the container. Undefined: they set none.
 */
export function optionsOfLabels(labels: Labels = {}, alias?: string): ServiceOptions | undefined {
  let options: ServiceOptions | undefined;
  for (const key in labels) {
    const parts = optionLabel.exec(key)?.groups;
    if (parts === undefined || !isSameAlias(parts['alias'], alias)) continue;
    const set = read(key, labels[key] as string);
    if (typeof set === 'object' && Object.keys(set).length > 0) options = { ...options, ...set };
  }
  return options;
}

/**
 * Returns a sentence for each label `skein.*` that is unknown or has a wrong value. With the
 * `names` of the container, also for each label of an alias that it lacks.
 */
export function faultsOfLabels(labels: Labels, names?: readonly string[]): string[] {
  return Object.entries(labels).flatMap(([key, value]) => {
    if (key === refusedLabel) return value;
    if (key === ignoredImageLabel)
      return `Label ${value} has no effect: it comes from the image. Give the container a label of its own, with a value that is spelt differently`;
    if (!key.startsWith(prefix) || ofAgent.includes(key)) return [];
    const alias = optionLabel.exec(key)?.groups?.['alias'];
    const isLacking = alias !== undefined && names?.every((name) => !isSameAlias(name, alias));
    const fault = isLacking
      ? `the container has no alias ${alias} in this network`
      : read(key, value);
    return typeof fault === 'string' ? `Label ${key} has no effect: ${fault}` : [];
  });
}

/** Undefined if the text is neither on nor off. A switch without a value is on. */
export function parseSwitch(text: string): boolean | undefined {
  return booleans.get(wordOf(text));
}

/** Returns the options that a label sets, or what is wrong with it. */
function read(key: string, value: string): ServiceOptions | string {
  const reader = optionReaders.get(optionLabel.exec(key)?.groups?.['option'] ?? '');
  try {
    if (reader !== undefined) return reader(value);
    (otherLabels.get(key) ?? unknownLabel)(value);
    return {};
  } catch (thrown) {
    return (thrown as Error).message;
  }
}

/** Agents replace each underscore in the key of a label with a dash. */
function isSameAlias(one: string | undefined, other: string | undefined): boolean {
  return one?.replaceAll('_', '-') === other?.replaceAll('_', '-');
}

function unknownLabel(): never {
  const options = [...optionReaders.keys()].map((option) => `skein.service.${option}`);
  const known = [...options, 'skein.alias.NAME.OPTION', ...otherLabels.keys()];
  return fail(`it is not one of ${known.join(', ')}`);
}

function demandSwitch(value: string): boolean {
  return parseSwitch(value) ?? fail('expected true or false');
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

/**
 * Returns what the labels of its backends make of a service. Later labels win. `isRole`: the alias
 * has a check of its own.
 */
export function labeledService(
  labels: readonly (Labels | undefined)[],
  alias: string,
): { readonly options: ServiceOptions; readonly isRole: boolean } {
  const all = labels.flatMap((own) => [optionsOfLabels(own), optionsOfLabels(own, alias)]);
  return {
    options: Object.assign({}, ...all) as ServiceOptions,
    isRole: labels.some((own) => optionsOfLabels(own, alias)?.check),
  };
}
