// Messages, help, units and comments name pages of the manual. Each of these pages must exist.

import { expect, it } from '@jest/globals';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { anchorsOf } from './anchors';

const root = new URL('../..', import.meta.url).pathname;
const read = (path: string): string => readFileSync(join(root, path), 'utf8');

const filesBelow = (folder: string): string[] =>
  readdirSync(join(root, folder), { withFileTypes: true }).flatMap((entry) => {
    if (['node_modules', 'generated'].includes(entry.name)) return [];
    const path = join(folder, entry.name);
    if (entry.isDirectory()) return filesBelow(path);
    return entry.isFile() && !path.endsWith('.md') ? [path] : [];
  });

const folders = ['.ci', '.github', 'apps', 'deploy', 'examples', 'lab', 'libs', 'test', 'tools'];
const files = ['docker-compose.yml', 'skein', ...folders.flatMap(filesBelow)];
const links = files.flatMap((file) =>
  [...read(file).matchAll(/\b(docs\/[\w/-]+\.md)(?:#([\w-]+))?/g)].map(([, page = '', anchor]) => ({
    file,
    page,
    anchor,
  })),
);
const ofProduct = links.filter(({ file }) => /^(apps|deploy|libs)\//.test(file));

it('the code names only pages and headings that exist', () => {
  const broken = links.filter(
    ({ page, anchor }) =>
      !existsSync(join(root, page)) || (anchor !== undefined && !anchorsOf(page).includes(anchor)),
  );
  expect(broken).toEqual([]);
});

it('the packages contain each page that the product names', () => {
  const { files: packed } = JSON.parse(read('package.json')) as { files: string[] };
  const isPacked = (page: string) => packed.some((place) => `${page}/`.startsWith(`${place}/`));
  expect(ofProduct).not.toEqual([]);
  expect(ofProduct.filter(({ page }) => !isPacked(page))).toEqual([]);
});
