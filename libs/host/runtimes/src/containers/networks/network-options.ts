// The options of a Skein network as `-o` options of `docker network create` and as `driver_opts` of Compose. They are named like the flags
// of `skein network create`. Pure.

import { plainValue } from '@skein/basics';
import { networkSpecSchema } from '@skein/contracts';
import { parseAddress, parseCidr } from '@skein/ip';
import {
  hostOptionsSchema,
  maxSpares,
  parseSpares,
  parseSwitch,
  parseVariableNames,
  sharedOptionsOf,
  type HostOptions,
} from '@skein/share';
import { refuse, type Refusal } from './refusal';

export interface NetworkOptions extends HostOptions {
  subnet?: string[];
  range?: string;
  gateway?: string;
  reserve?: Record<string, string>;
  ipv4?: boolean;
  ipv6?: boolean;
  allowOverlap?: boolean;
  internal?: boolean;
  vni?: number;
  mtu?: number;
  label?: Record<string, string>;
}

/** Options that name the network: `net` in `--ipam-opt` and `-o`, and `skein.network` in `-o`. */
export const networkOptions = ['net', 'skein.network'] as const;

interface Reader {
  readonly expected: string;
  /** Undefined if the text is invalid. */
  readonly read: (text: string) => unknown;
}

const hostNames = Object.keys(hostOptionsSchema.shape) as (keyof HostOptions)[];
const isCidr = (text: string): boolean => parseCidr(text).ok;
const isAddress = (text: string): boolean => parseAddress(text).ok;
const listOf = (text: string): string[] => text.split(/[\s,]+/).filter(Boolean);
const onOrOff: Reader = { expected: 'true or false', read: parseSwitch };

const readers: Readonly<Record<string, Reader>> = {
  subnet: {
    expected: 'subnets such as 10.1.0.0/24, separated by commas',
    read: (text) => (text !== '' && listOf(text).every(isCidr) ? listOf(text) : undefined),
  },
  range: { expected: 'a prefix such as 10.1.0.128/25', read: (text) => only(text, isCidr) },
  gateway: { expected: 'an address', read: (text) => only(text, isAddress) },
  reserve: { expected: 'NAME=ADDRESS, separated by commas', read: reservedOf },
  ipv4: onOrOff,
  ipv6: onOrOff,
  allowOverlap: onOrOff,
  internal: onOrOff,
  vni: wholeNumber('vni', '1 to 16777215'),
  mtu: wholeNumber('mtu', '576 to 65485'),
  label: { expected: 'NAME=VALUE', read: labelOf },
  ...Object.fromEntries(hostNames.map((name) => [name, hostReader(name)])),
  discoveryEnv: { expected: 'names of variables, separated by commas', read: parseVariableNames },
  spares: { expected: `a number from 0 to ${maxSpares}`, read: parseSpares },
  // As in Swarm, it needs no value, and any value turns it on. But `false` turns it off.
  encrypted: { ...onOrOff, read: (text) => parseSwitch(text) ?? true },
};

/** Docker's own names for some of the options. */
const aliases = new Map([
  ['comdockernetworkdrivermtu', 'mtu'],
  ['comdockernetworkdriverencrypted', 'encrypted'],
  ['secure', 'encrypted'],
  ['iprange', 'range'],
]);
export const flagOf = (name: string): string => name.replace(/[A-Z]/g, '-$&').toLowerCase();
/** `host-access`, `host_access` and `skein.hostAccess` are the same. */
const lettersOf = (text: string): string => text.toLowerCase().replace(/^skein\.|[^a-z0-9]/g, '');

export function readOptions(
  given: Readonly<Record<string, unknown>>,
): { readonly options: NetworkOptions } | Refusal {
  const options: Record<string, unknown> & NetworkOptions = {};
  for (const [key, written] of Object.entries(given)) {
    if (networkOptions.some((each) => each === key)) continue;
    const text = plainValue(String(written));
    // A map has each key once, so several labels are written as `label.NAME`.
    const [, label] = /^labels?\.(.+)$/i.exec(key) ?? [];
    const letters = label === undefined ? lettersOf(key) : 'label';
    const name = aliases.get(letters) ?? Object.keys(readers).find((n) => lettersOf(n) === letters);
    const reader = readers[name ?? ''];
    if (name === undefined || reader === undefined) {
      const message = `unsupported option -o ${key}: use ${Object.keys(readers).map(flagOf).join(', ')}`;
      return refuse('invalid_request', message);
    }
    const value = reader.read(label === undefined ? text : `${label}=${text}`);
    if (value === undefined) {
      const message = `invalid option -o ${key}=${text}: expected ${reader.expected}`;
      return refuse('invalid_request', message);
    }
    options[name] = name === 'label' ? { ...options.label, ...value } : value;
  }
  const detail = ['range', 'gateway', 'reserve'].find((name) => name in options);
  if (detail === undefined || options.subnet !== undefined) return { options };
  return refuse('invalid_request', `option -o ${detail} needs -o subnet`);
}

/** The flag of the first option that the network has otherwise. */
export function differingOption(
  network: HostOptions & { readonly hasAutoServices?: true | undefined },
  asked: HostOptions,
): keyof HostOptions | undefined {
  const [has, wanted] = [sharedOptionsOf(network), sharedOptionsOf(asked)];
  // A network of the share has that value in another form.
  if (network.hasAutoServices) has.services = 'auto';
  return hostNames.find((name) => asked[name] !== undefined && has[name] !== wanted[name]);
}

function hostReader(name: keyof HostOptions): Reader {
  const schema = hostOptionsSchema.shape[name].unwrap();
  if (!('options' in schema)) return onOrOff;
  const words: readonly string[] = schema.options;
  const read = (text: string) => words.find((each) => each === text.toLowerCase());
  return { expected: words.join(' or '), read };
}

function wholeNumber(name: 'vni' | 'mtu', range: string): Reader {
  const read = (text: string) => networkSpecSchema.shape[name].safeParse(Number(text)).data;
  return { expected: `a number from ${range}`, read };
}

function only(text: string, isValid: (text: string) => boolean): string | undefined {
  return isValid(text) ? text : undefined;
}

function reservedOf(text: string): Record<string, string> | undefined {
  const pairs = listOf(text.toLowerCase().replace(/\s*=\s*/g, '=')).map((pair) => pair.split('='));
  const isValid = pairs.every((pair) => pair.length === 2 && isAddress(pair[1] ?? ''));
  return isValid && pairs.length > 0 ? Object.fromEntries(pairs) : undefined;
}

function labelOf(text: string): Record<string, string> | undefined {
  const [, name, value = ''] = /^([^=]+?)\s*=\s*(.*)$/s.exec(text) ?? [];
  return name === undefined ? undefined : { [name]: value };
}
