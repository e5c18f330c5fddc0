// skein names-for: prints names of the cluster for shell completion. Never prints errors, and has a short timeout.

import { stdout } from '@skein/machine';
import type { Argument, Command } from 'commander';
import { Api } from '../client/api';
import { findGateway } from '../client/address';

/** Measured from the start of the process, because the user is waiting after pressing Tab. */
const limitMs = 1_000;
const maxNames = 1_000;
/** Other names could contain characters with a special meaning in a shell. */
const plainName = /^[\w.-]+$/;

type Noun = 'network' | 'endpoint' | 'service' | 'host' | 'member';

export interface NameQuery {
  readonly noun: Noun;
  /** Network of the endpoints or services. */
  readonly network?: string;
}

const nounsOfArguments: Readonly<Record<string, Noun>> = {
  network: 'network',
  endpoint: 'endpoint',
  from: 'endpoint',
  to: 'endpoint',
  service: 'service',
  host: 'host',
  member: 'member',
  replica: 'member',
  replicas: 'member',
};

const nounsOfOptions: Readonly<Record<string, Noun>> = {
  '--network': 'network',
  '--service': 'service',
  '--host': 'host',
  '--replica': 'member',
};

const nounOf = (argument: Argument | undefined): Noun | undefined =>
  argument === undefined ? undefined : nounsOfArguments[argument.name()];

/** Whether names of the cluster can follow, and whether nothing else can, not even an option. */
export function namesAfter(command: Command): { readonly any: boolean; readonly only: boolean } {
  const named = command.registeredArguments.filter((argument) => nounOf(argument) !== undefined);
  const isOption = command.options.some(({ long }) => nounsOfOptions[long ?? ''] !== undefined);
  const any = named.length > 0 || isOption;
  return { any, only: any && named.length === command.registeredArguments.length };
}

/** The kind of name that can follow these words, or undefined. */
export function nameQueryFor(program: Command, words: readonly string[]): NameQuery | undefined {
  let command = program;
  const operands: string[] = [];
  let optionNoun: Noun | undefined;
  for (let at = 0; at < words.length; at += 1) {
    const word = words[at] as string;
    const option = command.options.find(({ short, long }) => word === short || word === long);
    if (option?.required === true) {
      if (at === words.length - 1) {
        optionNoun = nounsOfOptions[option.long ?? ''];
        if (optionNoun === undefined) return undefined;
      }
      at += 1;
    } else if (!word.startsWith('-')) {
      const child = command.commands.find((each) => namesOfCommand(each).includes(word));
      if (operands.length === 0 && child !== undefined) command = child;
      else operands.push(word);
    }
  }
  const taken = command.registeredArguments;
  const last = taken.at(-1);
  const next = taken[operands.length] ?? (last?.variadic === true ? last : undefined);
  const noun = optionNoun ?? nounOf(next);
  if (noun === undefined) return undefined;
  const network = operands[taken.findIndex((argument) => nounOf(argument) === 'network')];
  const isOfNetwork = noun === 'endpoint' || noun === 'service';
  if (!isOfNetwork) return { noun };
  return network === undefined ? undefined : { noun, network };
}

const namesOfCommand = (command: Command): string[] => [command.name(), ...command.aliases()];

export async function namesOf(api: Api, sought: NameQuery, withinMs: number): Promise<string[]> {
  const names = await ask(api, sought, withinMs).catch(() => []);
  return names.filter((name) => plainName.test(name));
}

async function ask(
  api: Api,
  { noun, network = '' }: NameQuery,
  withinMs: number,
): Promise<string[]> {
  const page = { limit: maxNames };
  const nameOf = ({ name }: { readonly name: string }): string => name;
  const idOf = ({ id }: { readonly id: string }): string => id;
  switch (noun) {
    case 'network':
      return (await api.ask('/v1/networks', page, withinMs)).networks.map(nameOf);
    case 'endpoint': {
      const place = '/v1/networks/{network}/endpoints';
      return (await api.ask(place, { network, ...page }, withinMs)).endpoints.map(nameOf);
    }
    case 'service': {
      const place = '/v1/networks/{network}/services';
      return (await api.ask(place, { network, ...page }, withinMs)).services.map(nameOf);
    }
    case 'host':
      return (await api.ask('/v1/hosts', page, withinMs)).hosts.map(idOf);
    case 'member':
      return (await api.ask('/v1/cluster/members', {}, withinMs)).members.map(idOf);
  }
}

/** Exits the process, because a pending connection would keep it running. */
export async function printNames(program: Command, words: readonly string[]): Promise<void> {
  const sought = nameQueryFor(program, words);
  if (sought === undefined) return;
  const api = new Api(findGateway(process.env, process.cwd()));
  const left = Math.max(1, limitMs - process.uptime() * 1_000);
  const names = await namesOf(api, sought, Math.floor(left));
  stdout.write(names.map((name) => `${name}\n`).join(''), () => process.exit());
}
