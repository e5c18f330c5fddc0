// Finds the rules of iptables that know containers by their addresses, as those of ufw-docker do.
// The host sees other addresses for Skein's containers, so such rules miss them. Pure.

import { hostRanges } from '@skein/dataplane';
import { containsCidr, isCatchAll, parseCidr } from '@skein/ip';

const chain = 'DOCKER-USER';
const prefixOption = / -[sd] (\S+)/g;
const lettingPass = / -j (ACCEPT|RETURN|LOG)\b/;

export interface AddressRules {
  /** The prefix that stands for containers. */
  readonly prefix: string;
  /** Skein's prefix in the same family. */
  readonly range: string;
  /** Copies of the rules for `range` that the chain lacks. */
  readonly missing: readonly { readonly position: number; readonly conditions: string }[];
}

export const mayHaveAddressRules = (listing: readonly string[]): boolean =>
  rulesIn(listing).some((rule) => / -[sd] /.test(rule));

/**
 * `listing` has the lines of `iptables -S`, and `nat` those of the table `nat`, in which the
 * runtimes masquerade their subnets.
 */
export function addressRules(
  listing: readonly string[],
  nat: readonly string[],
): AddressRules | undefined {
  const rules = rulesIn(listing);
  if (rules.every((rule) => lettingPass.test(rule))) return undefined;
  const subnets = nat.flatMap((line) => / -s (\S+) ! -o \S+ -j MASQUERADE/.exec(line)?.[1] ?? []);
  const prefixes = rules.flatMap((rule) =>
    [...rule.matchAll(prefixOption)].map(([, text]) => text),
  );
  const prefix = prefixes.find((text = '') => subnets.some((subnet) => covers(text, subnet)));
  if (prefix === undefined) return undefined;
  const range = hostRanges[prefix.includes(':') ? 'ipv6' : 'ipv4'];
  const missing = rules.flatMap((rule, at) => {
    const conditions = rule.replaceAll(` ${prefix} `, ` ${range} `);
    // A rule for all other addresses covers Skein's too, and its copy would cover the containers.
    const needsCopy = !rules.includes(conditions) && !/ ! -[sd] /.test(rule);
    return needsCopy ? { position: at + 1, conditions } : [];
  });
  return { prefix, range, missing };
}

/** Returns the command that adds the missing copies. */
export function copyingCommand(
  program: string,
  { prefix, range, missing }: AddressRules,
  isUfw: boolean,
): string {
  if (!isUfw) {
    const inserts = missing.map(
      (copy) => `${program} -I ${chain} ${copy.position}${copy.conditions}`,
    );
    return inserts.reverse().join('; ');
  }
  // ufw writes the chain again from this file.
  const file = `/etc/ufw/after${prefix.includes(':') ? '6' : ''}.rules`;
  return `sed -i '\\#^-A ${chain} .*${prefix}#{p;s#${prefix}#${range}#g}' ${file}; ufw reload`;
}

/** Returns the conditions and the target of each rule. */
function rulesIn(listing: readonly string[]): string[] {
  const start = `-A ${chain}`;
  return listing.flatMap((line) => (line.startsWith(`${start} `) ? line.slice(start.length) : []));
}

function covers(prefix: string, subnet: string): boolean {
  const [outer, inner] = [parseCidr(prefix), parseCidr(subnet)];
  return outer.ok && inner.ok && !isCatchAll(outer.value) && containsCidr(outer.value, inner.value);
}
