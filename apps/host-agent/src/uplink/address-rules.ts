// The operator's rules in DOCKER-USER often know containers by their addresses, as those of
// ufw-docker do. The host sees other addresses for Skein's containers, so each such rule gets a
// copy for them, right after it. So does a rule in INPUT for all of Docker's bridges. Pure.

import { hostRanges } from '@skein/dataplane';
import { containsCidr, isCatchAll, parseCidr } from '@skein/ip';
import { hostLinkPrefix } from '@skein/kernel';

/** Before the target of each copy. deploy/skein-cleanup removes the rules that have it. */
const copyMark = ' -m comment --comment skein-copy';
/** iptables lists these conditions first, and in this order. */
const optionOrder = 'sdio';
/** Any bit would do: the kernel clears the mark when the packet enters the network. */
const seenBit = '0x40/0x40';
const marking = ` -o ${hostLinkPrefix}+${copyMark} -j MARK --set-xmark ${seenBit}`;
/** For Skein's own chain, which outlives a reload of ufw. */
export const dropUnmarked = `-o ${hostLinkPrefix}+ -m mark ! --mark ${seenBit} -j DROP`;
const dockersJump = '-A FORWARD -j DOCKER-USER';
const dockerBridges = ['docker0', 'docker+', 'br-+', 'br+'];
/** In INPUT, addresses may mean the LAN, and one bridge means no other network. */
const fromAnyBridge = /(?<! !) -i br-?\+(?= |$)/;

export interface Containers {
  /** The lines of `iptables -t nat -S`, in which the runtimes masquerade their subnets. */
  readonly nat: readonly string[];
  /** The uplinks of Skein's networks, by their subnets. */
  readonly uplinks: Readonly<Record<string, string>>;
}

/** `listing` has the lines of `iptables -S`. */
export const mayNeedCopies = (listing: readonly string[]): boolean =>
  [...operatorChains(listing).values()]
    .flat()
    .some((rule) => / -[sd] | -[io] (br|docker)/.test(rule));

/**
 * Returns the lines for `iptables-restore --noflush` that bring the copies up to date. Without
 * `containers`, they remove all.
 */
export function copyChanges(listing: readonly string[], containers?: Containers): string[] {
  const [input, forwarding] = [operatorChains(listing, 'INPUT'), operatorChains(listing)];
  const chains = new Map([...input, ...forwarding]);
  const wanted = new Map<string, string[]>();
  for (const [name, rules] of input)
    wanted.set(name, withCopies(rules, containers && inputVariants));
  for (const [name, rules] of forwarding) wanted.set(name, withForwardingCopies(rules, containers));
  if (needsMarking(listing, containers)) wanted.get('DOCKER-USER')?.unshift(marking);
  const isInPlace = (name: string): boolean =>
    wanted.get(name)?.join() === chains.get(name)?.join();
  const outdated = listing.filter((line) => {
    const [, name = ''] = line.split(' ');
    return line.includes(copyMark) && !(chains.has(name) && isInPlace(name));
  });
  const inserts = [...wanted].flatMap(([name, rules]) =>
    (isInPlace(name) ? [] : rules).flatMap((rule, at) =>
      rule.includes(copyMark) ? `-I ${name} ${at + 1}${rule}` : [],
    ),
  );
  return [...outdated.map((line) => line.replace('-A', '-D')), ...inserts];
}

/**
 * Each reload of ufw writes the rules of ufw-docker again, without the copies. So a rule that goes
 * with the copies marks each packet, and Skein's chain lets no new client in without that mark.
 */
function needsMarking(listing: readonly string[], containers?: Containers): boolean {
  if (!asksUfw(listing) || !listing.includes(dockersJump)) return false;
  const rules = withForwardingCopies([...operatorChains(listing).values()].flat(), containers);
  return rules.some((rule) => rule.includes(copyMark));
}

/**
 * Whether Skein's chain must drop the packets without that mark. Only a running Docker leads packets
 * to the rules of ufw-docker. Until then no packet has the mark, so only ufw lets clients in.
 */
export function needsGuard(listing: readonly string[], containers?: Containers): boolean {
  return isUfwDockerUnused(listing) ? containers !== undefined : needsMarking(listing, containers);
}

/** Whether the host has the rules of ufw-docker, and no packet is led to them. */
export const isUfwDockerUnused = (listing: readonly string[]): boolean =>
  asksUfw(listing) && !listing.includes(dockersJump);

const asksUfw = (listing: readonly string[]): boolean =>
  listing.some((line) => /^-A DOCKER-USER -j ufw6?-user-forward$/.test(line));

/** Whether the rules for forwarded traffic have copies, or need some. */
export function knowsContainers(listing: readonly string[], containers: Containers): boolean {
  const rules = [...operatorChains(listing).values()].flat();
  return [...rules, ...withForwardingCopies(rules, containers)].some((rule) =>
    rule.includes(copyMark),
  );
}

/** Returns the conditions and the target of each rule in a chain and in the chains that it calls. */
function operatorChains(listing: readonly string[], first = 'DOCKER-USER'): Map<string, string[]> {
  const declared = new Set(listing.filter((line) => line.startsWith('-N ')));
  const chains = new Map<string, string[]>([[first, []]]);
  for (const [name, rules] of chains) {
    const start = `-A ${name}`;
    for (const line of listing.filter((text) => text.startsWith(`${start} `))) {
      rules.push(line.slice(start.length));
      const target = / -[jg] (\S+)/.exec(line)?.[1] ?? '';
      if (declared.has(`-N ${target}`) && !chains.has(target)) chains.set(target, []);
    }
  }
  return chains;
}

function withForwardingCopies(rules: readonly string[], containers?: Containers): string[] {
  return withCopies(rules, containers && ((rule) => variantsOf(rule, containers)));
}

function inputVariants(rule: string): string[] {
  return [rule.replace(fromAnyBridge, ` -i ${hostLinkPrefix}+`)];
}

function withCopies(rules: readonly string[], variants?: (rule: string) => string[]): string[] {
  const own = rules.filter((rule) => !rule.includes(copyMark));
  const written = new Set(own);
  return own.flatMap((rule) => {
    // An operator may have written a copy.
    const copies = (variants?.(rule) ?? []).filter((copy) => !written.has(copy));
    return [rule, ...copies.map((copy) => copy.replace(/( -[jg] \S+.*)?$/, `${copyMark}$1`))];
  });
}

/** Returns the rule with each choice of its conditions changed to match Skein's containers. */
function variantsOf(rule: string, containers: Containers): string[] {
  const [, head = '', tail = ''] = /^((?:(?: !)? -[sdio] \S+)*)(.*)$/.exec(rule) ?? [];
  let variants: string[][] = [[]];
  for (const [given] of head.matchAll(/(?: !)? -[sdio] \S+/g)) {
    const choices = [given, ...counterpartsOf(given, containers)];
    variants = variants.flatMap((chosen) => choices.map((choice) => [...chosen, choice]));
  }
  const optionOf = (text: string): number =>
    optionOrder.indexOf(text.charAt(text.indexOf('-') + 1));
  return variants
    .filter((conditions) => new Set(conditions.map(optionOf)).size === conditions.length)
    .map((conditions) => conditions.sort((one, other) => optionOf(one) - optionOf(other)))
    .map((conditions) => `${conditions.join('')}${tail}`);
}

/**
 * Skein's containers count like those on Docker's default bridge. A condition with `!` has no
 * counterpart, since that would match Docker's containers.
 */
function counterpartsOf(condition: string, { nat, uplinks }: Containers): string[] {
  const [, option = '', value = ''] = condition.split(' ');
  const masquerading = nat.filter((line) => / -s \S+ ! -o \S+ -j MASQUERADE/.test(line));
  const ofBridge = masquerading.find((line) => line.includes(' docker0 ')) ?? masquerading[0];
  if (option === '!') return [];
  if (dockerBridges.includes(value)) return [` ${option} ${hostLinkPrefix}+`];
  if (covers(value, / -s (\S+)/.exec(ofBridge ?? '')?.[1] ?? ''))
    return [` ${option} ${hostRanges[value.includes(':') ? 'ipv6' : 'ipv4']}`];
  return Object.hasOwn(uplinks, value)
    ? [` ${option === '-s' ? '-i' : '-o'} ${uplinks[value]}`]
    : [];
}

function covers(prefix: string, subnet: string): boolean {
  const [outer, inner] = [parseCidr(prefix), parseCidr(subnet)];
  if (!outer.ok || !inner.ok) return false;
  return !isCatchAll(outer.value) && containsCidr(outer.value, inner.value);
}
