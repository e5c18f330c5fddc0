// The links of a network's containers that its policy does not see. Hosts look into the containers
// when somebody asks.

import * as z from 'zod';
import { agentContract, registryContract } from './contract';
import { idSchema, nameSchema, referenceSchema } from './names';

/** A container is asked about by itself, or with this many others of its host. */
export const maxInspectedEndpoints = 200;

const containerLinkSchema = z.object({
  /** Its name inside the container. */
  interface: z.string(),
  /** Set if it is an endpoint of Skein. */
  endpointId: idSchema.optional(),
  /** The bridge of the host that it leads to. */
  bridge: z.string().optional(),
  /** The host refuses all that the container sends there, except replies. */
  isClosed: z.boolean().optional(),
});
export type ContainerLink = z.output<typeof containerLinkSchema>;

const inspectedSchema = z.object({
  endpointId: idSchema,
  links: z.array(containerLinkSchema),
  /** One for each address of the target. Absent if no name server has answered. */
  routes: z
    .array(
      z.object({
        address: z.string(),
        /** Absent: the container has no route there. */
        link: containerLinkSchema.optional(),
        /** The patterns of domain rules under which the address is open on that link. */
        domains: z.array(z.string()),
        /** The egress route that it takes. Without `host`, new connections are refused. */
        egress: z.object({ prefix: z.string(), host: idSchema.optional() }).optional(),
      }),
    )
    .optional(),
});
export type InspectedContainer = z.output<typeof inspectedSchema>;

export const inspectLinksContract = agentContract('links', {
  description:
    'Lists the links of some containers of this host, and the one that leads to a target.',
  request: z.strictObject({
    endpointIds: z.array(idSchema).max(maxInspectedEndpoints),
    /** An outside address or a domain name. */
    target: z.string().max(253).optional(),
  }),
  /** It leaves out the endpoints whose sandbox the host cannot enter. */
  reply: z.object({ containers: z.array(inspectedSchema) }),
  idempotent: true,
});

const wayOutSchema = z.object({
  kind: z.string().meta({
    description:
      '`docker_bridge`, `network` for another Skein network, `rootless_port`, or `link` for any other.',
  }),
  /** Such as `docker_gwbridge`, or the name of the network. */
  through: z.string(),
  /** The first hundred, by name. */
  containers: z.array(z.object({ name: z.string(), host: z.string() })),
  containerCount: z.int(),
  /** Who gets out which way, and what to do about it. */
  detail: z.string(),
  /** The command that closes this way. */
  command: z.string().optional(),
});
export type WayOut = z.output<typeof wayOutSchema>;

export const waysOutContract = registryContract('ways-out', {
  description: 'Lists the ways by which containers of a network can get past its policy.',
  request: z.strictObject({ network: referenceSchema }),
  reply: z.object({
    network: nameSchema,
    /** Who leaves past the network's egress hosts, and what to do about it. */
    pastEgress: z.array(z.string()).optional(),
    ways: z.array(wayOutSchema),
    /** The hosts that are down, did not answer, or could not look into all their containers. */
    silent: z.array(z.string()),
    /** Always empty. It stays because the documented reply has it. */
    olderHosts: z.array(z.string()),
  }),
  idempotent: true,
  timeoutMs: 9_000,
});
