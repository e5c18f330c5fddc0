// Reads a table in the JSON of nftables (libnftables-json(5)), and writes the commands that open
// ports there. Pure.

import { compareAddresses, parseAddress } from '@skein/ip';
import type { Command, Wanted } from './clients';
import { all, any, gapsFor, isIpv6, isWithin, not } from './rules';
import type { Answer, Packet, Rule, Ruleset, Verdict } from './rules';

/** An expression or a statement. Only the fields that Skein reads are named. */
type Expression = string | number | readonly Expression[] | Fields;
interface Fields {
  readonly meta?: { readonly key: string };
  readonly ct?: { readonly key: string };
  readonly fib?: { readonly result: string; readonly flags: readonly string[] };
  readonly payload?: { readonly protocol?: string; readonly field?: string };
  readonly concat?: readonly Expression[];
  readonly '&'?: readonly [Expression, Expression];
  readonly set?: readonly Expression[];
  readonly elem?: { readonly val: Expression };
  readonly range?: readonly [string | number, string | number];
  readonly prefix?: { readonly addr: string; readonly len: number };
  readonly match?: { readonly op: string; readonly left: Expression; readonly right: Expression };
  readonly vmap?: { readonly key: Expression; readonly data: Expression };
  readonly limit?: { readonly inv?: boolean };
  readonly jump?: { readonly target: string };
  readonly goto?: { readonly target: string };
}

export interface NftablesChain {
  readonly family: string;
  readonly table: string;
  readonly name: string;
  readonly type?: string;
  readonly hook?: string;
  readonly policy?: string;
}

interface NamedSet {
  readonly name: string;
  readonly elem?: readonly Expression[];
}

/** An element of the list that `nft --json` prints. */
export interface NftablesObject {
  readonly table?: { readonly flags?: string | readonly string[] };
  readonly chain?: NftablesChain;
  readonly set?: NamedSet;
  readonly map?: NamedSet;
  readonly rule?: {
    readonly chain: string;
    readonly handle: number;
    readonly expr: (Fields | string)[];
  };
}

export interface NftablesRule extends Rule {
  readonly handle: number;
  readonly statements: readonly Fields[];
}

/** Returns the elements of a set, or the value itself. */
type Elements = (value: Expression) => readonly Expression[];

const isList = (value: Expression): value is readonly Expression[] => Array.isArray(value);
const fieldsOf = (value: Expression): Fields =>
  typeof value === 'object' && !isList(value) ? value : {};

/** `objects`: the table of the chain. */
export function nftablesRuleset(
  entry: NftablesChain,
  objects: readonly NftablesObject[],
): Ruleset<NftablesRule> {
  const sets = new Map(objects.map(({ set, map = set }) => [`@${map?.name}`, map?.elem ?? []]));
  const elements: Elements = (value) =>
    (typeof value === 'string' ? sets.get(value) : isList(value) ? value : fieldsOf(value).set) ?? [
      value,
    ];
  const chains = new Map<string, NftablesRule[]>();
  for (const { chain, handle, expr } of objects.flatMap(({ rule }) => rule ?? [])) {
    const rules = chains.getOrInsert(chain, []);
    // nft prints text for what it has no JSON, such as `jump { … }`. That may or may not drop.
    const hasText = expr.some((part) => typeof part === 'string');
    for (const statements of withoutVerdictMap(expr.map(fieldsOf), elements)) {
      rules.push({
        name: `the rule with the handle ${handle} in the chain ${chain}`,
        handle,
        statements,
        verdict: verdictOf(statements.at(-1) ?? {}) ?? (hasText ? { kind: 'drop' } : undefined),
        isAboutSource:
          !hasText &&
          statements.some(({ match }) =>
            JSON.stringify(match?.left ?? '').includes('"field":"saddr"'),
          ),
        matches: (packet) => all(statements.map((part) => passes(part, packet, elements))),
      });
    }
  }
  return { chains, entry: entry.name, dropsByDefault: entry.policy === 'drop' };
}

/** Returns one rule for each element of the rule's verdict map. */
function withoutVerdictMap(statements: readonly Fields[], elements: Elements): Fields[][] {
  const { vmap } = statements.at(-1) ?? {};
  if (vmap === undefined) return [[...statements]];
  return elements(vmap.data)
    .filter(isList)
    .map(([right = '', verdict = {}]) => [
      ...statements.slice(0, -1),
      { match: { op: '==', left: vmap.key, right: fieldsOf(right).elem?.val ?? right } },
      fieldsOf(verdict),
    ]);
}

function verdictOf(statement: Fields): Verdict | undefined {
  if (statement.jump) return { kind: 'jump', chain: statement.jump.target };
  if (statement.goto) return { kind: 'goto', chain: statement.goto.target };
  if ('drop' in statement || 'reject' in statement) return { kind: 'drop' };
  if ('accept' in statement) return { kind: 'accept' };
  return 'return' in statement ? { kind: 'return' } : undefined;
}

function passes(statement: Fields, packet: Packet, elements: Elements): Answer {
  const { match, limit } = statement;
  if (limit !== undefined) return limit.inv !== true;
  if (match === undefined) {
    const isAction = 'counter' in statement || 'log' in statement;
    return isAction || verdictOf(statement) !== undefined ? true : undefined;
  }
  const found = valueOf(match.left, packet);
  if (found === absent) return false;
  // Before nftables 1.1, a list after `==` means all of these flags. No packet here has several.
  const needsSeveralFlags =
    match.op !== 'in' && isList(match.right) && match.right.length > 1 && found === 'syn';
  const isEqual =
    !needsSeveralFlags && any(elements(match.right).map((element) => isIn(found, element)));
  if (match.op === '!=') return not(isEqual);
  return match.op === '==' || match.op === 'in' ? isEqual : undefined;
}

/** The packet lacks the header of the field, so no comparison matches. */
const absent = Symbol('absent');
type Value = string | number | undefined | typeof absent | readonly Value[];

function valueOf(expression: Expression, packet: Packet): Value {
  const { meta, ct, fib, payload, concat, '&': masked } = fieldsOf(expression);
  const { device, address, source, protocol, port, state } = packet;
  if (concat !== undefined) {
    const parts = concat.map((part) => valueOf(part, packet));
    return parts.includes(absent) ? absent : parts;
  }
  if (masked !== undefined) {
    const value = valueOf(masked[0], packet);
    if (value !== 'syn') return value === absent ? absent : undefined;
    return JSON.stringify(masked[1]).includes('"syn"') ? value : 0;
  }
  if (ct !== undefined) return { state, status: 'none' }[ct.key];
  if (fib !== undefined)
    return fib.result === 'type' && fib.flags.includes('daddr') ? 'local' : undefined;
  if (meta !== undefined) {
    const [nfproto, etherType] = isIpv6(packet) ? ['ipv6', 'ip6'] : ['ipv4', 'ip'];
    const ofLink = { iif: device, iifname: device, pkttype: 'host', protocol: etherType };
    return { ...ofLink, nfproto, l4proto: protocol }[meta.key];
  }
  const { protocol: header, field = '' } = payload ?? {};
  if (header === undefined || header === 'ether') return undefined;
  if (header === protocol || header === 'th') return { dport: port, flags: 'syn' }[field];
  if (header !== (isIpv6(packet) ? 'ip6' : 'ip')) return absent;
  return { saddr: source, daddr: address, protocol, nexthdr: protocol }[field];
}

function isIn(value: Value, element: Expression): Answer {
  const { elem, concat, prefix, range } = fieldsOf(element);
  if (elem !== undefined) return isIn(value, elem.val);
  if (typeof value === 'object')
    return all(value.map((part, at) => isIn(part, concat?.[at] ?? {})));
  if (value === undefined || value === absent)
    return prefix?.len === 0 && value === undefined ? true : undefined;
  if (prefix !== undefined) return isWithin(String(value), `${prefix.addr}/${prefix.len}`);
  if (range !== undefined) return compare(range[0], value) <= 0 && compare(value, range[1]) <= 0;
  if (typeof element === 'object') return value === 'syn' || value === 0 ? false : undefined;
  const isPattern = typeof element === 'string' && element.endsWith('*');
  return isPattern ? String(value).startsWith(element.slice(0, -1)) : value === element;
}

function compare(one: string | number, other: string | number): number {
  const first = parseAddress(String(one));
  const second = parseAddress(String(other));
  if (typeof one === 'number' || !first.ok || !second.ok) return Number(one) - Number(other);
  return compareAddresses(first.value, second.value);
}

export function nftablesCommands(
  { family, table }: NftablesChain,
  ruleset: Ruleset<NftablesRule>,
  wanted: readonly Wanted[],
): Command[] {
  return gapsFor(ruleset, wanted).flatMap(({ chain, index, packets, bans }) => {
    const handle = ruleset.chains.get(chain)?.[index]?.handle;
    const verb = handle === undefined ? 'add' : 'insert';
    const copies = bans.map(({ statements: expr }): Command => {
      const rule = { family, table, chain, handle, expr };
      return ['nft', '--json', JSON.stringify({ nftables: [{ [verb]: { rule } }] })];
    });
    const place = `${family} ${table} ${chain}${handle === undefined ? '' : ` handle ${handle}`}`;
    const accepts = packets.map(({ device, isForAllDevices, protocol, port }): Command => {
      const from = isForAllDevices ? '' : `iifname "${device}" `;
      return ['nft', `${verb} rule ${place} ${from}${protocol} dport ${port} accept`];
    });
    return [...copies, ...accepts];
  });
}
