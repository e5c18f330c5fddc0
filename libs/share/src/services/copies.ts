// A service that keeps data serves from one host (P16). Each host gives its copy a *turn*, and the
// highest turn serves. A copy with the turn 0 never does.

import * as z from 'zod';
import type { EndpointFact } from '../facts';
import { copyLabel, withheldLabel } from './service-labels';

type Labeled = Pick<EndpointFact, 'labels'>;

export const copySchema = z.object({
  /** The service with its project, such as `db.shop`. Without a service, the container's name. */
  of: z.string(),
  turn: z.int(),
});
export type Copy = z.output<typeof copySchema>;

export interface PlacedCopy {
  readonly host?: string | undefined;
  readonly copy?: Copy | undefined;
}

export const copyText = ({ of, turn }: Copy): string => `${of}:${turn}`;

/** Undefined if the container keeps no data, or its service may be spread over hosts. */
export function copyOf({ labels }: Labeled): Copy | undefined {
  const [, of, turn] = /^(.+):(\d{1,15})$/.exec(labels?.[copyLabel] ?? '') ?? [];
  return of === undefined ? undefined : { of, turn: Number(turn) };
}

/** Returns the services that the container must not reach: it has started beside a second copy. */
export function withheldOf({ labels }: Labeled): string[] | undefined {
  return labels?.[withheldLabel]?.split(',');
}

/** Two hosts can choose the same turn if neither has heard of the other. Their ids then decide. */
export function outranks(one: PlacedCopy, other: PlacedCopy): boolean {
  if (one.copy === undefined || other.copy === undefined || one.host === other.host) return false;
  const lead = one.copy.turn - other.copy.turn;
  return lead === 0 ? (one.host ?? '') < (other.host ?? '') : lead > 0;
}

/** Returns those of the endpoints that must get no clients. */
export function secondCopies<Endpoint extends PlacedCopy & Labeled>(
  endpoints: readonly Endpoint[],
): Set<Endpoint> {
  const copies = endpoints.flatMap((endpoint) => {
    const { host, copy = copyOf(endpoint) } = endpoint;
    return copy === undefined ? [] : { endpoint, host, copy };
  });
  const firsts = new Map<string, PlacedCopy>();
  for (const placed of copies) {
    const first = firsts.get(placed.copy.of);
    if (placed.copy.turn > (first?.copy?.turn ?? 0) || (first && outranks(placed, first)))
      firsts.set(placed.copy.of, placed);
  }
  const seconds = copies.filter(
    ({ host, copy }) => copy.turn === 0 || firsts.get(copy.of)?.host !== host,
  );
  return new Set(seconds.map(({ endpoint }) => endpoint));
}
