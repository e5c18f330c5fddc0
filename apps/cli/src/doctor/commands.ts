// The command that checks the cluster.

import type { SkeinCommand } from '../framework/skein-command';

export function registerDoctorCommands(program: SkeinCommand): void {
  program
    .command('doctor')
    .description('check the cluster for problems')
    .examples('skein doctor')
    .runs(() => import('./doctor'), 'doctor');
}
