// What tests of encryption need: WireGuard itself, keys, and its own tool as a second opinion.

import { spawnSync } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { wireguardSupport } from '@skein/netlink';

/** Null if this machine has all. */
export async function lackingWireguard(): Promise<string | null> {
  const support = await wireguardSupport();
  if (support.kind === 'none') return `no module wireguard, and ${support.lack}`;
  return spawnSync('wg', ['--version']).status === 0
    ? null
    : 'not installed: apt install wireguard-tools';
}

/** By public key. */
export const privateKeys = new Map<string, string>();

/** Returns the public key. */
export function makeKey(): string {
  const pair = generateKeyPairSync('x25519', {
    publicKeyEncoding: { type: 'spki', format: 'der' },
    privateKeyEncoding: { type: 'pkcs8', format: 'der' },
  });
  const publicKey = pair.publicKey.subarray(-32).toString('base64');
  privateKeys.set(publicKey, pair.privateKey.subarray(-32).toString('base64'));
  return publicKey;
}

/** A shell command: `wg VERB` for a device of Skein. `wg` knows that of a program by its socket, which must be the only one of this name. */
export function wg(verb: string, netns: string, device: string): string {
  const name = `$(ls /run/wireguard 2>/dev/null | sed -n 's/\\(.*-${device}\\).sock/\\1/p' | grep . || echo ${device})`;
  return `nsenter --net=/run/netns/${netns} wg ${verb} ${name}`;
}
