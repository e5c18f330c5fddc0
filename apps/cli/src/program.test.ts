import { describe, expect, it } from '@jest/globals';
import type { Command } from 'commander';
import { makeProgram } from './program';
import { completionScript } from './completion/completion';

const program = makeProgram();

function leaves(command: Command): Command[] {
  if (command.commands.length === 0) return [command];
  return command.commands.flatMap(leaves);
}

describe('commands', () => {
  it.each(leaves(program).map((command) => ({ name: command.name(), command })))(
    '$name has descriptions for itself and its options',
    ({ command }) => {
      const isHidden = (command as Command & { _hidden?: boolean })._hidden === true;
      if (!isHidden) expect(command.description()).not.toBe('');
      for (const option of command.options) {
        if (!isHidden) expect(option.description).not.toBe('');
      }
    },
  );
});

describe('completion', () => {
  it('contains all commands with their options', () => {
    const script = completionScript(program, 'bash');
    expect(script).toMatch(
      /^ {4}"network"\) words="create list show update delete add-subnet route addresses/m,
    );
    expect(script).toMatch(/^ {4}"network create"\) words=".*--subnet/m);
    expect(script).toMatch(/^ {4}"network ls"\) words=".*--watch/m);
    expect(script).toMatch(
      /^ {4}"verify"\) words="all consensus system encryption gateway policy/m,
    );
    expect(script).not.toContain('simulate-shard');
  });

  it('supports each shell', () => {
    expect(completionScript(program, 'zsh')).toContain('compdef _skein skein');
    expect(completionScript(program, 'fish')).toContain(
      `complete -c skein -f -n 'test "$(__skein_path)" = "network"' -a create`,
    );
  });
});

describe('a command that removes something', () => {
  const removes = /^(remove|delete|revoke|detach|clear|end what|stop publishing|uninstall|close)\b/;
  const pathOf = (command: Command): string =>
    command.parent ? `${pathOf(command.parent)} ${command.name()}` : command.name();
  const removing = leaves(program)
    .filter((command) =>
      [command.name(), ...command.aliases(), command.description()].some((text) =>
        removes.test(text),
      ),
    )
    .map((command) => ({ path: pathOf(command), command }));

  it('is found by its name or its description', () => {
    expect(removing.length).toBeGreaterThan(18);
  });

  it.each(removing)('$path accepts --yes, and takes no mere id', ({ command }) => {
    expect(command.options.map(({ flags }) => flags)).toContain('-y, --yes');
    expect(command.registeredArguments.filter((given) => /\bid$/i.test(given.name()))).toEqual([]);
  });
});
