// The wanted objects for the devices that enter on this host. They are no pure function of the
// share, because a device expires. The agent then removes its peer. The firewall knows the times
// too, and drops what an expired device sends, so that it is also out while no agent runs.

import { address, cidr, contains, withPrefix } from '@skein/ip';
import type { KernelObject, KernelState } from '@skein/kernel';
import { canonical, canonicalAddress } from '../address-text';
import { priorities } from '../marks';
import { bridgeName, deviceLink } from '../names';
import { mainDevice } from '../overlay/paths';
import type { Verb } from '../policy/network-policy';
import type { InNetwork, OverlayEndpoint } from '../share';
import { headerOf } from '../uplink-plan';
import { deviceMacs, devicePurpose, deviceTables } from './device-entry';

/**
 * The firewall has rules for so many of the next devices to expire. If one more expires before an
 * agent has written new rules, all devices of the network are out.
 */
export const expiriesInKernel = 64;

interface Entry {
  /** The devices that have a peer. */
  readonly admitted: Set<OverlayEndpoint>;
  /** The time of the next expiry, and the chain for it, as of the last call of `settle`. */
  nextMs: number;
  chain?: KernelObject | undefined;
}

const expiryOf = ({ device }: OverlayEndpoint): number => device?.expiresAt ?? Infinity;

export class Devices {
  /** By namespace. */
  readonly #entries = new Map<string, Entry>();
  readonly #changed = new Set<string>();
  #nowMs = 0;

  constructor(private readonly kernel: KernelState) {}

  derive(verb: Verb, place: InNetwork, endpoint: OverlayEndpoint): void {
    const { netns } = place;
    for (const object of rowsOf(place, endpoint)) this.kernel[verb](object);
    const entry = this.#entries.getOrInsert(netns, { admitted: new Set(), nextMs: 0 });
    this.#changed.add(netns);
    if (verb === 'drop') this.#shutOut(netns, entry, endpoint);
    else if (expiryOf(endpoint) > this.#nowMs) {
      entry.admitted.add(endpoint);
      this.kernel.want(peerOf(netns, endpoint));
    }
  }

  /** Returns the namespaces in which a device has expired, and still has its peer. */
  dueAt(nowMs: number): string[] {
    return [...this.#entries].flatMap(([netns, { nextMs }]) => (nextMs <= nowMs ? netns : []));
  }

  /** Drops the peers of the devices that have expired. Returns whether there may have been any. */
  setTime(nowMs: number): boolean {
    this.#nowMs = nowMs;
    const due = this.dueAt(nowMs);
    for (const netns of due) {
      const entry = this.#entries.get(netns) as Entry;
      for (const endpoint of entry.admitted) {
        if (expiryOf(endpoint) <= nowMs) this.#shutOut(netns, entry, endpoint);
      }
      this.#changed.add(netns);
    }
    return due.length > 0;
  }

  /** Call after changes, before the kernel is programmed. */
  settle(): void {
    for (const netns of this.#changed) {
      const entry = this.#entries.get(netns) as Entry;
      const expiring = [...entry.admitted]
        .filter((endpoint) => expiryOf(endpoint) < Infinity)
        .sort((one, other) => expiryOf(one) - expiryOf(other) || (one.id < other.id ? -1 : 1));
      if (entry.chain !== undefined) this.kernel.drop(entry.chain);
      entry.nextMs = expiring[0] ? expiryOf(expiring[0]) : Infinity;
      entry.chain = expiring.length > 0 ? expiryChain(netns, expiring) : undefined;
      if (entry.chain !== undefined) this.kernel.want(entry.chain);
      if (entry.admitted.size === 0) this.#entries.delete(netns);
    }
    this.#changed.clear();
  }

  #shutOut(netns: string, { admitted }: Entry, endpoint: OverlayEndpoint): void {
    if (admitted.delete(endpoint)) this.kernel.drop(peerOf(netns, endpoint));
  }
}

function peerOf(netns: string, { addresses, device }: OverlayEndpoint): KernelObject {
  const allowed = addresses.map(canonicalAddress).map(withPrefix);
  const publicKey = device?.publicKey ?? '';
  return { kind: 'peer', netns, purpose: devicePurpose, device: deviceLink, publicKey, allowed };
}

function rowsOf(
  { netns, network }: InNetwork,
  { mac, addresses }: OverlayEndpoint,
): KernelObject[] {
  const own = { netns, purpose: devicePurpose };
  const gatewayOf = (text: string): string => {
    const subnet = network.subnets.find((each) => contains(cidr(each.cidr), address(text)));
    return canonical(subnet?.gateway ?? text);
  };
  return [
    { kind: 'element', ...own, table: deviceTables.frames, set: deviceMacs, key: mac },
    // The port makes the bridge answer for the device. Its frames go to the namespace.
    { kind: 'fdb', ...own, mac, port: mainDevice(network), isLocal: true },
    ...addresses.map(canonicalAddress).flatMap((text): KernelObject[] => {
      const source = gatewayOf(text);
      const route = { prefix: withPrefix(text), source, address: withPrefix(source) };
      return [
        { kind: 'neighbor', ...own, device: bridgeName, address: text, mac },
        { kind: 'route', ...own, device: deviceLink, ...route },
      ];
    }),
  ];
}

/** `expiring` is sorted by time. Until the first of them expires, a packet costs one comparison. */
function expiryChain(netns: string, expiring: readonly OverlayEndpoint[]): KernelObject {
  const secondOf = (endpoint: OverlayEndpoint): number => Math.floor(expiryOf(endpoint) / 1_000);
  const rulesOf = (endpoint: OverlayEndpoint, at: number): string[] => [
    `meta time < ${secondOf(endpoint)} accept`,
    ...(at === expiriesInKernel ? [] : endpoint.addresses.map(canonicalAddress)).map(
      (text) => `${headerOf(text)} saddr ${text} drop`,
    ),
  ];
  const rules = [
    `iifname != "${deviceLink}" accept`,
    ...expiring.slice(0, expiriesInKernel + 1).flatMap(rulesOf),
    ...(expiring.length > expiriesInKernel ? ['drop'] : []),
  ];
  const hook = { type: 'filter', name: 'prerouting', priority: priorities.raw, policy: 'accept' };
  const table = deviceTables.packets;
  const own = { netns, purpose: devicePurpose, table, protects: 'nothing' } as const;
  return { kind: 'chain', ...own, name: 'sk-expiries', hook, rules };
}
