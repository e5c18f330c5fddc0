// Parses the output of `nft list table`, with numeric priorities, into the table's chains, sets, elements and counters.

import { formatAddress, parseAddress } from '@skein/ip';
import type { Chain, FirewallObject, Hook } from '@skein/kernel';

interface Named {
  readonly netns: string;
  readonly table: string;
  readonly name: string;
}

export function parseListing(netns: string, table: string, listing: string): FirewallObject[] {
  const blocks = listing.matchAll(/^\t(chain|set|map|counter) (\S+) \{\n((?:\t\t.*\n)*)\t\}/gm);
  return [...blocks].flatMap(([, keyword, name = '', body = '']): FirewallObject[] => {
    const named = { netns, table, name: unquoted(name) };
    if (keyword === 'chain') return [chainOf(named, body)];
    if (keyword !== 'counter') return setOf(named, body);
    const [, packets, bytes] = /packets (\d+) bytes (\d+)/.exec(body) ?? [];
    return [
      { kind: 'counter', ...named, counted: { packets: Number(packets), bytes: Number(bytes) } },
    ];
  });
}

const unquoted = (text: string): string => text.replaceAll('"', '');

function chainOf(named: Named, body: string): Chain {
  const lines = body.split('\n').map((line) => line.trim());
  const [first = '', ...rest] = lines.filter((line) => line !== '' && !line.startsWith('comment '));
  const hook = hookIn(first);
  if (hook !== undefined) return { kind: 'chain', ...named, hook, rules: rest };
  return { kind: 'chain', ...named, rules: first === '' ? [] : [first, ...rest] };
}

function hookIn(line: string): Hook | undefined {
  const [, type, name = '', devices = '', priority, policy = 'accept'] =
    /^type (\S+) hook (\S+) (.*?) ?priority (-?\d+);(?: policy (\w+);)?/.exec(line) ?? [];
  if (type === undefined) return undefined;
  // `device "a"` or `devices = { a }`, depending on the releases of nft and Linux.
  const device = unquoted(devices.replace(/^devices = \{|^device |\}$/g, '')).trim();
  return { type, name, priority: Number(priority), policy, ...(device === '' ? {} : { device }) };
}

function setOf(named: Named, body: string): FirewallObject[] {
  const { netns, table, name } = named;
  const type = /^\t\ttype(?:of)? (.*)$/m.exec(body)?.[1] ?? '';
  // Elements that expire are the set's `content`.
  if (/^\t\tflags .*timeout/m.test(body))
    return [{ kind: 'set', ...named, type, hasTimeouts: true }];
  const elements =
    /elements = \{([^}]*)\}/.exec(body.replaceAll(/ comment "[^"]*"/g, ''))?.[1]?.split(',') ?? [];
  return [
    { kind: 'set', ...named, type },
    ...elements.map((element): FirewallObject => {
      const [key = '', data] = unquoted(element).trim().split(' : ');
      const isCounter = type.endsWith(' : counter');
      const value = data && (isCounter ? { counter: data } : { value: canonical(data) });
      return { kind: 'element', netns, table, set: name, key: canonical(key), ...value };
    }),
  ];
}

function canonical(text: string): string {
  const fields = text.split(' . ').map((field) => {
    const parsed = parseAddress(field);
    return parsed.ok ? formatAddress(parsed.value) : field;
  });
  return fields.join(' . ');
}
