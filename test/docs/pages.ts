// Lists the pages of the manual.

import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { home } from '../support/skein-command';

/** The Markdown files in a folder and in its subfolders, as paths from the repository's root. */
export function pagesBelow(folder: string): string[] {
  return readdirSync(join(home, folder), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md'))
    .map((name) => join(folder, name));
}
