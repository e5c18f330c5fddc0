// What a machine needs before its agent can join: `skein join` gets it from a gateway, in exchange for a join token.

import * as z from 'zod';
import { checkJoinContract } from './joining';
import { idSchema } from './names';

const portSchema = z.int().min(1).max(65_535);

/** In lower case. Its last label begins with a letter, so that nothing reads it as an address. */
export const dnsNameSchema = z
  .string()
  .max(253)
  .regex(/^([a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?\.)*[a-z]([a-z0-9-]{0,61}[a-z0-9])?$/);

export const addressOrNameSchema = z.union([z.ipv4(), z.ipv6(), dnsNameSchema]);
export const maxManagerAddresses = 4;

export const managerAddressSchema = z.object({
  id: idSchema,
  /** An IP address or a DNS name. */
  address: z.string(),
  /** Where a host finds its gateway if it does not reach `address`. */
  otherAddresses: z.array(addressOrNameSchema).max(maxManagerAddresses).optional(),
});
export type ManagerAddress = z.output<typeof managerAddressSchema>;

export const clusterPortsSchema = z.object({
  nats: portSchema,
  /** Between NATS servers. */
  routes: portSchema,
  gateway: portSchema,
  gossip: portSchema,
  vxlan: portSchema,
});

/**
 * In the order of preference. Docker Swarm has 7946, and its manual suggests 7947 for other uses.
 */
export const gossipPorts: readonly number[] = [7_946, 7_948, 7_949, 7_950];
/** A file in the agent's folder with the port that it has taken in place of Docker Swarm's. */
export const movedGossipName = 'gossip-port';

/** What every host needs to reach the cluster. */
export const clusterAccessSchema = z.object({
  /** The cluster's root certificate, in PEM. While it is being replaced, the other root follows the one in use. */
  ca: z.string(),
  /** NATS credentials that only allow a request to join. */
  joinCredentials: z.string(),
  gossipKeys: z.array(z.string()),
});

/** The file SKEIN_ENROLMENT_FILE of a gateway. It has no secret of managers. */
export const enrolmentSchema = z.object({
  clusterId: z.string(),
  managers: z.array(managerAddressSchema).min(1),
  ports: clusterPortsSchema,
  /** Address of an external etcd. */
  store: z.string().optional(),
  /** Its managers may be far apart. */
  isWide: z.literal(true).optional(),
  /** SKEIN_IPAM_FIRST_POOL of its managers. */
  firstPool: z.string().optional(),
  ...clusterAccessSchema.shape,
  /** Of the secrets that the access belongs to. Absent until they are first replaced. */
  generation: z.int().optional(),
});
export type Enrolment = z.output<typeof enrolmentSchema>;

export const enrolmentRequestSchema = checkJoinContract.request
  .omit({ publicAddress: true })
  .extend({
    /**
     * The gateway sends `portProbeText` to these UDP ports of the caller, which then knows that no
     * firewall blocks them.
     */
    probePorts: z.array(portSchema).max(2).optional(),
  });
export const portProbeText = 'skein port probe';

export const enrolmentReplySchema = enrolmentSchema.extend({
  ...checkJoinContract.reply.shape,
  /** The `probePorts` that the manager could not send to. Skein's own rules forbid the VXLAN port of an address that has been a host's. */
  unprobedPorts: z.array(portSchema).optional(),
  /** The address that the request came from. Behind NAT, it is not the caller's own. */
  seenAddress: z.string().optional(),
});
export type EnrolmentReply = z.output<typeof enrolmentReplySchema>;
