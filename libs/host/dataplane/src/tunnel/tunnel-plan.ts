// What a host's tunnel should do: with which keys it talks to which peers, and by which path. The agent decides that; the features in
// features/tunnel.ts and relay.ts turn it into objects.

/** A host has one key, and two while it rotates. Each slot has its own devices and port. */
export type Slot = 0 | 1;

export interface TunnelPlan {
  readonly keys: readonly OwnKey[];
  /** Of the WireGuard devices: the underlay's, less their headers. Default: `defaultTunnelMtu`. */
  readonly mtu?: number | undefined;
  /** This host forwards between its peers. */
  readonly isRelay?: true | undefined;
  readonly peers: readonly PlannedPeer[];
}

export interface OwnKey {
  readonly publicKey: string;
  readonly slot: Slot;
  readonly port: number;
}

export interface PeerKey {
  readonly publicKey: string;
  readonly slot: Slot;
  /** `address:port`. Absent: the peer has to send first. */
  readonly endpoint?: string | undefined;
}

export interface PlannedPeer {
  readonly host: string;
  /** Frames are accepted from each of them, on each key of this host. */
  readonly keys: readonly PeerKey[];
  readonly keepaliveSeconds?: number | undefined;
  /** There is no direct clear path, so clear networks use the tunnel too. */
  readonly isIndirect?: true | undefined;
  /** The host that relays for this pair. It is a peer too, and has no relay itself. */
  readonly relay?: string | undefined;
  /** The public keys and the path that this host sends with. */
  readonly send: {
    readonly ownKey: string;
    readonly peerKey: string;
    readonly isRelayed?: true | undefined;
  };
  /**
   * The keys that it sent with before, if both have changed. Rows move a moment after routes, so frames still go to the former key of
   * the peer, with which the new own key may have had no handshake.
   */
  readonly former?: { readonly ownKey: string; readonly peerKey: string } | undefined;
}

/** For an underlay of 1,500 bytes, in either address family. */
export const defaultTunnelMtu = 1_420;
