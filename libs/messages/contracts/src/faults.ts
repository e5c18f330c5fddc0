// Faults: what a host could not program into its kernel, and the kernel's reason. Both as agents report them and as
// users see them.

import * as z from 'zod';
import { limits } from './limits';
import { cutText } from './maximums';
import { idSchema } from './names';

export const agentFaultSchema = z.object({
  /** The endpoint of this host that could not be connected. Absent: the fault concerns a network or the whole host. */
  endpointId: idSchema.optional(),
  /**
   * The network's VNI, because the kernel may still have a network that is no longer in the share. Absent for faults
   * of an endpoint or the whole host.
   */
  vni: z.int().optional(),
  /** The service whose published port is not accepted. */
  serviceId: cutText(512).optional(),
  /** The published port, if the fault concerns only one. */
  port: z.int().optional(),
  code: cutText(256),
  /** The kernel's error message. */
  message: cutText(16_384),
  /** The names of the containers that are down. */
  containers: z.array(cutText(512)).max(limits.endpointsOfHost).optional(),
});
export type AgentFault = z.output<typeof agentFaultSchema>;

/** The `vni` of a fault that does not keep the host from programming any network. */
export const noNetwork = 0;

/** Maximum number of faults in a heartbeat, and shown for a host. */
export const maxListedFaults = 32;

/** A fault of a host. */
export const hostFaultSchema = z.object({
  /** Names. Absent if the fault concerns the whole host. */
  network: z.string().optional(),
  endpoint: z.string().optional(),
  port: z.int().optional(),
  code: z.string(),
  message: z.string(),
  /** The names of the containers that are down. */
  containers: z.array(z.string()).optional(),
});
export type HostFault = z.output<typeof hostFaultSchema>;

/** A fault of an endpoint: its host could not connect it, or could not program its network. */
export const endpointFaultSchema = z.object({
  endpointId: idSchema,
  code: z.string(),
  message: z.string(),
});
export type EndpointFault = z.output<typeof endpointFaultSchema>;

/** A fault of a network: a host that could not program it. Independent of the endpoints there. */
export const networkFaultSchema = z.object({
  host: idSchema,
  code: z.string(),
  message: z.string(),
});
export type NetworkFault = z.output<typeof networkFaultSchema>;

/** Part of the answer to a change that waits for hosts. */
export const programmedShape = {
  /** Hosts that had not programmed the change in time. */
  behind: z.array(idSchema),
  /** The reasons, for hosts that could not. */
  hostFaults: z.array(networkFaultSchema).optional(),
};
