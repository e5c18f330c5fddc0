// Commands for the receivers of alerts.

import type { SkeinCommand } from '../framework/skein-command';

export function registerAlertCommands(program: SkeinCommand): void {
  const alert = program.command('alert').description('send problems to a chat or a webhook');
  const load = () => import('./alert');
  alert
    .command('add <url>')
    .description('send the start and the end of each problem to this URL; - is standard input')
    .option('--name <name>', 'an alert of this name is replaced; default: webhook, or heartbeat')
    .option('--heartbeat', 'instead, call the URL each minute while nothing is broken')
    .examples(
      'skein alert add https://ntfy.example/topic',
      'skein alert add - --name ops <webhook-url.txt',
      'skein alert add https://healthchecks.example/ping/5f2c --heartbeat',
    )
    .runs(load, 'add');
  alert
    .command('list')
    .description('list the receivers, and whether they take their messages')
    .examples('skein alert list')
    .lists(load, 'list');
  alert
    .command('test [name]')
    .description('send a test message to one receiver, or to all')
    .examples('skein alert test')
    .runs(load, 'test');
  alert
    .command('remove <name>')
    .aliases(['rm', 'delete'])
    .description('remove a receiver')
    .examples('skein alert remove webhook')
    .runs(load, 'remove');
}
