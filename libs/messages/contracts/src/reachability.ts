// Results of the hosts' probes of the paths between them in the overlay, and the matrix that the registry builds from
// them.

import * as z from 'zod';
import { registryContract } from './contract';
import { idSchema, nameSchema, revisionSchema } from './names';

/**
 * `ok`: frames of the full overlay MTU get there and back. `damaged`: they arrive changed. `small`: only small ones
 * arrive, so the underlay's real MTU is lower than configured. `none`: none arrive.
 */
export const reachabilityStateSchema = z.enum(['ok', 'damaged', 'small', 'none']);

/** How frames travel to another host. */
const pathFields = {
  /** `encrypted`: in the tunnel. `relayed`: also through a third host, which cannot read them. Absent: in clear. */
  path: z.enum(['encrypted', 'relayed']).optional(),
  /** With `relayed`: the id of that host. */
  relay: idSchema.optional(),
  /** Age of the tunnel's last handshake. Absent: there was none. */
  handshakeAgoMs: z.number().min(0).optional(),
};
export type PathFacts = z.output<z.ZodObject<typeof pathFields>>;

/** One host's result for another: the worst one among the networks in which both have endpoints. */
export const reachabilitySchema = z.object({
  host: idSchema,
  network: idSchema,
  state: reachabilityStateSchema,
  /** Smoothed round-trip time. Absent: no response yet. */
  rttMs: z.number().min(0).optional(),
  /** With `small`: the largest MTU that worked in both directions. Absent: not measured yet. */
  mtu: z.int().optional(),
  ...pathFields,
});
export type Reachability = z.output<typeof reachabilitySchema>;

/** The path to another host in one network, as this host last measured it. */
export const triedWaySchema = z.object({
  networkId: idSchema,
  host: idSchema,
  /** Null: too few probes so far. */
  state: reachabilityStateSchema.nullable(),
  /** MTU of the overlay. The largest probes have this size. */
  mtu: z.int(),
  /** With `small`: the largest MTU that worked. Absent: not measured yet. */
  carriesMtu: z.int().optional(),
  /** Smoothed round-trip time. */
  rttMs: z.number().min(0).optional(),
  triedAgoMs: z.number().min(0).optional(),
  answeredAgoMs: z.number().min(0).optional(),
  ...pathFields,
});
export type TriedWay = z.output<typeof triedWaySchema>;

export const reachabilityContract = registryContract('reachability', {
  description: 'Shows which hosts reach each other over the overlay, as measured by their agents.',
  request: z.strictObject({}),
  reply: z.object({
    revision: revisionSchema,
    hosts: z.array(z.object({ id: idSchema, name: nameSchema, state: z.enum(['up', 'down']) })),
    /** Only pairs of hosts that share a network and have a result. */
    pairs: z.array(
      reachabilitySchema.omit({ host: true, network: true }).extend({
        from: idSchema,
        to: idSchema,
        network: nameSchema,
        /** The ids of those of the two that reach the other, or the relay, only over TCP. */
        overTcp: z.array(idSchema).optional(),
        /** Why the two have no better path. Absent: they talk directly, as their network asks. */
        reason: z.string().optional(),
      }),
    ),
  }),
  idempotent: true,
});
