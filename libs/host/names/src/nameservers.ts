// Reads the host's nameservers and search domains from the text of its resolv.conf (resolv.conf(5)).

import { formatAddress, parseAddress } from '@skein/ip';

/** The number that resolvers use (MAXNS of resolv.h). */
export const maxNameservers = 3;

/**
 * In order, without duplicates. `own`: addresses of this host's Skein resolvers, which must not forward to
 * themselves. Ignores malformed lines.
 */
export function nameserversOf(text: string, own: ReadonlySet<string>): string[] {
  const found = new Set<string>();
  for (const line of text.split('\n')) {
    const named = /^\s*nameserver\s+(\S+)/.exec(line)?.[1];
    // A link-local address includes its interface: `fe80::1%eth0`.
    const [plain = '', scope] = named?.split('%') ?? [];
    const parsed = parseAddress(plain);
    if (!parsed.ok) continue;
    const server = formatAddress(parsed.value);
    if (!own.has(server)) found.add(scope === undefined ? server : `${server}%${scope}`);
  }
  return [...found].slice(0, maxNameservers);
}

/** The last line with `search` or `domain` counts. */
export function searchDomainsOf(text: string): string[] {
  const lines = [...text.matchAll(/^[ \t]*(?:search|domain)[ \t]+([^#;\n]*)/gm)];
  return (lines.at(-1)?.[1] ?? '').split(/\s+/).filter((name) => name !== '' && name !== '.');
}
