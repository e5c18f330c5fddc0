// Commands for the completion of words in a shell.

import { stdout } from '@skein/machine';
import { Argument } from 'commander';
import type { SkeinCommand } from '../framework/skein-command';

export function registerCompletionCommands(program: SkeinCommand): void {
  program
    .command('completion')
    .addArgument(new Argument('<shell>', 'the shell').choices(['bash', 'zsh', 'fish']))
    .description(
      'print a shell completion script; it also completes the names of networks, hosts and endpoints',
    )
    .examples('source <(skein completion bash)')
    .action(async (shell: 'bash' | 'zsh' | 'fish') => {
      const { completionScript } = await import('./completion');
      stdout.write(completionScript(program, shell));
    });
  program
    .command('names-for [words...]', { hidden: true })
    .helpOption(false)
    .passThroughOptions()
    .action(async (words: string[]) => {
      const { printNames } = await import('./names');
      await printNames(program, words);
    });
}
