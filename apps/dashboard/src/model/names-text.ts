// Names and counts in a sentence. A long list has only its first names.

import { listed } from '@skein/basics';
import { projectLabel } from '@skein/share';

export const namesText = (names: readonly string[]): string => listed(names, 12);

/** The exact size of an IPv6 subnet tells nobody anything. */
export const countText = (count: number | string): string =>
  Number(count) > 1e9 ? 'over a billion' : Number(count).toLocaleString('en');

/** Writes the project in selectors as people type it. Both spellings select the same. */
export const withShortProjects = (text: string): string =>
  text.replaceAll(`label:${projectLabel}=`, 'project=');
