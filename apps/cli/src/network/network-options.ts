// The options of a network that hosts put into effect: their flags, and their lines in the output.

import { maxSpares, parseSpares, parseVariableNames, type HostOptions } from '@skein/share';
import { InvalidArgumentError } from 'commander';
import type { SkeinCommand } from '../framework/skein-command';

export interface NetworkOption {
  /** The option's name, in the spelling of a flag. */
  readonly flag: string;
  readonly help: string;
  /** The first is the default. Absent: the option is on or off. */
  readonly values?: readonly [string, ...string[]];
  /** For an option that takes any other value. */
  readonly argument?: {
    readonly name: string;
    readonly expected: string;
    /** Returns undefined if the text is invalid. */
    readonly parse: (text: string) => string | number | undefined;
  };
  /** How it is shown when it is off, and when it is on. Default: no and yes. */
  readonly shown?: readonly [string, string];
  /** What turning it on does (P13). Of `values`, each protects more than the one before it. */
  readonly effect?: 'protects' | 'opens';
}

export const networkOptions: Record<keyof HostOptions, NetworkOption> = {
  encrypted: {
    flag: 'encrypted',
    help: 'encrypt traffic between hosts with WireGuard',
    effect: 'protects',
  },
  multicast: {
    flag: 'multicast',
    help: 'forward broadcast and multicast between hosts',
    shown: ['within a host only', 'between hosts'],
    effect: 'opens',
  },
  onHostLoss: {
    flag: 'on-host-loss',
    help: 'keep the addresses of a host that is down, or fence it and free them',
    values: ['keep', 'fence'],
  },
  services: {
    flag: 'services',
    help: 'resolve the name of a service to its backends, to a virtual address, or to a virtual address once it has several backends',
    values: ['dns', 'vip', 'auto'],
  },
  outbound: {
    flag: 'outbound',
    help: 'let containers reach the outside through their host',
    effect: 'opens',
  },
  hostAccess: {
    flag: 'host-access',
    help: 'let programs on its hosts reach its containers',
    effect: 'opens',
  },
  allowsAddressLabels: {
    flag: 'allows-address-labels',
    help: 'let containers ask for further addresses with the label skein.allow-address',
    effect: 'opens',
  },
  spread: {
    flag: 'spread',
    help: 'let each service run on all hosts, as the label skein.spread does',
    effect: 'opens',
  },
  policy: {
    flag: 'policy',
    help: 'accept, count or refuse the connections that no rule allows',
    values: ['allow', 'audit', 'deny'],
    effect: 'protects',
  },
  confined: {
    flag: 'confined',
    help: "give Docker's containers with -p the address, default route and policy of this network; a change to --policy audit or deny turns it on",
    effect: 'protects',
  },
  flows: { flag: 'flows', help: 'count who connects to whom' },
  discovery: {
    flag: 'discovery',
    help: 'show its containers to proxies such as Traefik',
    effect: 'opens',
  },
  discoveryEnv: {
    flag: 'discovery-env',
    help: "environment variables that proxies may see, separated by commas; '' for none",
    argument: {
      name: 'names',
      expected: 'names separated by commas, such as VIRTUAL_HOST',
      parse: parseVariableNames,
    },
    effect: 'opens',
  },
  fastPath: {
    flag: 'fast-path',
    help: 'forward busy connections faster, with a cache in eBPF on the hosts that can run it',
  },
  spares: {
    flag: 'spares',
    help: 'addresses that each host gets in advance, to start new containers without a manager',
    argument: { name: 'count', expected: `a number from 0 to ${maxSpares}`, parse: parseSpares },
  },
};

export function oneOf(values: readonly string[]): (text: string) => string {
  return (text) => {
    const value = text.trim().toLowerCase();
    if (values.includes(value)) return value;
    throw new InvalidArgumentError(`Expected ${values.join(' or ')}.`);
  };
}

export function mtuOrAuto(text: string): number | 'auto' {
  const value = text.trim().toLowerCase();
  if (value === 'auto') return value;
  if (/^\d{1,15}$/.test(value)) return Number(value);
  throw new InvalidArgumentError('Expected a number of bytes, or auto.');
}

export function refuse(expected: string): never {
  throw new InvalidArgumentError(`Expected ${expected}.`);
}

export function withNetworkOptions(command: SkeinCommand): SkeinCommand {
  for (const { flag, help, values, argument } of Object.values(networkOptions)) {
    if (argument !== undefined) {
      const { name, expected, parse } = argument;
      command.option(`--${flag} <${name}>`, help, (text) => parse(text) ?? refuse(expected));
    } else if (values === undefined) {
      command.option(`--${flag}`, help).option(`--no-${flag}`, `turn --${flag} off`);
    } else command.option(`--${flag} <${values.join('|')}>`, help, oneOf(values));
  }
  return command;
}

export function optionLines(options: HostOptions): [string, string | number | boolean][] {
  return Object.entries(networkOptions).map(([name, { flag, values, shown, argument }]) => {
    const off = values?.[0] ?? (argument === undefined ? false : 'none');
    const value = options[name as keyof HostOptions] || off;
    return [flag.replaceAll('-', ' '), shown?.[Number(value)] ?? value];
  });
}
