// A use of this host's addresses, with the facts about its container. Pure.

import {
  descriptionSchema,
  engineSchema,
  type EndpointDescription,
  type ShareEndpoint,
} from '@skein/contracts';
import { hashText, hashToHex, stampOf, stampSchema } from '@skein/share';
import * as z from 'zod';

const containerSchema = z.object({
  name: z.string(),
  id: z.string().optional(),
  isFixed: z.boolean().optional(),
  isListed: z.boolean().optional(),
  isJob: z.boolean().optional(),
  isRemoved: z.boolean().optional(),
  yieldsRoute: z.boolean().optional(),
});

/** Has the fields of `ContainerUse`, which explains them. */
export const ownEndpointSchema = z.object({
  id: z.string(),
  state: z.enum(['starting', 'running', 'stopped', 'released', 'ended']),
  stamp: stampSchema,
  networkId: z.string(),
  addresses: z.array(z.string()),
  mac: z.string(),
  engine: engineSchema.optional(),
  container: containerSchema.optional(),
  isGuessed: z.boolean().optional(),
  /** All that the runtime has said since the container started. */
  description: descriptionSchema.optional(),
});
export type OwnEndpoint = z.output<typeof ownEndpointSchema>;

/** Returns the use that a committed endpoint shows. No container asks for an unknown kept one. */
export function shownUse(stored: ShareEndpoint): OwnEndpoint {
  const { id, networkId, addresses, mac, engine, isKept, isSpare } = stored;
  const state = isSpare ? 'stopped' : isKept ? 'released' : 'running';
  return { id, state, stamp: stampOf(stored), networkId, addresses, mac, engine };
}

/** A restored store must also learn of stopped containers, which may start at any time (P1). */
export function stoppedItem(own: OwnEndpoint, host: string, stored?: ShareEndpoint): ShareEndpoint {
  const { id, networkId, mac, addresses, engine, stamp: use } = own;
  const names = { name: unnamed(id), aliases: [], unready: 'stopped' as const };
  const placement = stored?.placement;
  const optional = { ...(engine && { engine }), ...(placement && { placement }) };
  return { id, networkId, host, mac, addresses, use, ...names, ...optional };
}

/** Returns one description that has the effect of both. */
export function merged(
  earlier: EndpointDescription = {},
  later: EndpointDescription,
): EndpointDescription {
  const given = Object.entries(later).filter(([, value]) => value !== undefined);
  const { service: _, ...withoutService } = earlier;
  return { ...(isComplete(later) ? withoutService : earlier), ...Object.fromEntries(given) };
}

/** A complete description also removes a service that it does not name. */
export function isComplete({ container, aliases }: EndpointDescription): boolean {
  return container !== undefined && aliases !== undefined;
}

export const unnamed = (id: string): string => `ep-${hashToHex(hashText(id)).slice(0, 12)}`;
