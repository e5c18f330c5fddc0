import { describe, expect, it } from '@jest/globals';
import { Command } from 'commander';
import { commaList } from './command-options';

describe('an option with a list', () => {
  it.each([
    [['--only', 'a, b,c']],
    [['--only', 'a', '--only', 'b', '--only', 'c']],
    [['--only', 'a,b', '--only', 'c']],
  ])('keeps every name of %j', (args) => {
    const command = new Command().option('--only <names>', '', commaList);
    expect(command.parse(args, { from: 'user' }).opts()).toEqual({ only: ['a', 'b', 'c'] });
  });
});
