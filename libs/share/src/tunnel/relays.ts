// Chooses the relay of a pair of hosts, from what both have measured. Both must use the same one,
// since a host accepts the relayed packets of a peer from only one relay.

import * as z from 'zod';

/** Each host pings all relays, and reports on each. */
export const maxReportedRelays = 16;
export const maxOtherAddresses = 4;

export const relayPathSchema = z.object({
  host: z.string().max(64),
  /** `none`: the relay is silent. */
  via: z.enum(['udp', 'tcp', 'none']),
  /** The shortest round trip so far, in steps of `rttStepMs`. Absent: not measured yet. */
  rttMs: z.int().min(0).max(60_000).optional(),
});
export type RelayPath = z.output<typeof relayPathSchema>;

/** A change of relay loses a few packets, so a small difference must not cause one. */
export const rttStepMs = 20;

export const measuredPathsSchema = z.object({
  /** The other addresses of the link with its VTEP. */
  addresses: z.array(z.union([z.ipv4(), z.ipv6()])).max(maxOtherAddresses),
  /** How it reaches the relays of other sites. */
  relays: z.array(relayPathSchema).max(maxReportedRelays),
});
export type MeasuredPaths = z.output<typeof measuredPathsSchema>;

interface MeasuringHost {
  readonly id: string;
  readonly state: 'up' | 'down';
  readonly isRelay?: true | undefined;
  readonly paths?: MeasuredPaths | undefined;
}

export const pathToRelay = (from: MeasuringHost, relayId: string): RelayPath | undefined =>
  from.paths?.relays.find(({ host }) => host === relayId);

/** In milliseconds of a round trip. Each is more than all that come before it, on both legs. */
const penalties = { noRoundTrip: 1_000, tcp: 10_000, down: 100_000, silent: 1_000_000 };

/** Two relays judge their path alike, so that neither uses the other while it is relayed itself. */
function isSilent(host: MeasuringHost, relay: MeasuringHost): boolean {
  const ofRelay = host.isRelay && pathToRelay(relay, host.id);
  return pathToRelay(host, relay.id)?.via === 'none' || ofRelay?.via === 'none';
}

/** The kernel of a relay forwards without its agent too (P4), so a measurement counts first. */
function distance(host: MeasuringHost, relay: MeasuringHost): number {
  if (isSilent(host, relay)) return penalties.silent;
  const path = pathToRelay(host, relay.id);
  if (path === undefined) return relay.state === 'up' ? penalties.noRoundTrip : penalties.down;
  return (path.rttMs ?? penalties.noRoundTrip) + (path.via === 'tcp' ? penalties.tcp : 0);
}

/**
 * `relays` are sorted by id. Undefined if there is none, or if one of the two relays for the other.
 */
export function relayFor(
  one: MeasuringHost,
  other: MeasuringHost,
  relays: readonly MeasuringHost[],
): string | undefined {
  if (one.isRelay && !isSilent(other, one)) return undefined;
  if (other.isRelay && !isSilent(one, other)) return undefined;
  let best: { id: string; sum: number } | undefined;
  for (const relay of relays) {
    if (relay.id === one.id || relay.id === other.id) continue;
    const sum = distance(one, relay) + distance(other, relay);
    if (best === undefined || sum < best.sum) best = { id: relay.id, sum };
  }
  return best?.id;
}
