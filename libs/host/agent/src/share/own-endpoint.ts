// A use of this host's addresses, with the facts about its container. Pure.

import {
  descriptionSchema,
  engineSchema,
  type EndpointDescription,
  type ShareEndpoint,
} from '@skein/contracts';
import { hashText, hashToHex, stampOf, stampSchema, type KeptAs } from '@skein/share';
import * as z from 'zod';

const containerSchema = z.object({
  name: z.string(),
  id: z.string().optional(),
  /** It asks for its addresses, so no other container may get them by a guess. */
  isFixed: z.boolean().optional(),
  /** Podman lists it, so the agent can tell when it has been removed. */
  isListed: z.boolean().optional(),
  /** It has no restart policy, as far as the host knows. */
  isJob: z.boolean().optional(),
  /** Its addresses are a spare now. It still gets them if it is created again in time. */
  isRemoved: z.boolean().optional(),
});
export type Container = z.output<typeof containerSchema>;

export const ownEndpointSchema = z.object({
  id: z.string(),
  state: z.enum(['starting', 'running', 'stopped', 'released', 'ended']),
  stamp: stampSchema,
  networkId: z.string(),
  addresses: z.array(z.string()),
  mac: z.string(),
  engine: engineSchema.optional(),
  /** Absent until the runtime has named it. */
  container: containerSchema.optional(),
  /** The runtime did not say which container starts, so `container` is still the former one. */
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

/** Returns why a stopped use gives way before others. Undefined: its container is expected back. */
export function keptAs({ state, container }: OwnEndpoint): KeptAs | undefined {
  if (state !== 'stopped') return undefined;
  if (container === undefined || container.isRemoved === true) return 'spare';
  return container.isJob === true && container.isFixed !== true ? 'job' : undefined;
}

/** A restored store must also learn of stopped containers, which may start at any time (P1). */
export function stoppedItem(own: OwnEndpoint, host: string): ShareEndpoint {
  const { id, networkId, mac, addresses, engine, stamp: use } = own;
  const names = { name: unnamed(id), aliases: [], unready: 'stopped' as const };
  return { id, networkId, host, mac, addresses, use, ...names, ...(engine && { engine }) };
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
