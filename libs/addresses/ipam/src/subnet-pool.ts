// The free addresses of a subnet: which may be allocated dynamically, how many of them are in use, and where the search for the next one
// starts. Contains only numbers. The view knows the holders.

import type { SubnetRecord } from '@skein/contracts';
import {
  addressAt,
  cidr,
  cidrSize,
  contains,
  formatCidr,
  offsetOf,
  usableCount,
  usableOffsets,
  type Address,
  type Cidr,
} from '@skein/ip';

/** A range of offsets in the subnet from which addresses are chosen. */
interface Span {
  readonly first: bigint;
  readonly last: bigint;
  /** Offset at which the next search starts. */
  next: bigint;
}

/** The end of an IPv6 subnet is reserved for anycast (RFC 2526), and hard to read. So `::ffff` counts as its end. */
const shortIpv6Offsets = 0xffffn;

/** In a /24, the first service gets .191, which is also below the popular .200. */
const sparedAtEnd = 63n;

export class SubnetPool {
  readonly cidr: Cidr;
  private readonly dynamic: Span;
  /** Ranges from requests, by their first and last offset. Undefined until there is one. */
  private named: Map<string, Span> | undefined;
  /** Number of dynamic addresses with a record. */
  private occupied = 0;
  /** Offset at which the next search from the end starts. */
  private nextFromEnd: bigint | undefined;

  constructor(record: SubnetRecord) {
    this.cidr = cidr(record.cidr);
    this.dynamic = this.spanOf(record.range === undefined ? this.cidr : cidr(record.range));
  }

  /** Number of usable addresses, dynamic or not. */
  get total(): bigint {
    return usableCount(this.cidr);
  }

  /** Number of addresses from which one is chosen. */
  get dynamicCount(): bigint {
    return this.dynamic.last - this.dynamic.first + 1n;
  }

  /** Whether a dynamic address without a record exists. */
  get hasFree(): boolean {
    return BigInt(this.occupied) < this.dynamicCount;
  }

  contains(address: Address): boolean {
    return contains(this.cidr, address);
  }

  /** `range` comes from a request and replaces the subnet's range. */
  isDynamic(address: Address, range?: Cidr): boolean {
    if (!contains(this.cidr, address)) return false;
    return isIn(this.spanFor(range), offsetOf(this.cidr, address));
  }

  /** To be called when the record of an address is created (+1) or deleted (-1). */
  count(address: Address, change: 1 | -1): void {
    if (this.isDynamic(address)) this.occupied += change;
  }

  /** Next-fit: the first address without a record after the last allocated one, or null if there is none. */
  findFree(isOccupied: (address: Address) => boolean, range?: Cidr): Address | null {
    if (range === undefined && !this.hasFree) return null;
    const span = this.spanFor(range);
    const size = span.last - span.first + 1n;
    let offset = span.next;
    for (let checked = 0n; checked < size; checked += 1n) {
      const address = addressAt(this.cidr, offset);
      if (!isOccupied(address)) return address;
      offset = after(span, offset);
    }
    return null;
  }

  /**
   * Like `findFree`, but downwards. People choose fixed addresses near the start and the end of an
   * IPv4 subnet, and a service must not take one before its container asks for it.
   */
  findLastFree(isOccupied: (address: Address) => boolean): Address | null {
    if (!this.hasFree) return null;
    const { first, last } = this.dynamic;
    const short = first | shortIpv6Offsets;
    const end = this.cidr.family === 6 && short < last ? short : last;
    const quarter = this.cidr.family === 4 ? (end - first) / 4n : 0n;
    const start = end - (quarter < sparedAtEnd ? quarter : sparedAtEnd);
    for (let checked = first; checked <= end; checked += 1n) {
      const offset = this.nextFromEnd ?? start;
      this.nextFromEnd = offset === first ? end : offset - 1n;
      const address = addressAt(this.cidr, offset);
      if (!isOccupied(address)) return address;
    }
    return this.findFree(isOccupied);
  }

  /** The next search starts after this address. */
  advancePast(address: Address): void {
    if (!contains(this.cidr, address)) return;
    const offset = offsetOf(this.cidr, address);
    advance(this.dynamic, offset);
    this.named?.forEach((span) => advance(span, offset));
  }

  withPrefix(address: Address): string {
    return formatCidr(address, this.cidr.prefixLength);
  }

  private spanFor(range: Cidr | undefined): Span {
    if (range === undefined) return this.dynamic;
    const span = this.spanOf(range);
    const key = `${span.first} ${span.last}`;
    this.named ??= new Map();
    const known = this.named.get(key);
    if (known === undefined) this.named.set(key, span);
    return known ?? span;
  }

  /** Excludes the network and broadcast addresses. Empty if the range is in another subnet. */
  private spanOf(range: Cidr): Span {
    const usable = usableOffsets(this.cidr);
    const start = range.value - this.cidr.value;
    const end = start + cidrSize(range) - 1n;
    const first = start > usable.first ? start : usable.first;
    return { first, last: end < usable.last ? end : usable.last, next: first };
  }
}

function isIn({ first, last }: Span, offset: bigint): boolean {
  return offset >= first && offset <= last;
}

function advance(span: Span, offset: bigint): void {
  if (isIn(span, offset)) span.next = after(span, offset);
}

function after({ first, last }: Span, offset: bigint): bigint {
  return offset === last ? first : offset + 1n;
}
