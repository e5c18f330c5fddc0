// Names the capability that a kernel lacks. For each missing module, nftables only says "No such
// file or directory". So after a refusal, the capabilities that the refused rules use are tried one
// at a time.

import type { Change } from '@skein/kernel';
import type { KernelLimits } from './share';
import { natChain, tableWith } from './tables';
import { tried } from './trials';

export interface KernelCapability {
  /** Matches the nft commands that use the capability. */
  readonly usedBy: RegExp;
  readonly family?: string;
  /** A rule that needs only this capability and those before it in the list. */
  readonly rule: string;
  readonly isNat?: true;
  /** Absent: it belongs to the core of nftables. */
  readonly module?: string;
}

/** Newer kernels refuse it in a user namespace. No feature needs it. */
export const headerWrites: KernelCapability = {
  usedBy: /\b(ether|arp|ip6?|icmp(v6)?|th|tcp|udp) \w+ set /,
  rule: 'ip ttl 1 ip ttl set 2',
};

const fib: KernelCapability = {
  module: 'nft_fib_inet',
  usedBy: /^add rule inet .* fib /,
  rule: 'fib daddr type local',
};

const capabilities: readonly KernelCapability[] = [
  { module: 'nf_tables', usedBy: /^add /, rule: 'accept' },
  ...['netdev', 'bridge'].map((family) => ({
    module: `nf_tables with the family ${family}`,
    usedBy: new RegExp(`^add \\w+ ${family} `),
    family,
    rule: 'accept',
  })),
  { module: 'nft_ct', usedBy: / (ct|notrack)\b/, rule: 'ct state new' },
  fib,
  { module: 'nft_numgen', usedBy: / numgen /, rule: 'meta mark set numgen random mod 2' },
  { module: 'nft_hash', usedBy: / jhash /, rule: 'meta mark set jhash ip saddr mod 2' },
  { module: 'nft_reject_inet', usedBy: / reject\b/, rule: 'meta mark 1 reject' },
  { module: 'nft_chain_nat', usedBy: / type nat /, rule: 'accept', isNat: true },
  { module: 'nft_nat', usedBy: / [sd]nat ip6? to /, rule: 'dnat ip to 192.0.2.1' },
  { module: 'nft_masq', usedBy: / masquerade\b/, rule: 'masquerade' },
  { module: 'nft_redir', usedBy: / redirect\b/, rule: 'redirect' },
];

/** Applies changes in a namespace for trials. Returns the kernel's error, if there is one. */
export type Attempt = (changes: readonly Change[]) => Promise<string | undefined>;

/** Without the version, a package manager may fetch the modules of a newer kernel. */
export const installModules =
  'Install linux-modules-$(uname -r) and linux-modules-extra-$(uname -r) on Ubuntu, ' +
  'or kernel-modules-extra-$(uname -r) on RHEL. An LXC guest needs the module loaded on its host';

export function lackOfModule(module: string, error: string): string {
  return `the kernel lacks the module ${module} (${error}). ${installModules}`;
}

/** Returns why the kernel refuses the capability, or undefined if it has the capability. */
async function lackOfCapability(
  { family = 'inet', rule, isNat, module }: KernelCapability,
  netns: string,
  attempt: Attempt,
): Promise<string | undefined> {
  const place = { netns, purpose: 'trial', table: `${family} skein-part` };
  const table = tableWith(place, isNat ? { prerouting: natChain(0, []) } : {});
  const chain = tried({ kind: 'chain', ...place, name: 'sk-part', rules: [rule] });
  const error = await attempt([...table.map(tried), chain]);
  if (error === undefined) return undefined;
  return module !== undefined && meansAbsence(error) ? lackOfModule(module, error) : error;
}

/**
 * Tries the capabilities that the overlay can do without. Also returns why the kernel refuses each.
 */
export async function findLimits(netns: string, attempt: Attempt) {
  const noWrites = await lackOfCapability(headerWrites, netns, attempt);
  const noFib = await lackOfCapability(fib, netns, attempt);
  const limits: KernelLimits = {
    ...(noWrites !== undefined && { lacksHeaderWrites: true }),
    ...(noFib !== undefined && { lacksFib: true }),
  };
  return { limits, refusals: { fib: noFib } };
}

/** Other errors, such as a lack of permission or of memory, say nothing about modules. */
export const meansAbsence = (error: string): boolean =>
  !error.includes('libnftables') &&
  /No such file|not supported|NOSUPPORT|Unknown device type|lacks the setting/i.test(error);

/** Returns why the kernel refuses the first capability that these nft commands use and it lacks. */
export async function lackingCapability(
  commands: readonly string[],
  netns: string,
  attempt: Attempt,
): Promise<string | undefined> {
  for (const capability of capabilities) {
    if (!commands.some((command) => capability.usedBy.test(command))) continue;
    const lack = await lackOfCapability(capability, netns, attempt);
    if (lack !== undefined) return lack;
  }
  return undefined;
}
