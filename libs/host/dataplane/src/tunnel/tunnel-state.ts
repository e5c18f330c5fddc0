// Keeps the wanted objects of the tunnel namespace in step with the plan. Only what differs from the last plan is derived again.

import type { KernelObject, KernelState } from '@skein/kernel';
import { fullSizeOf, tunnelAddress } from '@skein/share';
import { peerObjects, tunnelObjects, type OwnTunnel, type PeerItem } from './tunnel';
import type { OverlayNetwork, OverlaySettings, TunnelPath } from '../share';
import { defaultTunnelMtu, type PlannedPeer, type TunnelPlan } from './tunnel-plan';

/** The headers of Ethernet, VXLAN, UDP and IPv4. */
const vxlanBytes = 50;

interface Derived {
  /** What the objects were derived from, as JSON. */
  readonly input: string;
  readonly objects: readonly KernelObject[];
}

export class TunnelState {
  #own: OwnTunnel = ownOf(undefined);
  #hasRelayedPeers = false;
  #base: Derived | undefined;
  /** By host id. */
  readonly #peers = new Map<string, Derived>();

  constructor(
    private readonly kernel: KernelState,
    private readonly settings: OverlaySettings,
  ) {}

  /** Whether the namespace is wanted. */
  get isUsed(): boolean {
    return this.#base !== undefined;
  }

  /** Returns the paths of the peers that have changed, by host id. Call `setNetworks` afterwards. */
  setPlan(plan: TunnelPlan | undefined): Map<string, TunnelPath | undefined> {
    const own = (this.#own = ownOf(plan));
    const ownText = JSON.stringify(own);
    const items = itemsOf(plan?.peers ?? []);
    const paths = new Map<string, TunnelPath | undefined>();
    for (const [host, before] of this.#peers) {
      if (items.has(host)) continue;
      this.#drop(before);
      this.#peers.delete(host);
      paths.set(host, undefined);
    }
    this.#hasRelayedPeers = false;
    for (const [host, item] of items) {
      this.#hasRelayedPeers ||= item.relaySlot !== undefined;
      const [input, before] = [ownText + JSON.stringify(item), this.#peers.get(host)];
      if (input === before?.input) continue;
      this.#drop(before);
      this.#peers.set(host, this.#want(input, peerObjects(own, item, this.settings)));
      paths.set(host, pathOf(item));
    }
    return paths;
  }

  /** The networks that have a device in the tunnel. */
  setNetworks(networks: readonly OverlayNetwork[]): void {
    const vnis = networks.map(({ vni }) => vni).sort((one, other) => one - other);
    // Frames of a network with too large an MTU are fragmented in the underlay. With a smaller device, the kernel would refuse them by an
    // ICMP error, which does not reach the clients of published ports.
    const mtu = networks.reduce(
      (most, each) => Math.max(most, fullSizeOf(each) + vxlanBytes),
      this.#own.mtu,
    );
    const item = { ...this.#own, mtu, vnis, hasRelayedPeers: this.#hasRelayedPeers };
    const input = vnis.length + this.#peers.size > 0 ? JSON.stringify(item) : undefined;
    if (input === this.#base?.input) return;
    this.#drop(this.#base);
    this.#base =
      input === undefined ? undefined : this.#want(input, tunnelObjects(item, this.settings));
  }

  #want(input: string, objects: readonly KernelObject[]): Derived {
    for (const object of objects) this.kernel.want(object);
    return { input, objects };
  }

  #drop(derived: Derived | undefined): void {
    for (const object of derived?.objects ?? []) this.kernel.drop(object);
  }
}

function ownOf(plan: TunnelPlan | undefined): OwnTunnel {
  const { keys = [], mtu = defaultTunnelMtu, isRelay = false } = plan ?? {};
  return { keys, mtu, isRelay };
}

/** By host id. A relay that is no peer counts as none. */
function itemsOf(peers: readonly PlannedPeer[]): Map<string, PeerItem> {
  const items = new Map<string, PeerItem>(peers.map((peer) => [peer.host, peer]));
  const carried = new Map<PlannedPeer, string[]>();
  for (const peer of peers) {
    const relay = peer.relay === undefined ? undefined : items.get(peer.relay);
    if (relay === undefined || relay.relay !== undefined) continue;
    const relaySlot = relay.keys.find(({ publicKey }) => publicKey === relay.send.peerKey)?.slot;
    items.set(peer.host, { ...peer, relaySlot });
    carried.getOrInsert(relay, []).push(...peer.keys.map(({ publicKey }) => publicKey));
  }
  for (const [relay, keys] of carried) items.set(relay.host, { ...relay, carried: keys });
  return items;
}

function pathOf({ keys, send, isIndirect }: PlannedPeer): TunnelPath {
  const sources = keys.map(({ publicKey }) => tunnelAddress(publicKey));
  return { address: tunnelAddress(send.peerKey), sources, isIndirect };
}
