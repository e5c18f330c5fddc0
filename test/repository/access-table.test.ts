// docs/reference/permissions.md shows who may do what as routes, contracts and permissions say it.

import { expect, it } from '@jest/globals';
import { readFileSync, writeFileSync } from 'node:fs';
import { documentedTables } from '../support/access-table';

const path = new URL('../../docs/reference/permissions.md', import.meta.url).pathname;

it.each(Object.entries(documentedTables))(
  'docs/reference/permissions.md is current: %s',
  (heading, table) => {
    const text = readFileSync(path, 'utf8');
    const [before = '', section = ''] = text.split(`## ${heading}\n`);
    const documented = /^\|.*\|$(\n^\|.*\|$)*/m.exec(section)?.[0] ?? '';
    if (process.env['SKEIN_WRITE_DOCS'] === '1') {
      writeFileSync(path, `${before}## ${heading}\n${section.replace(documented, () => table)}`);
      return;
    }
    // To rewrite docs/reference/permissions.md: npm run docs
    expect(documented).toBe(table);
  },
);
