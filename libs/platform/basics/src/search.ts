// Binary search.

/** The first position from `low` up to `high` for which `isBefore` is false, or `high`. It must be false for all later ones too. */
export function search(low: number, high: number, isBefore: (at: number) => boolean): number {
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (isBefore(middle)) low = middle + 1;
    else high = middle;
  }
  return low;
}
