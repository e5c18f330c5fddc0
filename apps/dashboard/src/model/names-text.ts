// Names and counts in a sentence. A long list has only its first names.

import { listed } from '@skein/basics';

export const namesText = (names: readonly string[]): string => listed(names, 12);

/** The exact size of an IPv6 subnet tells nobody anything. */
export const countText = (count: number | string): string =>
  Number(count) > 1e9 ? 'over a billion' : Number(count).toLocaleString('en');
