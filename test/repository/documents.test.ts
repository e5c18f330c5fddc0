// Each file that a page names must exist, and each link must lead somewhere.

import { describe, expect, it } from '@jest/globals';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { pagesBelow } from '../docs/pages';
import { anchorsOf } from './anchors';

const root = new URL('../..', import.meta.url).pathname;
const pages = [
  'ARCHITECTURE.md',
  'CHANGELOG.md',
  'CONTRIBUTING.md',
  'README.md',
  'SECURITY.md',
  ...pagesBelow('docs'),
  ...pagesBelow('examples'),
];

/** A path from the repository's root; patterns and places in a cluster's own folders are none. */
const path = /`((?:apps|deploy|docs|lab|libs|prisma|test|tools)\/[\w./-]+)`/g;
const link = /\]\((?!https?:|#)([^)#]+)(?:#[^)]*)?\)/g;
const linkToHeading = /\]\((?!https?:)([^)#]*)#([^)]+)\)/g;

const read = (page: string): string => readFileSync(join(root, page), 'utf8');

/** Whether a file with this end of a path lies in the folder or below it. Without a folder, it may be in any project. */
const hasFile = (folder: string, end: string): boolean =>
  (folder === '' ? ['apps', 'libs'] : [folder])
    .flatMap((each) => readdirSync(join(root, each), { recursive: true, encoding: 'utf8' }))
    .some((file) => `/${file}`.endsWith(`/${end}`));

it('docs/README.md links to every page but the decisions', () => {
  const wanted = pages.flatMap((page) => /^docs\/(?!adr|README)(.*)/.exec(page)?.[1] ?? []);
  expect(wanted.filter((page) => !read('docs/README.md').includes(`](${page})`))).toEqual([]);
});

it('each short name of a source file in ARCHITECTURE.md lies near the full path before it', () => {
  const lost = read('ARCHITECTURE.md')
    .split('\n')
    .flatMap((line) => {
      let folder = '';
      return [...line.matchAll(/`([\w./-]+)`/g)].flatMap(([whole, name = '']) => {
        if (whole.match(path) !== null) folder = /\.\w+$/.test(name) ? dirname(name) : name;
        else if (name.endsWith('.ts') && !hasFile(folder, name)) return [name];
        return [];
      });
    });
  expect(lost).toEqual([]);
});

describe.each(pages)('%s', (page) => {
  const text = read(page);

  it('names only files that exist', () => {
    const named = [...text.matchAll(path)].map(([, name = '']) => name);
    expect(named.filter((name) => !existsSync(join(root, name)))).toEqual([]);
  });

  it('links only to headings that exist', () => {
    const broken = [...text.matchAll(linkToHeading)].filter(
      ([, to = '', anchor = '']) =>
        !anchorsOf(to === '' ? page : join(dirname(page), to)).includes(anchor),
    );
    expect(broken.map(([whole]) => whole)).toEqual([]);
  });

  it('links only to files that exist', () => {
    const linked = [...text.matchAll(link)].map(([, to = '']) => to);
    expect(linked.filter((to) => !existsSync(join(root, dirname(page), to)))).toEqual([]);
  });
});
