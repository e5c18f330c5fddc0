// Commands for the cluster's list of problems.

import type { SkeinCommand } from '../framework/skein-command';

export function registerProblemCommands(program: SkeinCommand): void {
  const problem = program.command('problem').description('list and mute problems');
  const load = () => import('./problem');
  problem
    .command('list')
    .description('list the problems of the cluster with their codes and subjects, and the mutes')
    .examples('skein problem list')
    .lists(load, 'list');
  problem
    .command('mute <code> <subject>')
    .description('keep a problem of one subject out of doctor, the page, events and alerts')
    .examples('skein problem mute port_refuses_ipv6 shop/nginx', 'skein problem mute host_down h3')
    .runs(load, 'mute');
  problem
    .command('unmute <code> <subject>')
    .description('end a mute')
    .examples('skein problem unmute host_down h3')
    .runs(load, 'unmute');
}
