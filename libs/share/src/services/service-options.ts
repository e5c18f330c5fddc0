// The options of a service that hosts put into effect. The request, the stored record and the share all take them from here.

import * as z from 'zod';

/** In a network with service addresses. */
export const serviceLimits = { servicesOfNetwork: 10_000, backendsOfService: 1_000 } as const;

export const portSchema = z.int().min(1).max(65_535);

/** A health check that the backend's own host runs. */
export const serviceCheckSchema = z.object({
  type: z.enum(['tcp', 'http']),
  port: portSchema,
  path: z.string().max(1_024).optional(),
  intervalMs: z.int().min(1).optional(),
  timeoutMs: z.int().min(1).optional(),
  /** After this many failures in a row, the backend gets no new connections. */
  failures: z.int().min(1).optional(),
});
export type ServiceCheck = z.output<typeof serviceCheckSchema>;

export const serviceOptionsSchema = z.object({
  /** `client`: connections from one address go to the same backend. */
  affinity: z.literal('client').optional(),
  /** Clients use the backends on their own host while one of them serves. */
  prefersLocal: z.boolean().optional(),
  check: serviceCheckSchema.optional(),
  /** The open connections of a backend are reset when its check fails. */
  resetsOnFailure: z.boolean().optional(),
  /** With `services: 'auto'`: whether the service has addresses, however many backends it has. */
  hasAddress: z.boolean().optional(),
});
export type ServiceOptions = z.output<typeof serviceOptionsSchema>;
