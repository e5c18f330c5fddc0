// Keeps Skein's chain in each iptables of the host, and finds the rules of other programs that are in the way of uplinks.

import { existsSync, realpathSync } from 'node:fs';
import { basename } from 'node:path';
import { hostLinkPrefix } from '@skein/kernel';
import { readOwnFile } from '@skein/machine';
import type { Logger } from '@skein/messaging';
import { forwardChains } from '@skein/netlink';
import { fault, type Fault } from '@skein/problems';
import {
  copyChanges,
  isUfwDockerUnused,
  knowsContainers,
  mayNeedCopies,
  needsGuard,
} from './address-rules';
import {
  dropsByPolicy,
  iptablesChanges,
  iptablesFindings,
  isOfIptables,
  nftablesFindings,
  nftablesPortFindings,
  type UplinkUse,
} from './iptables-plan';
import { findProgram, runProgram } from './programs';

export interface FirewallNeeds {
  readonly ipv4: UplinkUse;
  readonly ipv6: UplinkUse;
  /** False: Skein's chains are removed. */
  readonly mayChange: boolean;
  /** Another agent may need the chains, so they are not removed. */
  readonly isShared: boolean;
  /** The names of this agent's tables begin with it. */
  readonly netnsPrefix: string;
}

const isUsed = (use: UplinkUse): boolean => use.hasOutbound || use.hasPorts;

export async function keepFirewall(
  { ipv4, ipv6, mayChange, isShared, netnsPrefix }: FirewallNeeds,
  logger: Logger,
): Promise<Fault[]> {
  const findings: Fault[] = [];
  for (const [family, use] of [
    ['ip', ipv4],
    ['ip6', ipv6],
  ] as const) {
    for (const path of programsOf(family)) {
      const program = basename(path);
      const listing = await listingOf(path);
      if (listing.length === 0) continue;
      // The usual program gets the chain at once, since Docker may set the policy at any time.
      const isNeeded = program === `${family}tables` || dropsByPolicy(listing);
      const isWanted = mayChange && isUsed(use) && isNeeded;
      const nat = mayNeedCopies(listing) ? await listingOf(path, ['-t', 'nat']) : [];
      const containers = { nat, uplinks: isShared ? {} : (use.uplinks ?? {}) };
      const copied = mayChange && isUsed(use) ? containers : undefined;
      const copies = copyChanges(listing, copied);
      const ofChain = iptablesChanges(listing, isWanted, needsGuard(listing, copied));
      const changes = isShared && !isWanted ? [] : [...ofChain, ...copies];
      let isChanged = mayChange;
      try {
        if (changes.length > 0) {
          const input = ['*filter', ...changes, 'COMMIT', ''].join('\n');
          await runProgram(`${path}-restore`, ['-w', '--noflush'], input);
          logger.info({ program, changes }, 'changed the forwarding rules of iptables');
        }
      } catch (thrown) {
        logger.failed('change iptables', { program, fault: (thrown as Error).message });
        isChanged = false;
      }
      const current = isChanged && copies.length > 0 ? await listingOf(path) : listing;
      const isCopied = isUsed(use) && knowsContainers(current, containers);
      const hasChain = isWanted && isChanged;
      const arePortsClosed = hasChain && use.hasPorts && isUfwDockerUnused(current);
      if (arePortsClosed) findings.push(fault('firewall_closes_port.withoutDocker', { program }));
      const passing = arePortsClosed ? { ...use, hasPorts: false } : use;
      findings.push(...iptablesFindings(program, current, passing, hasChain, isCopied));
      if (isCopied && !isChanged && copyChanges(current, containers).length > 0)
        findings.push(fault('firewall_opened.addresses', { program }));
    }
  }
  const either = {
    hasOutbound: ipv4.hasOutbound || ipv6.hasOutbound,
    hasPorts: ipv4.hasPorts || ipv6.hasPorts,
  };
  if (!isUsed(either)) return findings;
  const chains = await forwardChains(hostLinkPrefix);
  findings.push(...nftablesFindings(chains, either));
  const nft = findProgram('nft');
  for (const chain of chains) {
    const [family = '', name = ''] = chain.table.split(' ');
    const ports = [
      ...(family === 'ip6' ? [] : (ipv4.ports ?? [])),
      ...(family === 'ip' ? [] : (ipv6.ports ?? [])),
    ];
    // firewalld accepts translated connections first.
    const isKnown = isOfIptables(chain) || name === 'firewalld' || name.startsWith(netnsPrefix);
    if (nft === undefined || isKnown || ports.length === 0) continue;
    // The table may be gone by now.
    const command = ['--handle', '--terse', 'list', 'table', family, name];
    const listing = await runProgram(nft, command).catch(() => []);
    findings.push(...nftablesPortFindings(chain, listing, { ...either, ports }));
  }
  return findings;
}

/** iptables refuses tables that nft has written. */
function listingOf(path: string, table: readonly string[] = []): Promise<string[]> {
  return runProgram(path, ['-w', ...table, '-S']).catch(() => []);
}

export function hasLegacyTables(family: 'ip' | 'ip6'): boolean {
  const names = `/proc/thread-self/net/${family}_tables_names`;
  return existsSync(names) && readOwnFile(names).includes('filter');
}

/** The rules of the nft and the legacy variant both apply. Each variant once, under its usual name if it has that. */
function programsOf(family: 'ip' | 'ip6'): string[] {
  // Asking the legacy variant would load its modules and create its table.
  const hasLegacy = hasLegacyTables(family);
  const byVariant = new Map<string, string>();
  for (const suffix of ['-legacy', '-nft', '']) {
    const path = findProgram(`${family}tables${suffix}`);
    if (path !== undefined) byVariant.set(realpathSync(path), path);
  }
  return [...byVariant].flatMap(([real, path]) => (hasLegacy || real.includes('nft') ? path : []));
}
