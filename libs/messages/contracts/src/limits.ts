// Maximum sizes of a cluster. docs/reference/limits.md lists them for users. Requests that would
// exceed one are refused before anything is written.

import { SkeinError } from '@skein/errors';

export const limits = {
  networks: 500,
  endpointsOfNetwork: 50_000,
  endpointsOfHost: 15_000,
  /** For one network on one host: a Linux bridge has 1,023 ports, and Skein uses two of them. */
  interfacesOfNetworkOnHost: 1_000,
  /** Each port of a range counts, since each is an entry in the firewall of every host that accepts it. */
  portsOfService: 1_000,
  publishedPorts: 10_000,
  /** For one endpoint, as JSON. Much larger than measured, because version 0.1 had no limit. */
  labelBytes: 65_536,
  /** For one network or service, as JSON. Its record must fit into one value of the store. */
  recordLabelBytes: 500 * 1_024,
} as const;

/** Throws if `wanted` exceeds the limit. */
export function demandWithin(
  limit: keyof typeof limits,
  wanted: number,
  { field, message }: { readonly field: string; readonly message: string },
): void {
  const most = limits[limit];
  if (wanted <= most) return;
  const text = `${message}: the limit is ${most.toLocaleString('en')}`;
  throw new SkeinError('limit_reached', text, { field, facts: { limit: most, wanted } });
}
