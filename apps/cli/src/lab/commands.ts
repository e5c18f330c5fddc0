// Commands for the developers of Skein. Their code is in `lab`.

import type { SkeinCommand } from '../framework/skein-command';
import { registerBenchCommands } from './bench-commands';
import { loadLab } from './load-lab';
import { registerProofCommands } from './proof-commands';
import { registerSimulateCommands } from './simulate-commands';

export function registerLabCommands(program: SkeinCommand): void {
  registerSimulateCommands(program);
  registerBenchCommands(program);
  registerProofCommands(program);
  program.command('chaos-dialer', { hidden: true }).action(async () => {
    const { runDialer } = await (await loadLab('verify policy')).prober();
    await runDialer();
  });
  program.command('chaos-prober', { hidden: true }).action(async () => {
    const { runProber } = await (await loadLab('verify system')).prober();
    runProber();
  });
  program.command('chaos-witness', { hidden: true }).action(async () => {
    const { runWitness } = await (await loadLab('verify encryption')).prober();
    await runWitness();
  });
}
