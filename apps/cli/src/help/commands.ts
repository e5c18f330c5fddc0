// The command that explains topics and other commands.

import { stdout } from '@skein/machine';
import { Argument } from 'commander';
import type { SkeinCommand } from '../framework/skein-command';
import { helpTopics } from './topics';

export function registerHelpCommands(program: SkeinCommand): void {
  const topic = new Argument('[topic...]', 'a topic, a command, or all for the list of commands');
  topic.argChoices = ['all', ...helpTopics.map(({ name }) => name)];
  program
    .command('help')
    .description('explain a concept, such as networks or tokens, or a command')
    .addArgument(topic)
    .examples('skein help all', 'skein help networks', 'skein help network create')
    .action(async (words: string[]) => {
      const { helpText } = await import('./print-help');
      stdout.write(helpText(program, words));
    });
}
