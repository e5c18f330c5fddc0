// Commands that keep a cluster's configuration in a file.

import { milliseconds, repeat } from '../framework/command-options';
import type { SkeinCommand } from '../framework/skein-command';

function withFile(command: SkeinCommand): SkeinCommand {
  return command
    .requiredOption('-f, --file <path>', 'YAML or JSON; - is standard input', repeat)
    .option(
      '--prune',
      'also delete networks that the file does not name, if they have no containers',
    );
}

export function registerConfigurationCommands(program: SkeinCommand): void {
  const load = () => import('./apply');
  program
    .command('export')
    .description('print what operators have set, as a file for apply')
    .option('--schema', 'print the JSON Schema of such files instead, for editors')
    .examples('skein export >skein.yaml', 'skein export --schema >skein.schema.json')
    .runs(() => import('./export'), 'exportFile');
  withFile(program.command('diff'))
    .description('show what apply would change; the exit code is 4 if there is anything')
    .examples('skein diff -f skein.yaml')
    .runs(load, 'diff');
  withFile(program.command('apply'))
    .description('make the cluster match a file; asks before it opens or deletes anything')
    .yesOption()
    .option('--wait <ms>', 'how long each step waits for the hosts (default 10000)', milliseconds)
    .examples('skein apply -f skein.yaml', 'skein apply -f skein.yaml --prune --yes --json')
    .runs(load, 'apply');
}
