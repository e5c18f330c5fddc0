// What can be checked about docs/getting-started without hosts. A trial in test/docs follows it.

import { expect, it } from '@jest/globals';
import { readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { parse } from 'yaml';
import { pagesBelow } from '../docs/pages';
import { pagesFrom, pageText, pathFolder, showsOutput, stepsOf } from '../docs/path-steps';
import { home } from '../support/skein-command';

const pages = pagesFrom('install.md');

it('leads through all its pages, in the order that the first one lists', () => {
  const files = pagesBelow(pathFolder).map((path) => basename(path));
  expect(pages.toSorted()).toEqual(files.toSorted());
  const listed = [...pageText('install.md').matchAll(/^\d\. \[.*\]\((.*)\)$/gm)];
  expect(listed.map(([, page]) => page)).toEqual(pages.slice(1));
});

it('has at most 5,000 words, so that it can be followed in an hour', () => {
  expect(pages.map(pageText).join(' ').split(/\s+/).length).toBeLessThanOrEqual(5_000);
});

it.each(pages)('%s says where to type each command', (page) => {
  expect(stepsOf(page).filter((step) => 'machines' in step)).not.toEqual([]);
});

it('arrives at the rules of the example', () => {
  const saved = stepsOf('allow-and-deny.md').flatMap((step) => ('path' in step ? step : []));
  const example = readFileSync(join(home, 'examples/shop/skein.yaml'), 'utf8');
  expect(saved.map(({ content }) => parse(content))).toEqual([parse(example)]);
});

it.each([
  ['other ids and numbers', '94ec746a4f49: visit 1', '167c609df2ef:  visit 12', true],
  ['lines that are left out', '…\nh3 is …\n…', 'first\nh3 is up', true],
  ['another word', 'web 80/tcp denied', 'web 80/tcp allowed', false],
  ['another port', 'web 80/tcp denied', 'web 81/tcp denied', false],
  ['another host', 'h3 is up', 'h2 is up', false],
  ['a further line', 'h3 is up', 'h3 is up\nh2 is down', false],
])('compares an output that has %s', (_, shown, printed, isShown) => {
  expect(showsOutput(shown, printed)).toBe(isShown);
});
