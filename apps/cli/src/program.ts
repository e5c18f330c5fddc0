// Puts all commands together, from the `*-commands.ts` files. The implementation of a command is loaded when it runs, so that help is fast.

import { stdout } from '@skein/machine';
import { Argument } from 'commander';
import { registerAgentCommands } from './agent-commands';
import { groupCommands } from './help/command-groups';
import { helpTopics } from './help/topics';
import { registerCniCommands } from './cni-commands';
import { registerContextCommands } from './context-commands';
import { registerDiscoveryCommands } from './discovery-commands';
import { registerDockerCommands } from './docker-commands';
import { registerBenchCommands } from './bench-commands';
import { registerEndpointCommands } from './endpoint-commands';
import { registerHistoryCommands } from './history-commands';
import { registerHostCommands } from './host-commands';
import { loadLab } from './load-lab';
import { registerNatsCommands } from './nats-commands';
import { registerNetworkCommands } from './network-commands';
import { registerPolicyCommands } from './policy-commands';
import { registerProofCommands } from './proof-commands';
import { registerOperatorCommands } from './operator-commands';
import { registerTokenCommands } from './token-commands';
import { registerStoreCommands } from './store-commands';
import { registerServiceCommands } from './service-commands';
import { registerSetupCommands } from './setup-commands';
import { registerSimulateCommands } from './simulate-commands';
import { SkeinCommand } from './skein-command';

/** With the name of a command, leaves out the groups of commands after its own: defining all takes a tenth of a short call. */
export async function makeProgram(wanted?: string): Promise<SkeinCommand> {
  const program = new SkeinCommand('skein')
    .description('Overlay networks for container hosts.')
    .option('-v, --version', 'print the version, commit and data format; with --json as JSON')
    .enablePositionalOptions()
    .showSuggestionAfterError()
    .helpCommand(false)
    .addHelpText(
      'after',
      '\nRoot on a manager and users of a local cluster need no token. Elsewhere, use\n`skein context`, or set SKEIN_URL and SKEIN_TOKEN.',
    );
  const { registerLocalCommands } = await import('./local/commands');
  const groups = [
    registerSetupCommands,
    registerLocalCommands,
    registerNetworkCommands,
    registerEndpointCommands,
    registerServiceCommands,
    registerPolicyCommands,
    registerHostCommands,
    registerTokenCommands,
    registerContextCommands,
    registerNatsCommands,
    registerAgentCommands,
    registerCniCommands,
    registerDockerCommands,
    registerDiscoveryCommands,
    registerHistoryCommands,
    registerOperatorCommands,
    registerStoreCommands,
    // Last, since help and completion need all commands.
    machine,
  ];
  for (const register of groups) {
    register(program);
    if (program.commands.some((command) => command.name() === wanted)) break;
  }
  groupCommands(program);
  return program;
}

function machine(program: SkeinCommand): void {
  program
    .command('top')
    .description('show managers, hosts, networks and events, updated live')
    .option('--once', 'print the current state once and exit')
    .examples('skein top', 'skein top --once', 'skein top --json | jq .cluster.commitsPerSecond')
    .runs(() => import('./commands/top'), 'top');
  program
    .command('doctor')
    .description('check the cluster for problems')
    .examples('skein doctor')
    .runs(() => import('./commands/doctor'), 'doctor');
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
  const topic = new Argument('[topic...]', 'a topic, or a command');
  topic.argChoices = helpTopics.map(({ name }) => name);
  program
    .command('help')
    .description('explain a concept, such as networks or tokens, or a command')
    .addArgument(topic)
    .examples('skein help networks', 'skein help network create')
    .action(async (words: string[]) => {
      const { helpText } = await import('./help/print-help');
      stdout.write(helpText(program, words));
    });
  program
    .command('completion')
    .addArgument(new Argument('<shell>', 'the shell').choices(['bash', 'zsh', 'fish']))
    .description(
      'print a shell completion script; it also completes the names of networks, hosts and endpoints',
    )
    .examples('source <(skein completion bash)')
    .action(async (shell: 'bash' | 'zsh' | 'fish') => {
      const { completionScript } = await import('./commands/completion');
      stdout.write(completionScript(program, shell));
    });
  program
    .command('names-for [words...]', { hidden: true })
    .helpOption(false)
    .passThroughOptions()
    .action(async (words: string[]) => {
      const { printNames } = await import('./commands/names');
      await printNames(program, words);
    });
}
