// The commands that run a Compose project on the hosts of a cluster, over SSH.

import { count, repeat } from '../framework/command-options';
import type { SkeinCommand } from '../framework/skein-command';

const hostOption = [
  '--host <login>',
  'USER@HOST[:PORT]; repeatable; default: the logins of `skein install`',
] as const;

const inContainer = (command: SkeinCommand): SkeinCommand =>
  command
    .option('--on <host>', 'the host to use; default: the first that has the service')
    .option('-e, --env <name=value>', 'set a variable; repeatable', repeat)
    .option('-u, --user <user>', 'run as this user')
    .option('-w, --workdir <folder>', 'run in this folder')
    .option('-T, --no-tty', 'use no terminal; default: use one if this command has one')
    .option('-i, --interactive', 'has no effect, since the input is always passed on')
    .option('-t', 'has no effect, since a terminal is used if there is one')
    .passThroughOptions();

export function registerComposeCommands(program: SkeinCommand): void {
  const compose = program
    .command('compose')
    .description('run a Compose project on its hosts, over SSH')
    .option('-f, --file <file>', 'a Compose file; repeatable', repeat)
    .option('-p, --project-name <name>', "the project's name; default: as for Compose")
    .option('--profile <name>', 'turn a profile on; repeatable', repeat)
    .option('--env-file <file>', 'a file with variables; repeatable; default: .env', repeat)
    .option(...hostOption, repeat)
    .enablePositionalOptions()
    .hook('preSubcommand', (own, next) => void next.setOptionValue('project', own.opts()));
  const command = (usage: string, description: string): SkeinCommand =>
    compose
      .command(usage)
      .description(description)
      .option(...hostOption, repeat);

  command('up [services...]', 'copy the project, and start or replace what differs from its file')
    .option('--build', 'build images even if their files have not changed')
    .option('--pull', 'pull images even if the hosts have them')
    .option('--force-recreate', 'replace containers even if they do not differ')
    .option('--no-start', 'only copy the files, and build or pull the images')
    .option('--no-deps', 'leave out the services that the named ones depend on')
    .option('--remove-orphans', 'remove the containers of services that the file no longer has')
    .option('--replace-files', 'move changed files on the hosts aside, and replace them')
    .option('-d, --detach', 'has no effect, since containers always run in the background')
    .option('--wait', 'has no effect, since this command always waits until they are healthy')
    .option('--dry-run', 'only show the plan')
    .yesOption()
    .examples(
      'skein compose up',
      'skein compose -f compose.yml -f production.yml up web',
      'skein compose up --host deploy@vps --host deploy@home --yes',
    )
    .runsLocally(() => import('./up'), 'up');
  command('ps [services...]', 'list the containers, and mark those that differ from the file')
    .option('-a, --all', 'has no effect, since stopped containers are always listed')
    .examples('skein compose ps')
    .runsLocally(() => import('./ps'), 'ps');
  command('logs [services...]', 'print the logs of all hosts')
    .option('-f, --follow', 'go on until Ctrl-C')
    .option('-n, --tail <lines>', 'only the last lines of each container; default: all')
    .option('--since <time>', 'only lines after a time, or of a duration such as 10m')
    .option('-t, --timestamps', 'show the time of each line')
    .examples('skein compose logs -f web')
    .runsLocally(() => import('./logs'), 'logs');
  inContainer(command('exec <service> <command...>', 'run a command in a running container'))
    .option('--index <number>', 'the number of the replica on its host', count)
    .examples('skein compose exec web sh', 'skein compose exec db pg_dump -U shop >shop.sql')
    .runsLocally(() => import('./exec'), 'exec');
  inContainer(command('run <service> [command...]', 'run a command in a new container'))
    .option('--entrypoint <program>', "use this in place of the image's entrypoint")
    .option('--rm', 'has no effect, since the container is always removed')
    .option('--no-deps', 'has no effect, since no other service is started')
    .examples('skein compose run web rails db:migrate')
    .runsLocally(() => import('./exec'), 'run');
  command('down [services...]', 'stop and remove the containers on all hosts')
    .option('-v, --volumes', 'also delete their volumes, with all data')
    .option('--remove-orphans', 'has no effect, since all containers of the project are removed')
    .option('--dry-run', 'only show the plan')
    .yesOption()
    .examples('skein compose down')
    .runsLocally(() => import('./down'), 'down');
}
