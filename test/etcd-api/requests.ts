// Random requests to etcd's API, good and bad, from a seed. Left out is what
// docs/guides/etcd.md lists as different in Skein.

import {
  type Compare_CompareResult as CompareResult,
  Compare_CompareTarget as CompareTarget,
  CompactionRequest,
  DeleteRangeRequest,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  LeaseTimeToLiveRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
  type Compare,
  type RequestOp,
  type WatchCreateRequest,
} from '@skein/etcd-protocol';
import type { UnaryCall } from './etcd-client';

export type Step =
  | { readonly kind: 'call'; readonly name: UnaryCall; readonly request: object }
  | { readonly kind: 'keepAlive'; readonly lease: bigint }
  | { readonly kind: 'watch'; readonly request: Partial<WatchCreateRequest> };

/** What both stores are known to have reached. */
export interface Reached {
  readonly revision: number;
  readonly compactRevision: number;
}

/** Few, since etcd's order of equal entries is random from thirteen on. */
const keys: readonly Buffer[] = ['k/a', 'k/b', 'k/b/1', 'k/c', 'k/é', 'k/日本', 'l', 'm/1'].map(
  (key) => Buffer.from(key),
);
/** Only these have values that are no text: they have no order in Skein. */
const binaryKeys: readonly Buffer[] = ['x/1', 'x/2'].map((key) => Buffer.from(key));
const textValues = [
  '',
  '1',
  '2',
  '10',
  'é',
  'data:application/octet-stream;base64,AA==',
  'z'.repeat(300),
];
const none = Buffer.alloc(0);
const openEnd = Buffer.from([0]);

export class RequestSource {
  private readonly leases = [1n, 2n, 0x7fffffffffffffffn, 0x123456789abcdef0n];

  /** Which operations of the current transaction may fail: etcd checks all puts before all ranges, and Skein checks them in order. */
  private failing: 'puts' | 'ranges' | 'any' = 'any';

  /** `random`: in [0, 1). */
  constructor(private readonly random: () => number) {}

  next(reached: Reached): Step {
    const call = (name: UnaryCall, request: object): Step => ({ kind: 'call', name, request });
    const dice = this.random() * 100;
    this.failing = 'any';
    if (dice < 30) return call('range', RangeRequest.fromPartial(this.range(reached)));
    if (dice < 52) return call('put', PutRequest.fromPartial(this.put()));
    if (dice < 60) return call('deleteRange', DeleteRangeRequest.fromPartial(this.deletion()));
    if (dice < 84)
      return call('txn', TxnRequest.fromPartial(this.transaction(reached, 1, keys) as object));
    if (dice < 88) {
      // None ends during the run.
      const ttls = [600n, 3_600n, 86_400n, 9_000_000_001n];
      return call(
        'leaseGrant',
        LeaseGrantRequest.fromPartial({ ID: this.lease(), TTL: this.pick(ttls) }),
      );
    }
    if (dice < 90) return call('leaseRevoke', LeaseRevokeRequest.fromPartial({ ID: this.lease() }));
    if (dice < 93) {
      const keysToo = this.chance(0.7);
      return call(
        'leaseTimeToLive',
        LeaseTimeToLiveRequest.fromPartial({ ID: this.lease(), keys: keysToo }),
      );
    }
    if (dice < 94) return call('leaseLeases', {});
    if (dice < 96) return { kind: 'keepAlive', lease: this.lease() };
    if (dice < 97)
      return call('compact', CompactionRequest.fromPartial({ revision: this.compaction(reached) }));
    return { kind: 'watch', request: this.watch(reached) };
  }

  private chance(share: number): boolean {
    return this.random() < share;
  }

  private whole(from: number, to: number): number {
    return from + Math.floor(this.random() * (to - from + 1));
  }

  private pick<T>(from: readonly T[]): T {
    return from[this.whole(0, from.length - 1)] as T;
  }

  private lease(): bigint {
    return this.pick(this.leases);
  }

  private key(): Buffer {
    return this.chance(0.02) ? none : this.pick([...keys, ...binaryKeys]);
  }

  /** One key, a prefix, a range, everything from a key on, or nothing. */
  private span(): { key: Buffer; rangeEnd: Buffer } {
    const dice = this.random();
    if (dice < 0.4) return { key: this.key(), rangeEnd: none };
    if (dice < 0.6) return this.pick([prefix('k/'), prefix('k/b'), prefix('x'), prefix('k/é')]);
    if (dice < 0.9) return { key: this.pick(keys), rangeEnd: this.pick(keys) };
    if (dice < 0.95)
      return { key: Buffer.from('k/\xff', 'latin1'), rangeEnd: Buffer.from('m\xc3', 'latin1') };
    return { key: this.pick([openEnd, ...keys]), rangeEnd: openEnd };
  }

  private revision({ revision, compactRevision }: Reached): bigint {
    if (this.chance(0.6)) return 0n;
    if (this.failing === 'puts') return BigInt(this.whole(compactRevision, revision));
    return BigInt(this.whole(Math.max(1, compactRevision - 2), revision + 2));
  }

  private compaction({ revision, compactRevision }: Reached): bigint {
    if (this.chance(0.3)) return BigInt(this.pick([0, compactRevision, revision + 5]));
    // Later revisions could be compacted before etcd has sent them to its watches.
    return BigInt(Math.max(0, revision - this.whole(30, 200)));
  }

  private range(reached: Reached): Partial<RangeRequest> {
    const bound = (): bigint =>
      this.chance(0.1) ? BigInt(this.whole(1, reached.revision + 1)) : 0n;
    const span = this.span();
    const canSortValues =
      Buffer.compare(span.key, Buffer.from('x')) < 0 && this.isBelowBinary(span);
    return {
      ...span,
      revision: this.revision(reached),
      limit: this.chance(0.4) ? BigInt(this.whole(0, 5)) : 0n,
      sortOrder: this.pick([0, 0, 1, 2]),
      sortTarget: this.pick([0, 0, 1, 2, 3, canSortValues ? 4 : 0]),
      keysOnly: this.chance(0.2),
      countOnly: this.chance(0.1),
      minModRevision: bound(),
      maxModRevision: bound(),
      minCreateRevision: bound(),
      maxCreateRevision: bound(),
    };
  }

  private isBelowBinary({ rangeEnd }: { rangeEnd: Buffer }): boolean {
    return !rangeEnd.equals(openEnd) && Buffer.compare(rangeEnd, Buffer.from('x')) < 0;
  }

  private put(key: Buffer = this.key()): Partial<PutRequest> {
    const isBinary = binaryKeys.includes(key);
    const bytes = Buffer.from(Array.from({ length: this.whole(0, 6) }, () => this.whole(0, 255)));
    const mayFail = this.failing !== 'ranges';
    const ignoreValue = mayFail && this.chance(0.07);
    const ignoreLease = mayFail && this.chance(0.07);
    return {
      key,
      value:
        ignoreValue && this.chance(0.8)
          ? none
          : isBinary
            ? bytes
            : Buffer.from(this.pick(textValues)),
      lease:
        mayFail && this.chance(0.2) && !ignoreValue && !(ignoreLease && this.chance(0.8))
          ? this.lease()
          : 0n,
      prevKv: this.chance(0.3),
      ignoreValue,
      ignoreLease,
    };
  }

  private deletion(): Partial<DeleteRangeRequest> {
    const span = this.span();
    // A range from the first key on holds Skein's own keys.
    const key = span.key.equals(openEnd) ? (keys[0] as Buffer) : span.key;
    return { ...span, key, prevKv: this.chance(0.4) };
  }

  /** Nested transactions beside each other write different keys. */
  private transaction(
    reached: Reached,
    depth: number,
    own: readonly Buffer[],
  ): Partial<TxnRequest> {
    if (depth === 1) this.failing = this.pick(['puts', 'ranges']);
    const isTooLong = depth === 1 && this.chance(0.01);
    const compare = Array.from({ length: this.whole(0, 2) }, () => this.compare(reached));
    return {
      compare,
      success: this.operations(reached, depth, own, isTooLong ? 129 : this.whole(0, 4)),
      failure: this.operations(reached, depth, own, this.whole(0, 3)),
    };
  }

  private operations(
    reached: Reached,
    depth: number,
    own: readonly Buffer[],
    count: number,
  ): RequestOp[] {
    const parts =
      own.length >= 2 && depth < 4
        ? [own.filter((_, at) => at % 2 === 0), own.filter((_, at) => at % 2 === 1)]
        : [];
    return Array.from({ length: count }, () => {
      const dice = this.random();
      const nested = dice < 0.12 ? parts.pop() : undefined;
      if (nested !== undefined) {
        return {
          requestTxn: TxnRequest.fromPartial(
            this.transaction(reached, depth + 1, nested) as object,
          ),
        };
      }
      if (dice < 0.5)
        return {
          requestPut: PutRequest.fromPartial(this.put(this.chance(0.02) ? none : this.pick(own))),
        };
      if (dice < 0.65) {
        const key: Buffer = this.pick(own);
        const rangeEnd: Buffer =
          depth === 1 && this.chance(0.2) ? prefix(key.toString()).rangeEnd : none;
        return {
          requestDeleteRange: DeleteRangeRequest.fromPartial({
            key,
            rangeEnd,
            prevKv: this.chance(0.5),
          }),
        };
      }
      if (dice < 0.655) return {};
      return { requestRange: RangeRequest.fromPartial(this.range(reached)) };
    });
  }

  private compare({ revision }: Reached): Compare {
    const key = this.chance(0.02) ? none : this.pick(keys);
    const rangeEnd = this.chance(0.2) ? prefix('k/').rangeEnd : none;
    const target = this.pick([0, 1, 2, 3, 4]) as CompareTarget;
    const number = BigInt(this.chance(0.4) ? 0 : this.whole(1, revision));
    const common = { key, rangeEnd, target, result: this.pick([0, 1, 2, 3]) as CompareResult };
    switch (target) {
      case CompareTarget.VERSION:
        return { ...common, version: BigInt(this.whole(0, 3)) };
      case CompareTarget.CREATE:
        return { ...common, createRevision: number };
      case CompareTarget.MOD:
        return { ...common, modRevision: number };
      case CompareTarget.LEASE:
        return { ...common, lease: this.chance(0.5) ? 0n : this.lease() };
      default:
        return { ...common, value: Buffer.from(this.pick(textValues)) };
    }
  }

  private watch({ revision, compactRevision }: Reached): Partial<WatchCreateRequest> {
    const isPast = this.chance(0.5);
    return {
      ...(this.chance(0.9) ? this.span() : { key: none, rangeEnd: openEnd }),
      startRevision: isPast
        ? BigInt(this.whole(Math.max(compactRevision + 1, revision - 25), revision + 3))
        : 0n,
      watchId: this.chance(0.1) ? 7n : 0n,
      prevKv: this.chance(0.5),
      filters: this.pick([[], [], [0], [1], [0, 1]]),
      fragment: this.chance(0.2),
    };
  }
}

function prefix(text: string): { key: Buffer; rangeEnd: Buffer } {
  const key = Buffer.from(text);
  const rangeEnd = Buffer.from(key);
  rangeEnd[rangeEnd.length - 1] = (rangeEnd.at(-1) ?? 0) + 1;
  return { key, rangeEnd };
}
