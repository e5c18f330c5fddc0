// Each `skein …` in the documents is a command that the command line knows, options included.

import { describe, expect, it } from '@jest/globals';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Command as Parser } from 'commander';
import { refuseByThrowing } from '../../apps/cli/src/output/usage';
import { makeProgram } from '../../apps/cli/src/program';
import { blocksOf, wordsOf } from '../docs/code-blocks';
import { pagesBelow } from '../docs/pages';

const root = new URL('../..', import.meta.url).pathname;
const documents = [
  'README.md',
  'CONTRIBUTING.md',
  // Decisions have no commands to type, and the reference is generated from the command line itself.
  ...pagesBelow('docs').filter((page) => !/^docs\/(adr\/|reference\/cli\.md)/.test(page)),
];

const program = makeProgram();
refuseByThrowing(program, true);
const settings = readFileSync(join(root, 'docs/reference/configuration.md'), 'utf8');

/** A command in the middle of a sentence, often without its arguments. */
const mention = /`(?:\.\/)?skein (?!setup)([a-z][^`|…]*)`/g;

/** What is wrong with a command line; empty if nothing is. */
function faultOf(words: readonly string[], parser: Parser = program): string {
  const { operands, unknown } = parser.parseOptions([...words]);
  const [verb = '', ...rest] = operands;
  const child = parser.commands.find((each) => [each.name(), ...each.aliases()].includes(verb));
  if (child !== undefined) return faultOf(words.slice(words.indexOf(verb) + 1), child);
  if (parser.commands.length > 0) return `${parser.name()} has no ${[verb, ...rest].join(' ')}`;
  if (parser.name() === 'exec' || parser.name() === 'test') return '';
  if (unknown.length > 0) return `${parser.name()} has no option ${unknown.join(' ')}`;
  const taken = parser.registeredArguments;
  const least = taken.filter(({ required }) => required).length;
  const most = taken.some(({ variadic }) => variadic) ? Number.POSITIVE_INFINITY : taken.length;
  const fits = operands.length >= least && operands.length <= most;
  return fits ? '' : `${parser.name()} takes other arguments than ${operands.join(' ')}`;
}

describe.each(documents)('%s', (document) => {
  const lines = (mark: 'run' | 'own' | '') => blocksOf(document, mark).flat();

  it('says nothing that the command line does not know', () => {
    const typed = (['run', 'own', ''] as const)
      .flatMap(lines)
      .flatMap(({ text }) => text.split(/;| \| | >/).map((part) => part.trim()));
    const wrong = typed
      .filter((text) => /^(\.\/)?skein (?!setup( --dev)?$)/.test(text))
      .map((text) => [text, faultOf(wordsOf(text).slice(1))] as const)
      .filter(([, fault]) => fault !== '');
    expect(wrong).toEqual([]);
    const mentioned = [...readFileSync(join(root, document), 'utf8').matchAll(mention)]
      .map(([, line = '']) => [line, faultOf(wordsOf(line))] as const)
      .filter(([, fault]) => / has no /.test(fault));
    expect(mentioned).toEqual([]);
    const named = typed.flatMap((text) => /^(SKEIN_\w+)=/.exec(text)?.[1] ?? []);
    expect(named.filter((name) => !settings.includes(`\`${name}\``))).toEqual([]);
  });
});

describe('a mistake', () => {
  it.each([
    ['a verb that is not there', 'cluster burn m1', 'cluster has no burn m1'],
    ['an option that is not there', 'host list --all', 'list has no option --all'],
    ['an argument too few', 'explain web a', 'explain takes other arguments than web a'],
    ['an argument too many', 'host show h1 h2', 'show takes other arguments than h1 h2'],
  ])('is found: %s', (_, line, fault) => {
    expect(faultOf(line.split(' '))).toBe(fault);
  });
});
