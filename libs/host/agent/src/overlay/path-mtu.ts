// Measures the MTU of a path on which full-size frames are lost, by binary search. A size counts as too large after
// two losses, because any frame may be lost. The result is checked in every later round, and measured again if it no longer holds.

import { smallestFrameBytes } from './probe-frame';

/** The search ends within this difference. */
const nearEnoughBytes = 4;
const lossesToFail = 2;
/** Rounds for which a result must stay the same before it is used. */
const settlingRounds = 5;

export class PathMtu {
  #carried = smallestFrameBytes;
  #failing: number;
  #asked: { readonly sequence: number; readonly size: number } | null = null;
  #losses = 0;
  #stoodRounds = 0;
  #settled: number | null = null;

  /** `failing`: a probe size in bytes that is known to be too large. */
  constructor(failing: number) {
    this.#failing = failing;
  }

  /**
   * Call once a round. Returns the next frame to send. If the last one has not returned, it counts as lost.
   */
  next(sequence: number): { readonly sequence: number; readonly size: number } {
    if (this.#asked !== null) this.#lose(this.#asked.size);
    const isFound = this.#failing - this.#carried <= nearEnoughBytes;
    this.#stoodRounds = isFound ? this.#stoodRounds + 1 : 0;
    if (this.#stoodRounds >= settlingRounds) this.#settled = this.#carried;
    const size = isFound ? this.#carried : Math.floor((this.#carried + this.#failing) / 2);
    return (this.#asked = { sequence, size });
  }

  came(sequence: number): void {
    if (this.#asked?.sequence !== sequence) return;
    this.#carried = this.#asked.size;
    this.#losses = 0;
    this.#asked = null;
  }

  /** Size of the largest probe that returned, in bytes. Null until a result is stable; then the last stable one. */
  get settled(): number | null {
    return this.#settled;
  }

  #lose(size: number): void {
    this.#losses += 1;
    if (this.#losses < lossesToFail) return;
    this.#losses = 0;
    this.#failing = size;
    // The path has become smaller since.
    if (size <= this.#carried) this.#carried = Math.min(smallestFrameBytes, size);
  }
}
