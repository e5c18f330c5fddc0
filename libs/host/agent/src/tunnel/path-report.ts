// How the frames of a network travel to another host, for reports. Pure.

import type { PathFacts, ShareNetwork } from '@skein/contracts';
import type { Peer } from '@skein/kernel';
import { nestedDevice, outerDevice, type PlannedPeer, type TunnelPlan } from '@skein/dataplane';

type Encryption = Pick<ShareNetwork, 'encrypted' | 'encryptionStage'>;

export class PathReport {
  readonly #plan: TunnelPlan | undefined;
  readonly #peers: ReadonlyMap<string, PlannedPeer>;
  readonly #handshakes: ReadonlyMap<string, number | undefined>;

  constructor(plan?: TunnelPlan, found: readonly Peer[] = []) {
    this.#plan = plan;
    this.#peers = new Map(plan?.peers.map((peer) => [peer.host, peer]));
    this.#handshakes = new Map(
      found.map(({ device, publicKey, status }) => [
        `${device} ${publicKey}`,
        status?.lastHandshakeMs,
      ]),
    );
  }

  /** Undefined: in clear. */
  to(
    host: string,
    { encrypted, encryptionStage }: Encryption,
    wallMs: number,
  ): PathFacts | undefined {
    const peer = this.#peers.get(host);
    if (encrypted !== true && encryptionStage !== 'moving' && !peer?.isIndirect) return undefined;
    const own = this.#plan?.keys.find(({ publicKey }) => publicKey === peer?.send.ownKey);
    if (peer === undefined || own === undefined) return { path: 'encrypted' };
    const { isRelayed, peerKey } = peer.send;
    const at = this.#handshakes.get(
      `${(isRelayed ? nestedDevice : outerDevice)(own.slot)} ${peerKey}`,
    );
    return {
      ...(isRelayed ? { path: 'relayed', relay: peer.relay } : { path: 'encrypted' }),
      ...(at !== undefined && { handshakeAgoMs: Math.max(0, Math.round(wallMs - at)) }),
    };
  }
}
