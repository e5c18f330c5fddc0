// The tunnel between hosts: their public keys, the addresses that follow from a key, and a host as its peers get it.

import * as z from 'zod';

/** Each key of a host has a slot, and with it a device and a UDP port of its own. */
export type KeySlot = 0 | 1;

export const defaultTunnelPort = 51_830;

/** Bytes that WireGuard adds to a packet: its header 16, its tag 16, UDP 8 and the outer IP header. */
export const tunnelOverheadBytes = { ipv4: 60, ipv6: 80 } as const;

/** 32 bytes in base64, as `wg` shows them. */
export const publicKeySchema = z
  .string()
  .regex(/^[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=$/, 'expected 32 bytes in base64');

/** `preparing`: both devices accept, rows name the clear one. `moving`: both accept, rows name the tunnel. */
export const encryptionStageSchema = z.enum(['preparing', 'moving']);
export type EncryptionStage = z.output<typeof encryptionStageSchema>;
/** `closing`: hosts get the network as encrypted, but not all have confirmed that. */
export const storedStageSchema = z.enum([...encryptionStageSchema.options, 'closing']);
export type StoredStage = z.output<typeof storedStageSchema>;

export interface TunnelFact {
  /** The UDP port of slot 0. */
  readonly port: number;
  /** Oldest first. Two while the host rotates. */
  readonly keys: readonly { readonly publicKey: string; readonly slot: KeySlot }[];
  readonly isRotationDue?: true | undefined;
}

export const tunnelPeerSchema = z.object({
  /** The host's id. */
  id: z.string(),
  /** Oldest first. Empty until the host has published a key. */
  keys: z.array(
    z.object({
      publicKey: publicKeySchema,
      slot: z.literal([0, 1]),
      /** `address:port`, best first. */
      endpoints: z.array(z.string()),
    }),
  ),
  /** There is no direct clear path: clear networks and gossip use the tunnel. */
  isIndirect: z.literal(true).optional(),
  /** With `isIndirect`: the `address:port` by which gossip knows it. */
  gossip: z.string().optional(),
  /** The id of the relay for this pair. It is a peer too. */
  relay: z.string().optional(),
  /** In a host's own item, and with `isIndirect`. */
  isRelay: z.literal(true).optional(),
  /** Only in a host's own item: its port of slot 0, and whether it must make a new key. */
  port: z.int().optional(),
  isRotationDue: z.literal(true).optional(),
});
export type TunnelPeer = z.output<typeof tunnelPeerSchema>;

/** Of a network. */
export interface Encryption {
  readonly encrypted?: boolean | undefined;
  readonly encryptionStage?: StoredStage | undefined;
  readonly timesDecrypted?: number | undefined;
}

interface KeyedHost {
  readonly id: string;
  readonly vtep: string;
  readonly tunnel?: TunnelFact | undefined;
}

/** Whether the hosts of the network are peers. */
export function usesTunnel(network: Encryption): boolean {
  return network.encrypted === true || network.encryptionStage !== undefined;
}

/** Whether the network is encrypted, denies connections or has egress routes. */
export function isProtected(
  network: Encryption & { readonly policy?: string | undefined; readonly egressRoutes?: unknown },
): boolean {
  return usesTunnel(network) || network.policy === 'deny' || network.egressRoutes !== undefined;
}

/** Hosts get either `encrypted` or a stage. A stage means the same in both directions. */
export function sharedEncryption({ encrypted, encryptionStage, timesDecrypted }: Encryption) {
  const isBetween = encryptionStage === 'preparing' || encryptionStage === 'moving';
  return {
    ...(isBetween ? { encryptionStage } : encrypted === true && { encrypted }),
    ...(timesDecrypted !== undefined && { timesDecrypted }),
  };
}

/** `address:port`, with brackets for IPv6. */
export function tunnelEndpoint(address: string, port: number): string {
  return address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`;
}

/** The host as its peers get it. */
export function sharedPeer({ id, vtep, tunnel }: KeyedHost): TunnelPeer {
  const keys = tunnel?.keys.map(({ publicKey, slot }) => ({
    publicKey,
    slot,
    endpoints: [tunnelEndpoint(vtep, tunnel.port + slot)],
  }));
  return { id, keys: keys ?? [] };
}

/** The fields in which the item of `peer` differs for this viewer. Undefined: none. */
export function pairFields(viewer: KeyedHost, peer: KeyedHost): Partial<TunnelPeer> | undefined {
  if (viewer.id !== peer.id || peer.tunnel === undefined) return undefined;
  const { port, isRotationDue } = peer.tunnel;
  return { port, ...(isRotationDue && { isRotationDue }) };
}

/** The range of `carrierAddress`. It exists only in tunnel namespaces. */
export const carrierRange = '244.0.0.0/6';

/** The VTEP address of a key inside the tunnel. The registry refuses a key whose address another key has. */
export function tunnelAddress(publicKey: string): string {
  return addressIn(240, publicKey);
}

/** The address at which a relay forwards the packets of a key. */
export function carrierAddress(publicKey: string): string {
  return addressIn(244, publicKey);
}

const base64Digits = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';

/** The first 26 bits of the key are the host part. */
function addressIn(firstOctet: number, publicKey: string): string {
  let bits = 0;
  for (const digit of publicKey.slice(0, 5)) bits = (bits << 6) | base64Digits.indexOf(digit);
  bits >>>= 4;
  return [firstOctet + (bits >>> 24), (bits >>> 16) & 255, (bits >>> 8) & 255, bits & 255].join(
    '.',
  );
}
