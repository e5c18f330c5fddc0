// Reads the pages of docs/getting-started as steps. A shell block begins with `# on MACHINE`, and
// the text block after it is its output. A YAML block that begins with `# FILE` is a file to save.

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { home } from '../support/skein-command';
import { commandsOf, type Command } from './code-blocks';

export type Machine = 'h1' | 'h2' | 'h3' | 'vps' | 'home' | 'laptop';

export interface Typing {
  readonly machines: readonly Machine[];
  /** The page tells the reader to wait, so the commands may be repeated until they work. */
  readonly mayRepeat: boolean;
  readonly commands: readonly Command[];
  /** Empty if the page shows no output. */
  readonly output: string;
}

export interface SavedFile {
  readonly path: string;
  readonly content: string;
}

export const pathFolder = 'docs/getting-started';

const places: Readonly<Record<string, readonly Machine[]>> = {
  h1: ['h1'],
  h2: ['h2'],
  h3: ['h3'],
  vps: ['vps'],
  home: ['home'],
  'each host': ['h1', 'h2', 'h3'],
  'the laptop': ['laptop'],
};

export const pageText = (page: string): string =>
  readFileSync(join(home, pathFolder, page), 'utf8');

/** Returns this page, and those to which the lines `Next: …` lead from it. */
export function pagesFrom(page: string): string[] {
  const [, next] = /\nNext: \[.*\]\((.*)\)\.\n$/.exec(pageText(page)) ?? [];
  return next === undefined ? [page] : [page, ...pagesFrom(next)];
}

/** Throws if a shell block does not say where to type it. */
export function stepsOf(page: string): (Typing | SavedFile)[] {
  const blocks = [...pageText(page).matchAll(/^```(\w+)\n(.*)\n([^]*?)^```$/gm)];
  return blocks.flatMap(([, language, head = '', body = ''], at): (Typing | SavedFile)[] => {
    if (language === 'yaml' && head.startsWith('# '))
      return [{ path: head.slice(2), content: body }];
    if (language !== 'sh') return [];
    const [, place = '', wait] = /^# on (.*?)(, after a few seconds)?$/.exec(head) ?? [];
    const machines = places[place];
    if (machines === undefined) throw new Error(`${page}: no machine is named in '${head}'`);
    const [, nextLanguage, firstLine, otherLines] = blocks[at + 1] ?? [];
    const output = nextLanguage === 'text' ? `${firstLine}\n${otherLines}` : '';
    return [{ machines, mayRepeat: wait !== undefined, commands: commandsOf(body), output }];
  });
}

/** A command ends with 0, unless its comment says `ends with N`. */
export const exitCodeOf = ({ comment }: Command): number =>
  Number(/^ends with (\d+)/.exec(comment)?.[1] ?? 0);

/** Returns the lines of a text, with 0 for each id and for each number that is not a port. */
function steadyLines(text: string): string[] {
  return text
    .replaceAll(/\b[0-9a-f]{8,}\b|\bn[0-9a-f]{18}\b/g, '0')
    .replaceAll(/(?<![a-z\d])\d+(\.\d+)*(?!\d*\/(tcp|udp))/g, '0')
    .split('\n')
    .map((line) => line.trim().replaceAll(/\s+/g, ' '))
    .filter((line) => line !== '');
}

/**
 * Returns whether a page shows this output. `…` stands for any part of a line. On a line of its
 * own, it stands for any lines.
 */
export function showsOutput(shown: string, printed: string): boolean {
  const patterns = steadyLines(shown).map((line) => {
    const literal = line.replaceAll(/[$()*+.?[\\\]^{|}]/g, '\\$&');
    return line === '…' ? '(.*\n)*' : `${literal.replaceAll('…', '.*')}\n`;
  });
  return new RegExp(`^${patterns.join('')}$`).test(`${steadyLines(printed).join('\n')}\n`);
}
