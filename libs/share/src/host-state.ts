// One host in the committed state: its record, its networks, and the other hosts in its share.

import { addHash, hashHost, subtractHash, zeroHash, type Hash } from './digest';
import type { HostFact } from './facts';
import { sharedHost } from './items';
import type { TouchedByHost } from './touched';

export class HostState<Host extends HostFact = HostFact> {
  #record: Host | undefined;
  /** Networks with at least one attached or kept endpoint on this host. */
  readonly networks = new Set<string>();
  /** By network: the number of services for which it accepts ports, and the sum of their hashes. */
  readonly entries = new Map<string, { services: number; hash: Hash }>();
  /** The networks of which it is an egress host. */
  readonly egressNetworks = new Set<string>();
  /** For each other host in its share, the number of reasons, such as a network that both are on. Invariant: no count is zero. */
  readonly met = new Map<string, number>();
  /** Number of other hosts that have it in their share. */
  seenBy = 0;
  hash: Hash = zeroHash;
  /** Sum of the hashes of the hosts in `met`. */
  metHash: Hash = zeroHash;
  /** Sum of the hashes of what only this host gets, such as its sandboxes and ports. */
  ownHash: Hash = zeroHash;

  constructor(readonly id: string) {}

  get record(): Host | undefined {
    return this.#record;
  }

  set record(record: Host | undefined) {
    this.#record = record;
    this.hash = record === undefined ? zeroHash : hashHost(sharedHost(record));
  }

  /** Adds a reason to have the other host in its share. */
  meet(other: HostState<HostFact>, touched?: TouchedByHost): void {
    if (other.id === this.id) return;
    const count = this.met.get(other.id) ?? 0;
    this.met.set(other.id, count + 1);
    if (count > 0) return;
    this.metHash = addHash(this.metHash, other.hash);
    other.seenBy += 1;
    touched?.touch(this.id, 'hosts', other.id);
  }

  part(other: HostState<HostFact>, touched?: TouchedByHost): void {
    const count = this.met.get(other.id) ?? 0;
    if (count > 1) this.met.set(other.id, count - 1);
    if (count !== 1) return;
    this.met.delete(other.id);
    this.metHash = subtractHash(this.metHash, other.hash);
    other.seenBy -= 1;
    touched?.touch(this.id, 'hosts', other.id);
  }

  get isEmpty(): boolean {
    return this.record === undefined && this.networks.size === 0 && this.seenBy === 0;
  }
}
