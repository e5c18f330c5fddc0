import { describe, expect, it } from '@jest/globals';
import { makeProgram } from '../program';
import { completionScript } from '../completion/completion';
import { refuseByThrowing } from '../output/usage';
import { commandGroups } from './command-groups';
import { commandOf, helpText } from './print-help';
import { helpTopics } from './topics';

const program = makeProgram();
refuseByThrowing(program, true);

describe('skein help', () => {
  it('lists commands and topics', () => {
    expect(helpText(program, [])).toMatch(/^Usage: skein[^]*network[^]*^Topics:\n {2}networks /m);
  });

  it('fits on one screen with --help, and says where the rest is', () => {
    let text = '';
    makeProgram()
      .configureOutput({ writeOut: (written) => (text += written) })
      .outputHelp();
    const lines = text.trimEnd().split('\n');
    // The prompt takes the last of 24 lines.
    expect(lines.length).toBeLessThanOrEqual(23);
    expect(lines.filter((line) => line.length > 80)).toEqual([]);
    expect(text).toMatch(/^Everyday commands:\n {2}compose +run a Compose project/m);
    expect(text).toMatch(/^Set up a cluster: +install init join /m);
    expect(text).toContain('`skein help all`');
  });

  it('lists each command in a group with `all`, and those for developers last', () => {
    const text = helpText(program, ['all']);
    const listed = [...text.matchAll(/^ {2}([a-z]+) {2}/gm)].map(([, name]) => name);
    expect(listed).toEqual(Object.values(commandGroups).flat());
    expect(text.match(/^\S.*:$/gm)).toEqual(['Options:', ...Object.keys(commandGroups)]);
    expect(text).toMatch(/^Everyday commands:\n {2}compose +run a Compose project/m);
    expect(text).toMatch(/^For developers of Skein:\n {2}test /m);
  });

  it('lists subcommands with their arguments', () => {
    expect(helpText(program, ['network'])).toMatch(/^Commands:\n {2}create \[options\] <name>/m);
  });

  it.each(['help', 'completion', 'names-for', '--help', 'netwrok'])(
    'knows all commands if the first word is %s',
    (word) => {
      expect(makeProgram(word).commands).toHaveLength(program.commands.length);
    },
  );

  it('explains a topic and describes the commands to continue with', () => {
    const text = helpText(program, ['tokens']);
    expect(text).toContain('token list\n      list tokens and when each was last used\n');
    // The last line is a path, whose length depends on where Skein is installed.
    const lines = text.trimEnd().split('\n');
    expect(lines.pop()).toMatch(/^More: .*docs\/guides\/access\.md$/);
    expect(lines.filter((line) => line.length > 100)).toEqual([]);
  });

  it('prints the help of a command', () => {
    expect(helpText(program, ['network', 'create'])).toMatch(/^Usage: skein network create/);
  });

  it('refuses anything else and names the topics', () => {
    expect(() => helpText(program, ['fishing'])).toThrow(/unknown help topic 'fishing'\nTopics:/);
    expect(() => helpText(program, ['network', 'burn'])).toThrow(/'network burn'/);
  });

  it.each(['bash', 'zsh', 'fish'] as const)('completes topics in %s', (shell) => {
    expect(completionScript(program, shell)).toMatch(/help.*networks/);
  });
});

describe.each(helpTopics)('the topic $name', ({ commands }) => {
  it.each(commands)('suggests a command that exists: %s', (line) => {
    const words = line.match(/'[^']*'|\S+/g) ?? [];
    const command = commandOf(program, words);
    const { unknown } = command?.parseOptions([...words]) ?? {};
    expect(unknown).toEqual([]);
    expect(command?.description()).not.toBe('');
    expect(command?.commands).toEqual([]);
  });
});
