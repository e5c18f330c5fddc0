// Defines all commands with their arguments and help. The implementation of a command is loaded when it runs, so that help is fast.

import { stdout } from '@skein/machine';
import { Argument } from 'commander';
import { count, label, milliseconds, repeat, seconds } from './command-options';
import { registerAgentCommands } from './agent-commands';
import { groupCommands } from './help/command-groups';
import { helpTopics } from './help/topics';
import { registerCniCommands } from './cni-commands';
import { registerContextCommands } from './context-commands';
import { registerDockerCommands } from './docker-commands';
import { registerBenchCommands } from './bench-commands';
import { registerJoinCommands } from './join-commands';
import { loadLab } from './load-lab';
import { mtuOrAuto, withNetworkOptions } from './network-options';
import { registerPolicyCommands } from './policy-commands';
import { registerProofCommands } from './proof-commands';
import { registerOperatorCommands } from './operator-commands';
import { registerTokenCommands } from './token-commands';
import { registerStoreCommands } from './store-commands';
import { registerServiceCommands } from './service-commands';
import { registerRoleCommands, registerSetupCommands } from './setup-commands';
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
    networks,
    endpoints,
    registerServiceCommands,
    registerPolicyCommands,
    hosts,
    registerTokenCommands,
    registerContextCommands,
    registerAgentCommands,
    registerCniCommands,
    registerDockerCommands,
    history,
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

function networks(program: SkeinCommand): void {
  const network = program.command('network').description('manage networks and their subnets');
  const load = () => import('./commands/network');
  withNetworkOptions(network.command('create <name>'))
    .description('create a network; without --subnet, one is allocated from the default pools')
    .option('--subnet <cidr>', 'IPv4 or IPv6 subnet in CIDR format; can be repeated', repeat)
    .option('--range <cidr>', 'allocate addresses from this part of the first subnet only')
    .option('--gateway <address>', 'gateway of the first subnet')
    .option(
      '--reserve <name=address>',
      'reserve an address of the first subnet; can be repeated',
      label,
    )
    .option('--ipv4', 'add an IPv4 subnet from the default pools, unless --subnet gives one')
    .option('--ipv6', 'add an IPv6 subnet from the default pools, unless --subnet gives one')
    .option('--allow-overlap', 'allow subnets that overlap those of other networks')
    .option('--vni <n>', 'VXLAN network identifier (VNI)', count)
    .option('--mtu <bytes>', "MTU of the network's interfaces", count)
    .option('--internal', 'restrict external access to the network')
    .option('--label <name=value>', 'set a label; can be repeated', label)
    .examples(
      'skein network create web',
      'skein network create both --ipv4 --ipv6',
      'skein network create db --subnet 10.9.0.0/24 --reserve printer=10.9.0.9',
    )
    .runs(load, 'create');
  network
    .command('list')
    .alias('ls')
    .description('list networks')
    .examples('skein network list --json')
    .lists(load, 'list');
  network
    .command('show <network>')
    .description('show details of a network')
    .examples('skein network show web')
    .runs(load, 'show');
  withNetworkOptions(network.command('update <network>'))
    .description('change a network, also under running containers')
    .option('--mtu <bytes|auto>', 'MTU of its interfaces; auto: the largest that fits', mtuOrAuto)
    .option('--label <name=value>', 'set a label; can be repeated', label)
    .option('--remove-label <name>', 'remove a label; can be repeated', repeat)
    .option('--wait <ms>', 'how long to wait until all hosts have programmed it', milliseconds)
    .examples('skein network update web --mtu 1400', 'skein network update web --encrypted')
    .runs(load, 'update');
  network
    .command('delete <network>')
    .alias('rm')
    .description('delete a network that has no endpoints')
    .option('--force', 'also delete its endpoints on hosts that are down')
    .yesOption()
    .examples('skein network delete web --yes')
    .runs(load, 'remove');
  network
    .command('add-subnet <network> <cidr>')
    .description('add a subnet to an existing network')
    .option('--range <cidr>', 'allocate addresses from this part of the subnet only')
    .option('--gateway <address>', 'gateway of the subnet')
    .option('--reserve <name=address>', 'reserve an address of the subnet; can be repeated', label)
    .examples('skein network add-subnet web 10.10.0.0/24')
    .runs(load, 'addSubnet');
  routes(network);
  network
    .command('addresses <network>')
    .description('show address usage and the holder of each address')
    .examples('skein network addresses web')
    .lists(load, 'addresses');
  network
    .command('exclusions')
    .description('list prefixes that are excluded from allocation')
    .examples('skein network exclusions')
    .lists(load, 'exclusions');
  network
    .command('exclude <cidr>')
    .description('exclude a prefix: new networks cannot use it')
    .option('--reason <text>', 'reason, shown when a network asks for the prefix')
    .examples("skein network exclude 10.9.0.0/16 --reason 'the office'")
    .runs(load, 'exclude');
  network
    .command('include <cidr>')
    .description('remove an exclusion: networks can use the prefix again')
    .examples('skein network include 10.9.0.0/16')
    .runs(load, 'include');
}

function routes(network: SkeinCommand): void {
  const route = network.command('route').description('send prefixes through endpoints');
  const load = () => import('./commands/network-route');
  const wait = 'how long to wait until all hosts have programmed it';
  route
    .command('add <network> <prefix>')
    .description("send the containers' traffic to a prefix through an endpoint")
    .requiredOption('--via <endpoint>', 'name of an endpoint, or a floating address')
    .option('--wait <ms>', wait, milliseconds)
    .examples('skein network route add web 192.168.7.0/24 --via vpn')
    .runs(load, 'add');
  route
    .command('list <network>')
    .alias('ls')
    .description('list the routes of a network')
    .examples('skein network route list web')
    .lists(load, 'list');
  route
    .command('delete <network> <prefix>')
    .alias('rm')
    .description('delete a route')
    .option('--wait <ms>', wait, milliseconds)
    .examples('skein network route delete web 192.168.7.0/24')
    .runs(load, 'remove');
}

function endpoints(program: SkeinCommand): void {
  const endpoint = program.command('endpoint').description('manage endpoints');
  const load = () => import('./commands/endpoint');
  const allowHelp = 'let it also send from a floating address or a prefix; can be repeated';
  const attach = (command: SkeinCommand): SkeinCommand =>
    command
      .requiredOption('--host <host>', 'host that the endpoint is on')
      .option('--name <name>', 'name of the endpoint; default: derived from its id')
      .option('--netns <path>', 'network namespace on that host to create the interface in')
      .option('--interface <name>', 'name of the interface in the namespace')
      .option('--address <address>', 'static address; can be repeated', repeat)
      .option(
        '--family <ipv4|ipv6>',
        'allocate addresses of this family only; can be repeated',
        repeat,
      )
      .option('--allow-address <address|prefix>', allowHelp, repeat)
      .option('--mac <mac>', 'static MAC address')
      .option('--alias <name>', 'additional DNS name; can be repeated', repeat)
      .option('--service <name>', 'service to join as a backend')
      .option('--label <name=value>', 'set a label; can be repeated', label)
      .option('--wait <ms>', 'how long to wait until all hosts have programmed it', milliseconds);
  const attachExamples = [
    'skein attach web --host h1 --name a --netns /run/netns/a',
    'skein attach web --host h2 --address 10.1.0.20',
  ];
  const detach = (command: SkeinCommand): SkeinCommand =>
    command
      .yesOption()
      .option('--wait <ms>', 'how long to wait until all hosts have removed it', milliseconds);

  attach(endpoint.command('create <network>').description('attach an endpoint to a network'))
    .examples(...attachExamples)
    .runs(load, 'attach');
  endpoint
    .command('list [network]')
    .alias('ls')
    .description('list endpoints of one network, or of all')
    .examples('skein endpoint list web')
    .lists(load, 'list');
  endpoint
    .command('show <network> <endpoint>')
    .description('show details of an endpoint')
    .examples('skein endpoint show web a')
    .runs(load, 'show');
  endpoint
    .command('update <network> <endpoint>')
    .description('replace the further addresses that an endpoint may send from')
    .option('--allow-address <address|prefix>', allowHelp, repeat)
    .option('--no-allow-address', 'allow only its own addresses')
    .option('--wait <ms>', 'how long to wait until all hosts have programmed it', milliseconds)
    .examples('skein endpoint update web a --allow-address 10.1.0.100')
    .runs(load, 'update');
  detach(
    endpoint
      .command('delete <network> <endpoint>')
      .alias('rm')
      .description('detach an endpoint and release its addresses'),
  )
    .examples('skein endpoint delete web a --yes')
    .runs(load, 'detach');
  attach(program.command('attach <network>').description('attach an endpoint to a network'))
    .examples(...attachExamples)
    .runs(load, 'attach');
  detach(
    program.command('detach <network> <endpoint>').description('detach an endpoint from a network'),
  )
    .examples('skein detach web a --yes')
    .runs(load, 'detach');
}

function hosts(program: SkeinCommand): void {
  const host = program.command('host').description('manage hosts');
  const load = () => import('./commands/host');
  host
    .command('list')
    .alias('ls')
    .description('list hosts')
    .addHelpText(
      'after',
      '\nColumns:\n  programmed  the last revision of the store that the host has applied\n  repairs     how often it has undone changes of other programs in its kernel',
    )
    .examples('skein host list')
    .lists(load, 'list');
  host
    .command('show <host>')
    .description('show details of a host')
    .examples('skein host show h1')
    .runs(load, 'show');
  registerRoleCommands(host);
  host
    .command('remove <host>')
    .aliases(['rm', 'delete'])
    .description(
      'remove a host that is down, with its endpoints; lists them and asks for confirmation',
    )
    .option('--dry-run', 'only list what would be removed')
    .yesOption()
    .examples('skein host remove h3 --dry-run', 'skein host remove h3 --yes')
    .runs(load, 'remove');
  host
    .command('readmit <host>')
    .description('allow a removed host to register again without a reboot')
    .examples('skein host readmit h3')
    .runs(load, 'readmit');
  host
    .command('drain <host>')
    .description('stop placing new endpoints on a host, and list those it has')
    .examples('skein host drain h3')
    .runs(load, 'drain');
  host
    .command('undrain <host>')
    .description('allow new endpoints on a drained host again')
    .examples('skein host undrain h3')
    .runs(load, 'undrain');
  host
    .command('networks <host>')
    .description('list the networks that a host has endpoints on')
    .examples('skein host networks h1')
    .lists(load, 'networks');
  host
    .command('matrix')
    .description('show which hosts reach each other over the overlay')
    .examples('skein host matrix')
    .lists(() => import('./commands/host-matrix'), 'matrix');
  host
    .command('traffic')
    .description('measure the overlay traffic between hosts')
    .option('--seconds <n>', 'how long to measure; default 2', seconds)
    .examples('skein host traffic', 'skein host traffic --seconds 10 --json')
    .runs(() => import('./commands/host-traffic'), 'traffic');
  registerJoinCommands(program, host);
}

function history(program: SkeinCommand): void {
  const address = program.command('address').description('look up addresses and audit them');
  const load = () => import('./commands/address');
  address
    .command('audit')
    .description('compare the addresses in the store, the services and the kernels of all hosts')
    .option('--network <network>', 'audit this network only')
    .option('--repair', 'repair the differences that are safe to repair')
    .option(
      '--grace <ms>',
      'how long an address may be allocated without an endpoint',
      milliseconds,
    )
    .examples('skein address audit', 'skein address audit --network web --repair')
    .runs(load, 'audit');
  address
    .command('show <address>')
    .description('show the current holder of an address and its earlier holders')
    .option('--network <network>', 'look in this network only')
    .option(
      '--at <when>',
      "show the state at this time: 14:32, '10m ago', an RFC 3339 time or a revision",
    )
    .examples('skein address show 10.1.0.2', 'skein address show 10.1.0.2 --at 14:32')
    .runs(load, 'show');
  program
    .command('explain <network> <from> <to>')
    .description(
      'trace the path between endpoints, services, addresses inside and outside, and the host',
    )
    .option('--port <port>', 'name the rule that allows this port, such as 5432, 53/udp or icmp')
    .examples(
      'skein explain web a b',
      'skein explain shop web db --port 5432',
      'skein explain web 203.0.113.9 api',
    )
    .runs(load, 'explain');
  program
    .command('flows <network>')
    .description('list who has talked to whom in a network, with counts and verdicts')
    .option('--denied', 'only flows that were denied, or would be')
    .option('--endpoints', 'list each replica and each outside client by itself')
    .option('-f, --follow', 'keep printing flows that have new connections')
    .examples('skein flows shop', 'skein flows shop --denied --follow')
    .runs(() => import('./commands/flows'), 'flows');
  program
    .command('events')
    .description('print past events; with --follow, also new ones')
    .option('--from <revision>', 'start at this revision', count)
    .option('--prefix <type>', 'only event types with this prefix, such as host.')
    .option('-f, --follow', 'keep printing new events')
    .examples('skein events --from 1', 'skein events --follow --prefix endpoint.')
    .runs(() => import('./commands/events'), 'events');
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
