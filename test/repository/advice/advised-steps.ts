// Lists the commands that the product's messages name.

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { commandsIn } from '@skein/advice';
import type { Command } from 'commander';
import ts from 'typescript';
import { makeProgram } from '../../../apps/cli/src/program';

const root = join(import.meta.dirname, '../../..');
const program = makeProgram();

/** These files print help, or write scripts. */
const withoutMessages = /\/(commands|program)\.ts$|\/(help|completion|lab)\/|^libs\/host\/kernel\//;
/** These variables hold the name of a program. */
const programs: Record<string, string> = { program: 'iptables', runtime: 'docker' };
/** These fields describe the REST API or the file format. */
const descriptions = ['description', 'summary', 'example'];

export function sourcesBelow(...folders: string[]): [path: string, text: string][] {
  return folders
    .flatMap((top) =>
      readdirSync(join(root, top), { recursive: true, encoding: 'utf8' }).map((at) =>
        join(top, at),
      ),
    )
    .filter((path) => /\.tsx?$/.test(path) && !/node_modules|generated/.test(path))
    .map((path) => [path, readFileSync(join(root, path), 'utf8')]);
}

/** Returns the strings of a file, with `X` for each value that is filled in. */
export function stringsIn(path: string, text: string): string[] {
  const strings: string[] = [];
  const visit = (node: ts.Node): void => {
    if (ts.isPropertyAssignment(node) && descriptions.includes(node.name.getText(file))) return;
    // A script runs on a host, and nobody reads it.
    if (ts.isTaggedTemplateExpression(node) && node.tag.getText(file) === 'script') return;
    if (ts.isStringLiteralLike(node)) strings.push(node.text);
    if (ts.isTemplateExpression(node))
      strings.push(node.head.text + node.templateSpans.map(textOf).join(''));
    ts.forEachChild(node, visit);
  };
  const textOf = ({ expression, literal }: ts.TemplateSpan): string =>
    (/^ (-I|-D|rm) /.test(literal.text) ? programs[expression.getText(file)] : 'X') + literal.text;
  const file = ts.createSourceFile(path, text, ts.ScriptTarget.Latest);
  visit(file);
  return strings;
}

/** Returns the words of a command without its arguments, and its first option. */
function wordsOf(line: string): string[] {
  const [name = '', ...rest] = line.replace(/[;|].*/, '').split(' ');
  const option = rest.filter((word) => /^--?[a-z][a-z-]*(-\d+)?$/.test(word)).slice(0, 1);
  if (name === 'ip') return ['ip', 'rule'];
  if (name !== 'skein')
    return [name, ...rest.slice(0, 1).filter((word) => /^[a-z-]+$/i.test(word))];
  const words = [name];
  let parser: Command = program;
  for (const word of rest) {
    const child = parser.commands.find((each) => each.name() === word);
    if (child === undefined) break;
    words.push(word);
    parser = child;
  }
  return words.length === 1 ? [] : [...words, ...option];
}

/** Returns each step once, by the name that `@skein/advice` describes. */
export function namedSteps(): string[] {
  const sources = sourcesBelow('apps', 'libs').filter(
    ([path]) => /\/src\//.test(path) && !path.includes('.test.') && !withoutMessages.test(path),
  );
  const steps = sources.flatMap(([path, text]) => {
    const file = path.replace('/src/', '/').replace(/^.*?([^/]+\/[^/]+)\.tsx?$/, '$1');
    return stringsIn(path, text)
      .flatMap(commandsIn)
      .map(wordsOf)
      .filter((words) => words.length > 0)
      .map((words) => `${file}: ${words.join(' ')}`);
  });
  return [...new Set(steps)].sort();
}
