// Interface names and MAC addresses, derived from ids so that they are the same after a restart, and on all hosts
// where that matters.

import type { Slot } from './tunnel/tunnel-plan';

export const bridgeName = 'br0';
/** A network's VXLAN devices: one sends in the underlay, the other in the tunnel namespace. */
export const vxlanName = 'vxlan0';
export const tunnelVxlanName = 'vxlan1';
export const isVxlanName = (name: string | undefined): boolean =>
  name === vxlanName || name === tunnelVxlanName;

/** The WireGuard device of a slot whose socket is in the underlay, and the one whose packets go inside it through a relay. */
export const outerDevice = (slot: Slot): string => `wg${slot}`;
export const nestedDevice = (slot: Slot): string => `wgr${slot}`;

/**
 * The WireGuard interface by which devices enter a network. Invariant (P13): its name has the form
 * of an endpoint's veth, so an agent that knows no devices deletes it together with their guards.
 */
export const deviceLink = 'v000000000001';

/** The MAC of all service addresses. `16` is locally administered and used for nothing else. */
export const serviceMac = '16:53:4b:00:00:01';

/**
 * A 32-bit FNV-1a hash over UTF-16 units with MurmurHash3's final step, so that similar ids get very different hashes.
 */
export function hash32(text: string, seed = 0x811c9dc5): number {
  let hash = seed >>> 0;
  for (let index = 0; index < text.length; index += 1) {
    hash = Math.imul(hash ^ text.charCodeAt(index), 0x01000193);
  }
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return (hash ^ (hash >>> 16)) >>> 0;
}

function hexDigits(value: number, count: number): string {
  return value.toString(16).padStart(8, '0').slice(-count);
}

/**
 * The host's end of an endpoint's veth: `v` and 48 bits in hexadecimal, which fit into the 15 characters of an
 * interface name.
 */
export function vethName(endpointId: string): string {
  return `v${digitsOf(endpointId)}`;
}

/** The other end of an engine's endpoint, until the engine moves it out of the host's namespace. */
export function sourceName(endpointId: string): string {
  return `s${digitsOf(endpointId)}`;
}

function digitsOf(endpointId: string): string {
  return `${hexDigits(hash32(endpointId), 8)}${hexDigits(hash32(endpointId, 0x9747b28c), 4)}`;
}

export function isVethName(name: string): boolean {
  return /^v[0-9a-f]{12}$/.test(name);
}

/** The gateway MAC of a network, the same on every host. `0e` is locally administered and used for nothing else. */
export function gatewayMac(networkId: string): string {
  const digits = hexDigits(hash32(networkId), 8) + hexDigits(hash32(networkId, 0x9747b28c), 2);
  return ['0e', ...(digits.match(/../g) ?? [])].join(':');
}
