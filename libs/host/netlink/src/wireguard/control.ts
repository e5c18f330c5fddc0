// What Skein asks of a WireGuard device. The kernel's module and the program wireguard-go take the same settings in different formats.

import type { Peer } from '@skein/kernel';

export interface Control {
  get(): Promise<DeviceState>;
  /** Applies the settings in order. Those before a failure stay. */
  set(settings: DeviceSettings): Promise<void>;
}

export interface DeviceState {
  /** Empty if it has no key. */
  readonly publicKey: string;
  readonly port: number;
  readonly peers: readonly PeerState[];
}

export interface PeerState extends Pick<Peer, 'publicKey' | 'endpoint'> {
  readonly allowed: string[];
  /** These two are 0 for none. */
  readonly keepaliveSeconds: number;
  readonly lastHandshakeMs: number;
  readonly receivedBytes: number;
  readonly sentBytes: number;
}

/** Absent: it stays as it is. */
export interface DeviceSettings {
  readonly privateKey?: Buffer;
  readonly port?: number;
  readonly peers?: readonly PeerSettings[];
}

export interface PeerSettings {
  readonly publicKey: Buffer;
  readonly isRemoved?: true;
  readonly endpoint?: Endpoint | undefined;
  readonly keepaliveSeconds?: number;
  /** Added to those that it has, and taken from other peers. */
  readonly allowed?: readonly (readonly [address: string, prefixLength: number])[];
  readonly replacesAllowed?: boolean;
}

export interface Endpoint {
  readonly address: string;
  readonly port: number;
}

export function endpointText({ address, port }: Endpoint): string {
  return address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`;
}
