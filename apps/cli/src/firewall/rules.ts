// Follows the first packet of a connection through the chains of iptables or nftables, and finds
// where a rule must go to let it in. Pure.

import { contains, parseAddress, parseCidr } from '@skein/ip';

export interface Packet {
  readonly device: string;
  /** The address of this machine that it goes to. */
  readonly address: string;
  /** Absent: any client that no rule knows by its address. */
  readonly source?: string | undefined;
  readonly protocol: string;
  readonly port: number;
  /** As connection tracking calls it. */
  readonly state: 'new' | 'untracked';
}

/** Undefined: it depends on something that the packet does not tell. */
export type Answer = boolean | undefined;

export type Verdict =
  | { readonly kind: 'accept' | 'drop' | 'return' }
  | { readonly kind: 'jump' | 'goto'; readonly chain: string };

export interface Rule {
  /** For messages. */
  readonly name: string;
  readonly verdict: Verdict | undefined;
  readonly isAboutSource: boolean;
  matches(packet: Packet): Answer;
}

export interface Ruleset<Own extends Rule = Rule> {
  readonly chains: ReadonlyMap<string, readonly Own[]>;
  /** The chain that the kernel calls. */
  readonly entry: string;
  readonly dropsByDefault: boolean;
}

/** The position of a rule, or the end of its chain. */
export interface Position {
  readonly chain: string;
  readonly index: number;
}

export const all = (answers: readonly Answer[]): Answer =>
  answers.includes(false) ? false : answers.includes(undefined) ? undefined : true;
export const any = (answers: readonly Answer[]): Answer => not(all(answers.map(not)));
export const not = (answer: Answer): Answer => (answer === undefined ? undefined : !answer);
export const isIpv6 = ({ address }: Pick<Packet, 'address'>): boolean => address.includes(':');

/** `range`: an address or a prefix. */
export function isWithin(text: string | undefined, range: string): Answer {
  const length = range.includes(':') ? 128 : 32;
  const prefix = parseCidr(range.includes('/') ? range : `${range}/${length}`);
  if (prefix.ok && range.endsWith('/0') && text === undefined) return true;
  const parsed = parseAddress(text ?? '');
  return prefix.ok && parsed.ok ? contains(prefix.value, parsed.value) : undefined;
}

export interface Trace {
  /** From the entry to the rule that drops the packet. Undefined: the packet passes. */
  readonly drop: readonly Position[] | undefined;
  /** Rules that may drop it for other reasons than its source. */
  readonly unsure: readonly Rule[];
}

/** A rule that may or may not match counts as one that does not. */
export function trace({ chains, entry, dropsByDefault }: Ruleset, packet: Packet): Trace {
  const unsure: Rule[] = [];
  type End = { readonly kind: 'accept' | 'drop' | 'return'; readonly path: Position[] };
  const follow = (chain: string): End => {
    const rules = chains.get(chain) ?? [];
    for (const [index, rule] of rules.entries()) {
      const { verdict } = rule;
      const answer = rule.matches(packet);
      if (answer === undefined && verdict?.kind === 'drop' && !rule.isAboutSource)
        unsure.push(rule);
      if (answer !== true || verdict === undefined) continue;
      const end = 'chain' in verdict ? follow(verdict.chain) : { kind: verdict.kind, path: [] };
      if (end.kind === 'return' && verdict.kind === 'jump') continue;
      return { kind: end.kind, path: [{ chain, index }, ...end.path] };
    }
    return { kind: 'return', path: [{ chain, index: rules.length }] };
  };
  const { kind, path } = follow(entry);
  const isDropped = kind === 'drop' || (kind === 'return' && dropsByDefault);
  return { drop: isDropped ? path : undefined, unsure };
}

/** A place for rules that accept packets. */
export interface Gap<Own extends Rule, Wanted extends Packet> extends Position {
  readonly packets: readonly Wanted[];
  /** Later rules that drop some clients. They must be repeated before the new ones. */
  readonly bans: readonly Own[];
}

/**
 * Returns the last places at which the dropped packets can be accepted, so that all earlier rules
 * still apply. A change at one place does not move those after it in the list.
 */
export function gapsFor<Own extends Rule, Wanted extends Packet>(
  ruleset: Ruleset<Own>,
  wanted: readonly Wanted[],
): Gap<Own, Wanted>[] {
  const { chains } = ruleset;
  const verdicts = [...chains.values()].flat().map(({ verdict }) => verdict);
  const isShared = ({ chain }: Position): boolean =>
    verdicts.filter((verdict) => verdict && 'chain' in verdict && verdict.chain === chain).length >
    1;
  const gaps = new Map<string, Gap<Own, Wanted>>();
  for (const packet of wanted) {
    const path = trace(ruleset, packet).drop ?? [];
    // Bans may lead to a shared chain too, such as one that logs and drops.
    const shared = path.findIndex(isShared);
    const own = shared < 0 ? path : path.slice(0, shared);
    const last = own.at(-1);
    if (last === undefined) continue;
    const bans = own
      .flatMap(({ chain, index }) => chains.get(chain)?.slice(index + 1) ?? [])
      .filter((rule) => isBan(rule, ruleset, packet));
    const key = `${last.chain} ${last.index}`;
    const known = gaps.get(key);
    gaps.set(key, {
      ...last,
      packets: [...(known?.packets ?? []), packet],
      bans: [...new Set([...(known?.bans ?? []), ...bans])],
    });
  }
  return [...gaps.values()].sort((one, other) => other.index - one.index);
}

export function isBan(rule: Rule, { chains }: Pick<Ruleset, 'chains'>, packet: Packet): boolean {
  const { verdict, isAboutSource } = rule;
  if (verdict === undefined || rule.matches(packet) === false) return false;
  if (!isAboutSource) return verdict.kind === 'jump' && isBanList(chains.get(verdict.chain) ?? []);
  if (!('chain' in verdict)) return verdict.kind === 'drop';
  return trace({ chains, entry: verdict.chain, dropsByDefault: false }, packet).drop !== undefined;
}

/** As a chain of fail2ban. One that accepts anything must not be moved before a rule that drops. */
function isBanList(rules: readonly Rule[]): boolean {
  const bans = rules.filter(({ verdict }) => verdict !== undefined && verdict.kind !== 'return');
  const dropsSource = (rule: Rule): boolean => rule.isAboutSource && rule.verdict?.kind === 'drop';
  return bans.length > 0 && bans.every(dropsSource);
}
