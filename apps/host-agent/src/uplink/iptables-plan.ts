// Decides what Skein adds to a filter table of iptables, and what it tells the operator about it. Pure.
//
// An accept in Skein's own nftables table can't undo a drop in another table. So Skein adds a chain at the very end of FORWARD. That
// overrides only the policy, which Docker and ufw set to DROP. Every rule of the operator comes first.

import { hostLinkPrefix } from '@skein/kernel';
import { formatPort, type SharedPort } from '@skein/share';
import { copyingCommand, type AddressRules } from './address-rules';
import { asIptables } from './nftables-rules';
import { portVerdicts, type NamedRule } from './port-rules';

const chain = 'SKEIN-FORWARD';
const jump = `-A FORWARD -j ${chain}`;
/** Leaves room for other faults in a heartbeat. */
const maxNamedPorts = 8;
export const uplinks = `${hostLinkPrefix}+`;

/** The lines of `iptables -S`. */
export type Listing = readonly string[];

export interface FirewallFinding {
  readonly code:
    | 'firewall_blocks'
    | 'firewall_may_block'
    | 'firewall_opened'
    | 'firewall_closes_port';
  /** If no client reaches a port of this service. */
  readonly serviceId?: string;
  readonly message: string;
}

const rulesOf = (listing: Listing, name: string): string[] =>
  listing.filter((line) => line.startsWith(`-A ${name} `));

export const dropsByPolicy = (listing: Listing): boolean => listing.includes('-P FORWARD DROP');

/** The input for `iptables-restore --noflush`. Empty if nothing must change. */
export function iptablesChanges(listing: Listing, isWanted: boolean): string[] {
  const forward = rulesOf(listing, 'FORWARD');
  const jumps = forward.filter((line) => line === jump);
  const withoutJumps = [`:${chain} - [0:0]`, ...jumps.map(() => `-D FORWARD -j ${chain}`)];
  const table = (lines: string[]): string[] => ['*filter', ...lines, 'COMMIT'];
  if (!isWanted)
    return listing.includes(`-N ${chain}`) ? table([...withoutJumps, `-X ${chain}`]) : [];
  // Before release 28, only the policy keeps Docker's networks closed.
  const ofDocker = forward.flatMap(
    (line) => /^-A FORWARD -o ([\w.-]+) -j DOCKER$/.exec(line)?.[1] ?? [],
  );
  const rules = [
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
  return isInPlace ? [] : table([...withoutJumps, ...rules, jump]);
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
  const findings = verdicts.flatMap(
    ({ serviceId, service, port, rule, isPartly }): FirewallFinding[] => {
      if (rule === undefined) return [];
      const { text, remedy } = named(rule);
      const message = `\`${text}\` blocks ${isPartly ? 'some connections to ' : ''}the port ${formatPort(port)} of ${service}: to open it, ${remedy}`;
      return [{ code: 'firewall_closes_port', message, ...(!isPartly && { serviceId }) }];
    },
  );
  return {
    findings: findings.slice(0, maxNamedPorts),
    areAccepted: verdicts.every(({ isAccepted }) => isAccepted),
  };
}

/** `hasChain`: Skein's chain is in place. */
export function iptablesFindings(
  program: string,
  listing: Listing,
  use: UplinkUse,
  hasChain: boolean,
  byAddress?: AddressRules,
): FirewallFinding[] {
  const isUfw = listing.some((line) => /^-A FORWARD -j ufw6?-before-forward$/.test(line));
  // Docker sets the policy to protect its own networks, not because the operator wants the host closed.
  const isOfDocker =
    !isUfw && listing.includes('-N DOCKER-USER') && !listing.includes('-P INPUT DROP');
  const { findings: ofPorts, areAccepted } = portFindings(listing, use, (rule) => ({
    text: `${program} ${rule}`,
    // ufw would write the rule again.
    remedy: rule.startsWith('-A ufw')
      ? 'find it with `ufw status numbered`, and delete it'
      : `run \`${program} -D ${rule.slice('-A '.length)}\``,
  }));
  const sides = [
    { side: '-i', way: 'in', traffic: 'outbound traffic', isUsed: use.hasOutbound },
    { side: '-o', way: 'out', traffic: 'published ports', isUsed: use.hasPorts && !areAccepted },
  ] as const;
  const ofAll = sides.flatMap(({ side, way, traffic, isUsed }): FirewallFinding[] => {
    const verdict = verdictIn(listing, 'FORWARD', side);
    if (!isUsed || (verdict?.accepts ?? !dropsByPolicy(listing))) return [];
    // ufw accepts replies by itself. It takes no rule that differs from another only in its action.
    const denial = /^-A ufw6?-user-forward -[io] \S+ -j (DROP|REJECT)/.exec(
      verdict?.rule ?? '',
    )?.[1];
    const action = denial ? `delete ${denial === 'DROP' ? 'deny' : 'reject'}` : 'allow';
    const allow = isUfw
      ? `ufw route ${action} ${way} on ${uplinks}`
      : sides.map((each) => `${program} -I FORWARD ${each.side} ${uplinks} -j ACCEPT`).join('; ');
    if (verdict !== undefined || !hasChain) {
      const rule = `${program} ${verdict?.rule ?? '-P FORWARD DROP'}`;
      return [
        { code: 'firewall_blocks', message: `\`${rule}\` blocks ${traffic}: run \`${allow}\`` },
      ];
    }
    // Rules that know containers by their addresses must decide, and the advice would bypass them.
    if (isOfDocker || byAddress) return [];
    const message = `Skein lets ${traffic} pass the DROP policy of ${isUfw ? 'ufw' : program}: run \`${allow}\` to confirm it, or set SKEIN_IPTABLES=false`;
    return [{ code: 'firewall_opened', message }];
  });
  const ofAddresses = byAddress ? addressFindings(program, listing, byAddress, isUfw) : [];
  return [...ofAll, ...ofPorts, ...ofAddresses];
}

function addressFindings(
  program: string,
  listing: Listing,
  byAddress: AddressRules,
  isUfw: boolean,
): FirewallFinding[] {
  const { prefix, range, missing } = byAddress;
  const rules = `the rules of ${program} in DOCKER-USER`;
  const messages = [];
  if (missing.length > 0) {
    const command = copyingCommand(program, byAddress, isUfw);
    messages.push(
      `${rules} know containers as ${prefix}, and miss those of Skein, which the host sees as ${range}: run \`${command}\`${isUfw ? '' : ', and save the rules'}`,
    );
  }
  // ufw-docker asks the rules of `ufw route` first.
  const asksUfw = listing.includes('-A DOCKER-USER -j ufw-user-forward');
  if (asksUfw && listing.includes(`-A ufw-user-forward -o ${uplinks} -j ACCEPT`)) {
    const allowance = `allow out on ${uplinks}`;
    messages.push(
      `\`ufw route ${allowance}\` lets all published ports pass ${rules}: run \`ufw route delete ${allowance}\``,
    );
  }
  return messages.map((message) => ({ code: 'firewall_opened', message }));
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
): FirewallFinding[] {
  const rules = asIptables(table, name, listing);
  return portFindings([...rules.keys()], use, (rule) => rules.get(rule) as NamedRule).findings;
}

/** Skein changes no table of another program in nftables: that program would undo it. */
export function nftablesFindings(
  chains: readonly ForwardChain[],
  use: UplinkUse,
): FirewallFinding[] {
  const findings = chains.flatMap((chain): FirewallFinding[] => {
    const { table, name, dropsByPolicy, hasWord: knowsUplinks } = chain;
    if (knowsUplinks || isOfIptables(chain) || !(use.hasOutbound || use.hasPorts)) return [];
    if (table === 'inet firewalld') {
      const allow = `run \`firewall-cmd --permanent --zone=trusted --add-interface=${uplinks}; firewall-cmd --reload\``;
      return use.hasOutbound
        ? [{ code: 'firewall_blocks', message: `firewalld rejects outbound traffic: ${allow}` }]
        : [
            {
              code: 'firewall_opened',
              message: `published ports pass firewalld, whatever its zones allow: ${allow} to confirm it`,
            },
          ];
    }
    if (!dropsByPolicy) return [];
    const allow = ['iifname', 'oifname'].map(
      (side) => `insert rule ${table} ${name} ${side} "${hostLinkPrefix}*" accept`,
    );
    const message = `the policy of the nftables chain ${table} ${name} drops forwarded packets: run \`nft '${allow.join('; ')}'\`, and add that to its file`;
    return [{ code: 'firewall_may_block', message }];
  });
  return [...new Map(findings.map((each) => [each.message, each])).values()];
}
