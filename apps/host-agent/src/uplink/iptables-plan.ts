// Decides what Skein adds to a filter table of iptables, and what it tells the operator about it. Pure.
//
// An accept in Skein's own nftables table can't undo a drop in another table. So Skein adds a chain at the very end of FORWARD. That
// overrides only the policy, which Docker and ufw set to DROP. Every rule of the operator comes first.

import { noNetwork } from '@skein/contracts';
import { hostLinkPrefix } from '@skein/kernel';
import { fault, type Fault } from '@skein/problems';
import { formatPort, type SharedPort } from '@skein/share';
import { dropUnmarked } from './address-rules';
import { asIptables } from './nftables-rules';
import { portVerdicts, type NamedRule } from './port-rules';

const chain = 'SKEIN-FORWARD';
const jump = `-A FORWARD -j ${chain}`;
/** Leaves room for other faults in a heartbeat. */
const maxNamedPorts = 8;
export const uplinks = `${hostLinkPrefix}+`;

/** The lines of `iptables -S`. */
export type Listing = readonly string[];

const rulesOf = (listing: Listing, name: string): string[] =>
  listing.filter((line) => line.startsWith(`-A ${name} `));

export const dropsByPolicy = (listing: Listing): boolean => listing.includes('-P FORWARD DROP');

/** The lines for `iptables-restore --noflush`. Empty if nothing must change. */
export function iptablesChanges(listing: Listing, isWanted: boolean, isMarked = false): string[] {
  const forward = rulesOf(listing, 'FORWARD');
  const jumps = forward.filter((line) => line === jump);
  const withoutJumps = [`:${chain} - [0:0]`, ...jumps.map(() => `-D FORWARD -j ${chain}`)];
  if (!isWanted) return listing.includes(`-N ${chain}`) ? [...withoutJumps, `-X ${chain}`] : [];
  // Before release 28, only the policy keeps Docker's networks closed.
  const ofDocker = forward.flatMap(
    (line) => /^-A FORWARD -o ([\w.-]+) -j DOCKER$/.exec(line)?.[1] ?? [],
  );
  const rules = [
    ...(isMarked ? [dropUnmarked] : []),
    ...ofDocker.map((bridge) => `-o ${bridge} -j RETURN`),
    `-i ${uplinks} -j ACCEPT`,
    // Skein's own table admits only replies and published ports. A match of the connection's state
    // would not survive `nft list ruleset` in a form that iptables reads.
    `-o ${uplinks} -j ACCEPT`,
  ].map((rule) => `-A ${chain} ${rule}`);
  const isInPlace =
    jumps.length === 1 &&
    forward.at(-1) === jump &&
    rulesOf(listing, chain).join() === rules.join();
  return isInPlace ? [] : [...withoutJumps, ...rules, jump];
}

type Verdict = { readonly rule: string; readonly accepts: boolean };

/**
 * The rule that decides about all packets from the uplinks (`-i`) or to them (`-o`). Undefined: the policy does. Rules with other
 * conditions are for some packets only: see port-rules.ts.
 */
function verdictIn(listing: Listing, name: string, side: '-i' | '-o'): Verdict | undefined {
  for (const rule of rulesOf(listing, name)) {
    const plain = rule
      .replace(` ${side} ${uplinks}`, '')
      .replace(/ -m comment --comment ("[^"]*"|\S+)/, '');
    const target = /^-A \S+ -[jg] (\S+)/.exec(plain)?.[1];
    if (target === undefined || target === chain) continue;
    if (target === 'RETURN') return undefined;
    if (['ACCEPT', 'DROP', 'REJECT'].includes(target))
      return { rule, accepts: target === 'ACCEPT' };
    // The kernel refuses loops of chains.
    const verdict = verdictIn(listing, target, side);
    if (verdict !== undefined) return verdict;
  }
  return undefined;
}

export interface UplinkUse {
  readonly hasOutbound: boolean;
  readonly hasPorts: boolean;
  /** The uplinks of the networks, by their subnets. */
  readonly uplinks?: Readonly<Record<string, string>>;
  /** The published ports that this host accepts. */
  readonly ports?: readonly { serviceId: string; service: string; port: SharedPort }[];
}

/** Also tells whether the operator's rules accept each port, so that neither the policy nor a later rule matters. */
function portFindings(
  listing: Listing,
  { ports = [] }: UplinkUse,
  named: (rule: string) => NamedRule,
) {
  if (ports.length === 0) return { findings: [], areAccepted: false };
  const verdictOf = portVerdicts(listing, chain);
  const verdicts = ports.map((each) => ({ ...each, ...verdictOf(each.port) }));
  const findings = verdicts.flatMap(({ serviceId, service, port, rule, isPartly }): Fault[] => {
    if (rule === undefined) return [];
    const { text, command, keeper } = named(rule);
    const part = isPartly ? 'some connections to ' : '';
    const values = { rule: text, part, port: formatPort(port), service, command };
    // The service is named only if no client reaches its port.
    const about = { vni: noNetwork, port: port.port, ...(!isPartly && { serviceId }) };
    return [fault(`firewall_closes_port.${keeper}`, values, about)];
  });
  return {
    findings: findings.slice(0, maxNamedPorts),
    areAccepted: verdicts.every(({ isAccepted }) => isAccepted),
  };
}

/** `hasChain`: Skein's chain is in place. `hasCopies`: rules know containers by their addresses. */
export function iptablesFindings(
  program: string,
  listing: Listing,
  use: UplinkUse,
  hasChain: boolean,
  hasCopies = false,
): Fault[] {
  const isUfw = listing.some((line) => /^-A FORWARD -j ufw6?-before-forward$/.test(line));
  // Docker sets the policy to protect its own networks, not because the operator wants the host closed.
  const isOfDocker =
    !isUfw && listing.includes('-N DOCKER-USER') && !listing.includes('-P INPUT DROP');
  const { findings: ofPorts, areAccepted } = portFindings(listing, use, (rule) => ({
    text: `${program} ${rule}`,
    command: `${program} -D ${rule.slice('-A '.length)}`,
    keeper: rule.startsWith('-A ufw') ? 'ufw' : 'iptables',
  }));
  const sides = [
    { side: '-i', way: 'in', traffic: 'outbound traffic', isUsed: use.hasOutbound },
    { side: '-o', way: 'out', traffic: 'published ports', isUsed: use.hasPorts && !areAccepted },
  ] as const;
  const ofAll = sides.flatMap(({ side, way, traffic, isUsed }): Fault[] => {
    const verdict = verdictIn(listing, 'FORWARD', side);
    if (!isUsed || (verdict?.accepts ?? !dropsByPolicy(listing))) return [];
    // ufw accepts replies by itself. It takes no rule that differs from another only in its action.
    const denial = /^-A ufw6?-user-forward -[io] \S+ -j (DROP|REJECT)/.exec(
      verdict?.rule ?? '',
    )?.[1];
    const action = denial ? `delete ${denial === 'DROP' ? 'deny' : 'reject'}` : 'allow';
    const command = sides
      .map((both) => `${program} -I FORWARD ${both.side} ${uplinks} -j ACCEPT`)
      .join('; ');
    const values = { traffic, program, command, action, way, uplinks };
    if (verdict !== undefined || !hasChain) {
      const rule = `${program} ${verdict?.rule ?? '-P FORWARD DROP'}`;
      const id = isUfw ? 'firewall_blocks.ufw' : 'firewall_blocks.iptables';
      return [fault(id, { ...values, rule })];
    }
    // Rules that know containers by their addresses must decide, and the advice would bypass them.
    if (isOfDocker || hasCopies) return [];
    return [fault(isUfw ? 'firewall_opened.ufw' : 'firewall_opened.iptables', values)];
  });
  // ufw-docker asks the rules of `ufw route` first.
  const asksUfw = hasCopies && listing.includes('-A DOCKER-USER -j ufw-user-forward');
  const isOpen = asksUfw && listing.includes(`-A ufw-user-forward -o ${uplinks} -j ACCEPT`);
  const ofRoute = isOpen ? [fault('firewall_opened.ufwRoute', { program, uplinks })] : [];
  return [...ofAll, ...ofPorts, ...ofRoute];
}

/** A base chain of nftables at the forward hook. */
export interface ForwardChain {
  /** With its family. */
  readonly table: string;
  readonly name: string;
  readonly dropsByPolicy: boolean;
  /** A rule of its table names the uplinks. */
  readonly hasWord: boolean;
}

export const isOfIptables = ({ table, name }: ForwardChain): boolean =>
  /^ip6? filter$/.test(table) && name === 'FORWARD';

/** `listing`: the chain's table, with handles. */
export function nftablesPortFindings(
  { table, name }: ForwardChain,
  listing: Listing,
  use: UplinkUse,
): Fault[] {
  const rules = asIptables(table, name, listing);
  return portFindings([...rules.keys()], use, (rule) => rules.get(rule) as NamedRule).findings;
}

/** Skein changes no table of another program in nftables: that program would undo it. */
export function nftablesFindings(chains: readonly ForwardChain[], use: UplinkUse): Fault[] {
  const findings = chains.flatMap((chain): Fault[] => {
    const { table, name, dropsByPolicy, hasWord: knowsUplinks } = chain;
    if (knowsUplinks || isOfIptables(chain) || !(use.hasOutbound || use.hasPorts)) return [];
    if (table === 'inet firewalld') {
      const id = use.hasOutbound ? 'firewall_blocks.firewalld' : 'firewall_opened.firewalld';
      return [fault(id, { uplinks })];
    }
    if (!dropsByPolicy) return [];
    const allow = ['iifname', 'oifname'].map(
      (side) => `insert rule ${table} ${name} ${side} "${hostLinkPrefix}*" accept`,
    );
    return [fault('firewall_may_block', { table, name, rules: allow.join('; ') })];
  });
  return [...new Map(findings.map((each) => [each.message, each])).values()];
}
