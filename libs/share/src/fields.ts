// The schemas of the fields that shares have in common with requests and stored records. They check
// the form only; the services check the meaning.

import * as z from 'zod';

/** Id of a network, endpoint or request. Can be a token of a subject. */
export const idSchema = z
  .string()
  .regex(/^[A-Za-z0-9_-]{1,64}$/, 'expected 1–64 of A–Z a–z 0–9 _ -');

/** The stored name of a network or host: a DNS label in lower case. */
export const nameSchema = z
  .string()
  .regex(/^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$/, 'expected a DNS label: a–z 0–9 -, at most 63');

export const longestEndpointName = 253;

/**
 * The stored name, alias or service of an endpoint, in lower case. Containers can have such names.
 */
export const endpointNameSchema = z
  .string()
  .max(longestEndpointName)
  .regex(/^[a-z0-9_-]{1,63}(\.[a-z0-9_-]{1,63})*$/, 'expected a–z 0–9 _ - and dots between them');

/** An IPv4 or IPv6 address as text. libs/platform/ip parses it where it is used. */
export const addressSchema = z.string().min(2).max(45);
export const cidrSchema = z.string().min(3).max(49);
export const macSchema = z
  .string()
  .regex(
    /^[0-9a-f]{2}(:[0-9a-f]{2}){5}$/,
    'expected a lower-case MAC address, as in 02:42:0a:00:00:05',
  );

export const subnetRecordSchema = z.object({
  cidr: cidrSchema,
  /** Addresses are allocated only from this part of the subnet. */
  range: cidrSchema.optional(),
  gateway: addressSchema,
  reserved: z.record(z.string(), addressSchema).default({}),
});

export const sandboxSchema = z.object({
  /**
   * Path of a network namespace on the endpoint's host, for example `/run/netns/x` or
   * `/proc/<pid>/ns/net`.
   */
  netns: z.string().regex(/^\/[\w./-]{1,255}$/, 'expected an absolute path'),
  /** Name of the interface in the sandbox. Default: `eth0`, or the next free one. */
  interface: z
    .string()
    .regex(/^[a-z][a-z0-9_.-]{0,14}$/)
    .optional(),
});

/** Container engines that move the interface into the sandbox themselves. */
export const engineSchema = z.literal('docker');

/**
 * Why a container cannot serve. `starting`: its health check has not passed yet. `stopping`: it has
 * been told to end. `stopped`: it has ended, but its runtime has not released the endpoint yet.
 */
export const unreadySchema = z.enum(['starting', 'unhealthy', 'paused', 'stopping', 'stopped']);
