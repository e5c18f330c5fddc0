// What a simulated host needs for its tunnel: a disk for its keys, and WireGuard's handshakes.

import type { KeyPair, StoredKey, TunnelStorage } from '@skein/agent';
import type { ShareNetwork } from '@skein/contracts';
import type { Peer, PeerStatus } from '@skein/kernel';
import type { TunnelPlan } from '@skein/dataplane';
import type { Random } from '../random';
import type { KernelPlace } from './reach';

/** One key in this many gets the same tunnel address, so that the registry has to refuse some. */
const clashEvery = 8;

export function keyOf(random: Random, start = ''): string {
  const digits = 'ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/';
  return `${start}${Array.from({ length: 42 - start.length }, () => digits[random.int(64)]).join('')}A=`;
}

export class TunnelDisk implements TunnelStorage {
  keys: readonly StoredKey[] = [];
  encrypted: readonly ShareNetwork[] = [];
  plan: TunnelPlan | undefined;

  constructor(private readonly random: Random) {}

  makeKey(): KeyPair {
    const start = this.random.int(clashEvery) === 0 ? 'clash' : '';
    return { publicKey: keyOf(this.random, start), privateKey: 'private' };
  }

  saveKeys(keys: readonly StoredKey[]): void {
    this.keys = keys;
  }

  saveEncrypted(networks: readonly ShareNetwork[]): void {
    this.encrypted = networks;
  }

  savePlan(plan: TunnelPlan | undefined): void {
    this.plan = plan;
  }
}

/** Two devices have a session while each has the other's key as a peer. */
export function statusOf(own: KernelPlace, peer: Peer, hosts: Iterable<KernelPlace>): PeerStatus {
  const { netns } = peer;
  const device = own.kernel.get(netns, 'link', peer.device);
  const ownKey = device?.type === 'wireguard' ? device.publicKey : undefined;
  const hasSession = [...hosts].some(({ kernel }) =>
    kernel
      .all(netns, 'link')
      .some(
        (link) =>
          link.type === 'wireguard' &&
          link.publicKey === peer.publicKey &&
          kernel.get(netns, 'peer', `${ownKey} on ${link.name}`) !== undefined,
      ),
  );
  return { hasSession, receivedBytes: 0, sentBytes: 0 };
}
