// The generated references say what the code says. `npm run docs` writes them again.

import { expect, it } from '@jest/globals';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { tokenNote } from '../../apps/cli/src/help/print-help';
import { makeProgram } from '../../apps/cli/src/program';
import { routes } from '../../apps/gateway/src/controllers/index';
import { openApiDocument } from '../../apps/gateway/src/routes/openapi';
import { cliReference } from '../support/references/cli-reference';
import { commandTree, type Parameter } from '../support/references/command-tree';
import { manPage } from '../support/references/man-page';
import { problemReference } from '../support/references/problem-reference';
import { restReference } from '../support/references/rest-reference';

const root = new URL('../..', import.meta.url).pathname;
const read = (path: string): string => readFileSync(join(root, path), 'utf8');

/** The rows of the table with this head. It has two columns; links become their text. */
function rowsOf(path: string, head: string): Parameter[] {
  const [, rest] = read(path).split(`${head}\n|---|---|\n`);
  if (rest === undefined) throw new Error(`${path} has no table ${head}`);
  const [rows = ''] = rest.replaceAll(/\[(.*?)\]\(.*?\)/g, '$1').split('\n\n');
  return [...rows.matchAll(/^\| `?(.*?)`? \| (.*) \|$/gm)].map(
    ([, term = '', description = '']) => ({ term, description }),
  );
}

const commands = { ...commandTree(makeProgram()), notes: tokenNote };
const generated = {
  'docs/reference/cli.md': cliReference(commands),
  'docs/reference/rest-api.md': restReference(await openApiDocument(routes)),
  'docs/reference/problems.md': problemReference(),
  'deploy/skein.1': manPage(commands, {
    exitCodes: rowsOf('docs/reference/errors.md', '| CLI exit code | meaning |'),
    environment: rowsOf('docs/reference/configuration.md', '| setting | description |'),
  }),
};

it.each(Object.entries(generated))('%s is current; `npm run docs` writes it', (path, text) => {
  if (process.env['SKEIN_WRITE_DOCS'] === '1') writeFileSync(join(root, path), text);
  expect(read(path)).toBe(text);
});
