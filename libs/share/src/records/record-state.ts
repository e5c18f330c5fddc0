// The records of one network in the committed state, with the sum of their hashes.

import { addHash, hashRecord, subtractHash, zeroHash, type Hash } from '../digest';
import { serviceId, splitServiceId } from '../facts';
import type { SharedRecord } from '../item-schemas';

export class RecordState {
  hash: Hash = zeroHash;
  /** By name. */
  readonly targets = new Map<string, string[]>();

  idsIn(networkId: string): string[] {
    return [...this.targets.keys()].map((name) => serviceId(networkId, name));
  }

  item(id: string): SharedRecord | undefined {
    const targets = this.targets.get(splitServiceId(id)[1]);
    return targets && { id, targets };
  }

  /** Without `targets`: the record was deleted. */
  put(id: string, targets: string[] | undefined): void {
    const [, name] = splitServiceId(id);
    const before = this.item(id);
    if (before !== undefined) this.hash = subtractHash(this.hash, hashRecord(before));
    if (targets === undefined) return void this.targets.delete(name);
    this.targets.set(name, targets);
    this.hash = addHash(this.hash, hashRecord({ id, targets }));
  }
}
