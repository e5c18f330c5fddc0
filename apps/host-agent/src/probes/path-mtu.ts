// The binary search for the MTU of one path in the underlay. When it has ended, it goes on trying
// the next larger size. So it notices both a wrong result and a repair. Pure.

/** Every IPv4 path carries packets of this size. */
const leastMtu = 576;
/** A single packet may be lost for other reasons than its size. */
const lossesToFail = 2;
/** A result is used when the next larger size was lost this often in a row. */
const lossesToSettle = 5;

export class PathMtu {
  #carried: number;
  #failing: number;
  #losses = 0;
  #settled: number | undefined;

  /** `known`: the result of an earlier search. */
  constructor(known?: number) {
    this.#carried = known ?? leastMtu;
    this.#failing = known === undefined ? Infinity : known + 1;
    this.#settled = known;
  }

  /** The last result. It stays while a new search runs. */
  get settled(): number | undefined {
    return this.#settled;
  }

  /** The largest size that is known to pass. */
  get carried(): number {
    return this.#carried;
  }

  get isSearching(): boolean {
    return this.#settled !== this.#carried || !this.#isFound;
  }

  get #isFound(): boolean {
    return this.#failing === this.#carried + 1;
  }

  nextSize(linkMtu: number): number {
    return Math.min(linkMtu, Math.ceil((this.#carried + this.#failing) / 2));
  }

  passed(size: number): void {
    this.#carried = size;
    if (size >= this.#failing) this.#failing = Infinity;
    this.#losses = 0;
  }

  lost(size: number): void {
    this.#losses += 1;
    if (this.#isFound) {
      if (this.#losses >= lossesToSettle) this.#settled = this.#carried;
    } else if (this.#losses >= lossesToFail) {
      this.#failing = size;
      this.#losses = 0;
    }
  }

  /** The size that was known to pass does so no more. */
  shrank(): void {
    if (this.#carried === leastMtu) return;
    this.#failing = this.#carried;
    this.#carried = leastMtu;
    this.#losses = 0;
  }
}
