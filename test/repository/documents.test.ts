// Pages for developers name files of this repository: each must exist, and each link must lead somewhere.

import { describe, expect, it } from '@jest/globals';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

const root = new URL('../..', import.meta.url).pathname;
const pages = [
  'ARCHITECTURE.md',
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  'README.md',
  ...['docs', 'docs/adr', 'docs/runbooks'].flatMap((folder) =>
    readdirSync(join(root, folder))
      .filter((name) => name.endsWith('.md'))
      .map((name) => join(folder, name)),
  ),
];

/** A path from the repository's root; patterns and places in a cluster's own folders are none. */
const path = /`((?:apps|deploy|docs|lab|libs|prisma|test|tools)\/[\w./-]+)`/g;
const link = /\]\((?!https?:|#)([^)#]+)(?:#[^)]*)?\)/g;

describe.each(pages)('%s', (page) => {
  const text = readFileSync(join(root, page), 'utf8');

  it('names only files that exist', () => {
    const named = [...text.matchAll(path)].map(([, name = '']) => name);
    expect(named.filter((name) => !existsSync(join(root, name)))).toEqual([]);
  });

  it('links only to files that exist', () => {
    const linked = [...text.matchAll(link)].map(([, to = '']) => to);
    expect(linked.filter((to) => !existsSync(join(root, dirname(page), to)))).toEqual([]);
  });
});
