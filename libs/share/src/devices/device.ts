// A device is an endpoint whose cable is WireGuard: a laptop, a phone or a machine of CI. Its host
// is the one through which it enters the network.

import * as z from 'zod';
import { publicKeySchema } from '../tunnel/tunnel';

export const deviceLimits = {
  /** The status of all of them fits into one message. */
  devicesOfNetwork: 2_000,
  labelsOfDevice: 32,
} as const;

/** Each network with devices takes one UDP port on their host, by default from this one on. */
export const firstDevicePort = 51_840;

/** An `expiresAt` that no request can give. A restore marks a removed device with it. */
export const revokedAt = 0;

export const deviceSchema = z.object({
  publicKey: publicKeySchema,
  /** The public key and the UDP port of its host, as its configuration file has them. */
  hostKey: publicKeySchema,
  port: z.int().min(1).max(65_535),
  /** In milliseconds since the epoch, by the clock of its host. Absent: never. */
  expiresAt: z.int().min(0).optional(),
});
export type Device = z.output<typeof deviceSchema>;

/** A host through which devices enter a network. */
export const deviceHostSchema = deviceSchema
  .pick({ hostKey: true, port: true })
  .extend({ host: z.string() });
export type DeviceHost = z.output<typeof deviceHostSchema>;

interface Placed {
  readonly id: string;
  readonly host: string;
  readonly device?: Device | undefined;
}

/** Returns them sorted. If a host's devices disagree, the one with the lowest id decides. */
export function deviceHostsOf(endpoints: Iterable<Placed>): DeviceHost[] {
  const firstByHost = new Map<string, Placed>();
  for (const endpoint of endpoints) {
    const first = firstByHost.get(endpoint.host);
    if (first === undefined || endpoint.id < first.id) firstByHost.set(endpoint.host, endpoint);
  }
  return [...firstByHost.values()]
    .flatMap(({ host, device }) =>
      device ? { host, hostKey: device.hostKey, port: device.port } : [],
    )
    .sort((one, other) => (one.host < other.host ? -1 : 1));
}

export function hasExpired({ expiresAt }: Pick<Device, 'expiresAt'>, nowMs: number): boolean {
  return expiresAt !== undefined && expiresAt <= nowMs;
}

/** WireGuard's usual MTU, which fits an underlay of 1,500 bytes in either family. */
const usualMtu = 1_420;
/** WireGuard over IPv6 needs so many bytes more than VXLAN over IPv4. */
const extraBytes = 30;
const leastIpv6Mtu = 1_280;

/** Returns the MTU of a device, whose packets must fit its network and the link of its host. */
export function deviceMtuOf(networkMtu: number): number {
  const least = Math.min(networkMtu, leastIpv6Mtu);
  return Math.max(least, Math.min(usualMtu, networkMtu - extraBytes));
}
