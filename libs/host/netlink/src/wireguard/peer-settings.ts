// Turns changes of peers into settings of their device, so that addresses that stay allowed lose no packet.

import { address, formatAddress } from '@skein/ip';
import { needsEndpoint, type Change, type Peer } from '@skein/kernel';
import { split } from '../address-messages';
import type { Endpoint, PeerSettings } from './control';

const keyBytes = 32;
const maxPort = 65_535;
/**
 * WireGuard can only replace all addresses of a peer, and drops its packets meanwhile. So single addresses are moved to this peer, which is
 * removed at once.
 */
const sinkKey = Buffer.alloc(keyBytes, 'skein');

/** `changes`: of one device. Those that are malformed are given to `refuse` and left out. */
export function peerSettings(
  changes: readonly Change[],
  refuse: (change: Change, thrown: unknown) => void,
): PeerSettings[] {
  const settings: PeerSettings[] = [];
  const dropped = new Set<string>();
  const kept: Peer[] = [];
  for (const change of changes) {
    const [peer, found] = [change.object as Peer, change.found as Peer | undefined];
    try {
      const publicKey = keyIn(peer.publicKey);
      if (change.action === 'remove') settings.push({ publicKey, isRemoved: true });
      else {
        settings.push({ publicKey, ...differences(peer, found) });
        for (const prefix of found?.allowed ?? []) dropped.add(prefix);
        kept.push(peer);
      }
    } catch (thrown) {
      refuse(change, thrown);
    }
  }
  for (const { allowed } of kept) for (const prefix of allowed) dropped.delete(prefix);
  if (dropped.size === 0) return settings;
  const sink = { publicKey: sinkKey, allowed: [...dropped].map(prefixIn) };
  return [...settings, sink, { publicKey: sinkKey, isRemoved: true }];
}

function differences(peer: Peer, found: Peer | undefined): Omit<PeerSettings, 'publicKey'> {
  const had = new Set(found?.allowed);
  return {
    endpoint: needsEndpoint(peer, found) ? endpointIn(peer.endpoint ?? '') : undefined,
    keepaliveSeconds: peer.keepaliveSeconds ?? 0,
    replacesAllowed: found === undefined,
    allowed: peer.allowed.filter((prefix) => !had.has(prefix)).map(prefixIn),
  };
}

/** The error does not quote the key, which may be private. */
export function keyIn(base64: string): Buffer {
  const key = Buffer.from(base64, 'base64');
  if (key.length === keyBytes && key.toString('base64') === base64) return key;
  throw new Error(`A WireGuard key must be ${keyBytes} bytes in base64`);
}

function prefixIn(text: string): ReturnType<typeof split> {
  const [ip, length] = split(text);
  if (length > (ip.includes(':') ? 128 : 32)) throw new Error(`'${text}' has too long a prefix`);
  return [formatAddress(address(ip)), length];
}

export function endpointIn(text: string): Endpoint {
  const [, ipv6, ipv4, port] = /^(?:\[(.+)\]|([^:]+)):(\d+)$/.exec(text) ?? [];
  if (!(Number(port) <= maxPort)) throw new Error(`'${text}' is not an address with a port`);
  return { address: formatAddress(address(ipv6 ?? ipv4 ?? '')), port: Number(port) };
}
