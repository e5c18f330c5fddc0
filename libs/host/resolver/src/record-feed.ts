// Knows which DNS records of one network the resolver process has, and says what to send to it.

import type { RecordChange } from '@skein/agent';
import type { ShareRecord } from '@skein/contracts';
import { splitServiceId } from '@skein/share';
import type { ResolverChange } from './resolver-protocol';

const nameOf = ({ id }: ShareRecord): string => splitServiceId(id)[1];
const networkOf = ({ id }: ShareRecord): string => splitServiceId(id)[0];

export class RecordFeed {
  /** A changed record is another object. Undefined until the first share. */
  #known: Set<ShareRecord> | undefined;

  constructor(private readonly netns: string) {}

  static byNetwork(records: readonly ShareRecord[]): Map<string, ShareRecord[]> {
    return Map.groupBy(records, networkOf);
  }

  get whole(): ResolverChange {
    return this.#message([...(this.#known ?? [])], 'others');
  }

  /** Returns undefined if the process has these records already. */
  replace(records: readonly ShareRecord[]): ResolverChange | undefined {
    const known = this.#known;
    if (known?.size === records.length && records.every((record) => known.has(record))) return;
    this.#known = new Set(records);
    return this.whole;
  }

  /** Returns undefined if no change concerns the network. */
  change(networkId: string, changes: readonly RecordChange[]): ResolverChange | undefined {
    const isOwn = (record: ShareRecord): boolean => networkOf(record) === networkId;
    const removed = changes.flatMap(({ before }) => before ?? []).filter(isOwn);
    const put = changes.flatMap(({ after }) => after ?? []).filter(isOwn);
    for (const record of removed) this.#known?.delete(record);
    for (const record of put) this.#known?.add(record);
    return removed.length + put.length === 0 ? undefined : this.#message(put, removed.map(nameOf));
  }

  #message(records: readonly ShareRecord[], removed: string[] | 'others'): ResolverChange {
    const put = records.map((record) => [nameOf(record), record.targets] as const);
    return { kind: 'records', netns: this.netns, put, removed };
  }
}
