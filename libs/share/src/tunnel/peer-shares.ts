// Which hosts are peers in the tunnel (P5). Each reason is a group: two sets of hosts, in which each host of one set is a peer of each host
// of the other. A change costs the pairs that it concerns. A host in any group also gets its own item.

import { addHash, hashPeer, subtractHash, zeroHash, type Hash } from '../digest';
import type { HostFact } from '../facts';
import { siteFields } from './sites';
import type { TouchedByHost } from '../touched';
import { pairFields, sharedPeer, type TunnelPeer } from './tunnel';

interface Group {
  readonly left: ReadonlySet<string>;
  readonly right: ReadonlySet<string>;
}

interface Member {
  readonly id: string;
  /** The number of reasons for each peer, and for itself. Invariant: no count is zero, and each peer has this host too. */
  readonly reasons: Map<string, number>;
  /** Of the items that it gets, and their sum. */
  readonly hashes: Map<string, Hash>;
  sum: Hash;
  /** Of its item without fields of a pair. Calculated when it is needed. */
  commonHash?: Hash | undefined;
}

const noGroup: Group = { left: new Set(), right: new Set() };

export class PeerShares {
  readonly #groups = new Map<string, Group>();
  readonly #members = new Map<string, Member>();

  /** Sorted by id. Whoever changes them calls `hostChanged` for the hosts that have a site. */
  relays: readonly HostFact[] = [];

  constructor(private readonly hostOf: (id: string) => HostFact | undefined) {}

  /** With the host itself. */
  peersOf(hostId: string): Iterable<string> {
    return this.#members.get(hostId)?.hashes.keys() ?? [];
  }

  itemFor(hostId: string, peerId: string): TunnelPeer | undefined {
    if (this.#members.get(hostId)?.hashes.has(peerId) !== true) return undefined;
    const [viewer, peer] = [this.hostOf(hostId), this.hostOf(peerId)] as [HostFact, HostFact];
    return { ...sharedPeer(peer), ...this.#pairFields(viewer, peer) };
  }

  hashOf(hostId: string): Hash {
    return this.#members.get(hostId)?.sum ?? zeroHash;
  }

  /** Replaces the hosts of a group. The two sets may overlap. */
  setGroup(id: string, left: Iterable<string>, right: Iterable<string>, touched?: TouchedByHost) {
    const before = this.#groups.get(id) ?? noGroup;
    const after = { left: new Set(left), right: new Set(right) };
    if (after.left.size + after.right.size > 0) this.#groups.set(id, after);
    else if (!this.#groups.delete(id)) return;
    // Additions first, so that a pair that stays is never touched.
    this.#countPairs(after, before, 1, touched);
    this.#countPairs(before, after, -1, touched);
  }

  /** Adds or takes back one reason for two hosts to be peers. */
  countPair(one: string, two: string, by: 1 | -1, touched?: TouchedByHost): void {
    for (const viewer of [one, two])
      for (const peer of [one, two]) this.#count(viewer, peer, by, touched);
    for (const id of [one, two]) if (this.#member(id).reasons.size === 0) this.#members.delete(id);
  }

  /** A host that has a key keeps its own item, so that it can rotate without peers. */
  hostChanged(id: string, touched?: TouchedByHost): void {
    const member = this.#members.get(id);
    if (member !== undefined) {
      member.commonHash = undefined;
      for (const peerId of member.reasons.keys()) {
        const peer = this.#member(peerId);
        this.#refresh(peer, member, touched);
        this.#refresh(member, peer, touched);
      }
    }
    const own = this.hostOf(id)?.tunnel === undefined ? [] : [id];
    if (member !== undefined || own.length > 0) this.setGroup(`host ${id}`, own, [], touched);
  }

  /** Counts the pairs and hosts that are in `group` and not in `other`. */
  #countPairs(group: Group, other: Group, by: 1 | -1, touched?: TouchedByHost): void {
    const newRight = [...group.right].filter((id) => !other.right.has(id));
    const newLeft = [...group.left].filter((id) => !other.left.has(id));
    for (const one of group.left) {
      for (const two of other.left.has(one) ? newRight : group.right) {
        this.#count(one, two, by, touched);
        this.#count(two, one, by, touched);
      }
    }
    for (const id of [...newLeft, ...newRight]) {
      this.#count(id, id, by, touched);
      if (this.#member(id).reasons.size === 0) this.#members.delete(id);
    }
  }

  #count(viewerId: string, peerId: string, by: 1 | -1, touched?: TouchedByHost): void {
    const viewer = this.#member(viewerId);
    const count = (viewer.reasons.get(peerId) ?? 0) + by;
    if (count === 0) viewer.reasons.delete(peerId);
    else viewer.reasons.set(peerId, count);
    if (count === (by === 1 ? 1 : 0)) this.#refresh(viewer, this.#member(peerId), touched);
  }

  #refresh(viewer: Member, peer: Member, touched?: TouchedByHost): void {
    const before = viewer.hashes.get(peer.id) ?? zeroHash;
    const after = viewer.reasons.has(peer.id) ? this.#hashFor(viewer, peer) : undefined;
    if (after === undefined) viewer.hashes.delete(peer.id);
    else viewer.hashes.set(peer.id, after);
    const difference = subtractHash(after ?? zeroHash, before);
    if (difference.high === 0 && difference.low === 0) return;
    viewer.sum = addHash(viewer.sum, difference);
    touched?.touch(viewer.id, 'peers', peer.id);
  }

  /** Undefined if one of them was removed, or if the viewer's agent is of a release without peers. */
  #hashFor(viewer: Member, peer: Member): Hash | undefined {
    const [own, record] = [this.hostOf(viewer.id), this.hostOf(peer.id)];
    if (own?.features === undefined || record === undefined) return undefined;
    const fields = this.#pairFields(own, record);
    if (fields !== undefined) return hashPeer({ ...sharedPeer(record), ...fields });
    return (peer.commonHash ??= hashPeer(sharedPeer(record)));
  }

  #pairFields(viewer: HostFact, peer: HostFact): Partial<TunnelPeer> | undefined {
    const ofKeys = pairFields(viewer, peer);
    const ofSites = siteFields(viewer, peer, this.relays);
    return ofKeys && ofSites ? { ...ofKeys, ...ofSites } : (ofKeys ?? ofSites);
  }

  #member(id: string): Member {
    let member = this.#members.get(id);
    if (member === undefined) {
      member = { id, reasons: new Map(), hashes: new Map(), sum: zeroHash };
      this.#members.set(id, member);
    }
    return member;
  }
}
