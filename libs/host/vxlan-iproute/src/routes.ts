// The host's own routes, whose prefixes no network may use: from the main table, for both address families, without
// the default route and those that every host has.

import { cidr, cidrText, containsCidr, parseAddress, parseCidr, type Cidr } from '@skein/ip';
import { parseArrays } from './parse';
import { runCommand } from './run-command';

/** A host with more, for example a full internet routing table, has a route to everything anyway. */
export const maxHostRoutes = 256;

/** Loopback, link-local and multicast, which networks can't use in any case. */
const ofEveryHost = ['127.0.0.0/8', '169.254.0.0/16', '224.0.0.0/4', 'fe80::/10', 'ff00::/8'].map(
  cidr,
);

/** Canonical prefixes, each once. Null if they could not be read. */
export async function hostRoutes(): Promise<string[] | null> {
  const input = 'route show table main\n';
  const read = await Promise.all(
    ['-4', '-6'].map((family) => runCommand(['ip', '-j', family, '-batch', '-'], input)),
  );
  if (read.some(({ exitCode }) => exitCode !== 0)) return null;
  try {
    return routesOf(read.flatMap(({ stdout }) => parseArrays(stdout)));
  } catch {
    // The output of ip can't be parsed.
    return null;
  }
}

/** From the output of `ip -j route`. */
export function routesOf(items: readonly Readonly<Record<string, unknown>>[]): string[] {
  const found = new Set<string>();
  for (const { dst, type } of items) {
    if (typeof dst !== 'string' || (type !== undefined && type !== 'unicast')) continue;
    const prefix = prefixOf(dst);
    if (prefix === null || prefix.prefixLength === 0) continue;
    if (ofEveryHost.some((one) => containsCidr(one, prefix))) continue;
    found.add(cidrText(prefix));
  }
  return [...found].sort().slice(0, maxHostRoutes);
}

function prefixOf(text: string): Cidr | null {
  if (text.includes('/')) {
    const parsed = parseCidr(text);
    return parsed.ok ? parsed.value : null;
  }
  const parsed = parseAddress(text);
  if (!parsed.ok) return null;
  const { family, value } = parsed.value;
  return { family, value, prefixLength: family === 4 ? 32 : 128 };
}
