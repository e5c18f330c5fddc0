// Commands that simulate whole clusters, and hidden ones for their worker processes.

import { count, type Options } from '../framework/command-options';
import { loadLab } from './load-lab';
import type { SkeinCommand } from '../framework/skein-command';

export function registerSimulateCommands(program: SkeinCommand): void {
  program
    .command('simulate <what>')
    .description('simulate a cluster with faults and all checkers, once for each seed')
    .option('--seeds <n>', 'number of seeds', count)
    .option('--seed <seed>', 'first seed; without --seeds, the only one', count)
    .option('--plant <fault>', 'break a rule on purpose, to check that it is detected')
    .option('--trace', 'print the events of a single seed')
    .option(
      '--paper',
      'swim: repeat the experiments of the Lifeguard paper, and compare the results',
    )
    .option(
      '--quick',
      'with --paper: only 4 and 32 stalled members, with the most significant settings',
    )
    .option('--members <n>', 'with --paper: default 128', count)
    .option('--minutes <n>', 'with --paper: simulated time of a run; default 2', count)
    .outputOptions()
    .addHelpText(
      'after',
      '\nExamples:\n  skein simulate raft --seeds 1000\n  skein simulate raft --seed 42 --plant stale-reads\n  skein simulate cluster --seeds 500\n  skein simulate cluster --seed 7 --trace\n  skein simulate etcd --seeds 100\n  skein simulate outages --seeds 20\n  skein simulate homes --seeds 100' +
        '\n  skein simulate swim --paper --quick\n  skein simulate swim --paper --seeds 3 --json' +
        '\n\n--paper runs five configurations and our own, 1 to 32 stalled members, three lengths of stall, four pauses' +
        '\nbetween: 864 runs of 128 members, some 25 minutes of one processor; --quick 36 runs, less than one.',
    )
    .action(async (what: string, { json = false, ...options }: Options & { json?: boolean }) => {
      if (options['paper'] === true) {
        const { simulateLifeguard } = await (await loadLab('simulate')).lifeguard();
        return simulateLifeguard(what, { ...options, json });
      }
      const { simulate } = await (await loadLab('simulate')).simulate();
      await simulate(what, { ...options, json });
    });
  program
    .command('simulate-shard <what> <first> <count>', { hidden: true })
    .option('--plant <fault>')
    .action(async (what: string, first: string, seeds: string, options: { plant?: string }) => {
      const { simulateShard } = await (await loadLab('simulate')).simulate();
      await simulateShard(what, Number(first), Number(seeds), options.plant);
    });
  program.command('simulate-lifeguard-shard', { hidden: true }).action(async () => {
    const { lifeguardShard } = await (await loadLab('simulate')).lifeguard();
    await lifeguardShard();
  });
}
