// Reads the commands from the shell blocks of a document, each with the comment behind it. A block marked `sh run` is tested on a running
// cluster, one marked `sh own` on a cluster that the reader starts. Other blocks are checked elsewhere.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { home } from '../support/skein-command';

export interface Command {
  readonly text: string;
  /** The comment behind the command; may be empty. */
  readonly comment: string;
  /** Expected output: the part of the comment behind an arrow. */
  readonly shows: string;
  /** Whether the command asks for confirmation, according to the comment. */
  readonly asks: boolean;
  /** Whether the command must fail, according to the comment. */
  readonly fails: boolean;
  readonly isInBackground: boolean;
}

export type Mark = 'run' | 'own' | '';

const block = /^```sh ?(.*)\n([^]*?)^```$/gm;

/** One list per block with this mark. */
export function blocksOf(document: string, mark: Mark): Command[][] {
  const text = readFileSync(join(home, document), 'utf8');
  return [...text.matchAll(block)]
    .filter(([, marked]) => marked === mark)
    .map(([, , body = '']) => commandsOf(body));
}

export function commandsOf(body: string): Command[] {
  return body
    .replaceAll('\\\n', ' ')
    .split('\n')
    .filter((line) => line.trim() !== '')
    .map(parseLine);
}

export const runnableBlocks = (document: string): Command[][] => blocksOf(document, 'run');

/** The block of the README whose first command begins with these words. */
export function readmeBlock(start: string): [Command, ...Command[]] {
  const blocks = blocksOf('README.md', '');
  const [first, ...others] = blocks.find(([command]) => command?.text.startsWith(start)) ?? [];
  if (first === undefined) throw new Error(`no block of the README begins with '${start}'`);
  return [first, ...others];
}

function parseLine(line: string): Command {
  const [, typed = line, told = ''] = /^(.*?)\s+# (.*)$/.exec(line) ?? [];
  const [comment = '', shows = ''] = told.split('→').map((part) => part.trim());
  const isInBackground = typed.trimEnd().endsWith('&');
  const text = typed.replace(/&\s*$/, '').trim();
  const [asks, fails] = [/\basks\b/.test(comment), /^fails\b/.test(comment)];
  return { text, comment, shows, asks, fails, isInBackground };
}

/** Splits a line without variables into words, as a shell does. */
export function wordsOf(text: string): string[] {
  return [...text.matchAll(/'([^']*)'|"([^"]*)"|(\S+)/g)].map(
    ([, single, double, bare]) => single ?? double ?? bare ?? '',
  );
}
