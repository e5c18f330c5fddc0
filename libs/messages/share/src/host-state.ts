// One host in the committed state: its record, its networks, and the hosts that share a network with it.

import { addHash, hashHost, subtractHash, zeroHash, type Hash } from './digest';
import type { HostFact } from './facts';
import { sharedHost } from './items';

export class HostState<Host extends HostFact> {
  #record: Host | undefined;
  /** Networks with at least one endpoint on this host. */
  readonly networks = new Set<string>();
  /** For each other host, the number of networks that both are on. Invariant: no count is zero. */
  readonly met = new Map<string, number>();
  hash: Hash = zeroHash;
  /** Sum of the hashes of the hosts in `met`. */
  metHash: Hash = zeroHash;
  /** Sum of the hashes of this host's sandboxes. */
  sandboxesHash: Hash = zeroHash;

  get record(): Host | undefined {
    return this.#record;
  }

  set record(record: Host | undefined) {
    this.#record = record;
    this.hash = record === undefined ? zeroHash : hashHost(sharedHost(record));
  }

  /** Returns true if the hosts had no network in common before. */
  meet(other: string, hash: Hash): boolean {
    const count = this.met.get(other) ?? 0;
    this.met.set(other, count + 1);
    if (count === 0) this.metHash = addHash(this.metHash, hash);
    return count === 0;
  }

  /** Returns true if the hosts have no network in common any more. */
  part(other: string, hash: Hash): boolean {
    const count = this.met.get(other) ?? 0;
    if (count > 1) this.met.set(other, count - 1);
    else this.met.delete(other);
    if (count === 1) this.metHash = subtractHash(this.metHash, hash);
    return count <= 1;
  }

  get isEmpty(): boolean {
    return this.record === undefined && this.networks.size === 0;
  }
}
