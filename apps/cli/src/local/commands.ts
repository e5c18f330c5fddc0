// Commands that work on this machine instead of through a gateway: the local cluster, its containers and the tests.

import { spawn } from 'node:child_process';
import { join } from 'node:path';
import { commandName, homeFolder, stateFolder } from '@skein/machine';
import { parseEtcdAddress } from '@skein/basics';
import { RefusedOption } from '../output/usage';
import type { SkeinCommand } from '../framework/skein-command';
import type { UpOptions } from './cluster';

const searchPath = () => process.env['PATH'] ?? '';

/** Parses an integer option within limits. An invalid value is refused before anything starts. */
const wholeNumber =
  (field: string, least: number, most = Infinity) =>
  (text: string): number => {
    const value = /^\d{1,15}$/.test(text) ? Number(text) : NaN;
    if (value >= least && value <= most) return value;
    const bounds = most === Infinity ? `of at least ${least}` : `from ${least} to ${most}`;
    const message = `--${field}: expected a whole number ${bounds}, not '${text}'`;
    throw new RefusedOption(field, message);
  };

/** `etcd`, or the address of one that runs. */
function storeAddress(text: string): string {
  try {
    if (text !== 'etcd') parseEtcdAddress(text);
    return text;
  } catch (thrown) {
    throw new RefusedOption('store', `--store: ${(thrown as Error).message}`);
  }
}

const maxPort = 65_535;
const skein = commandName();

export function registerLocalCommands(program: SkeinCommand): void {
  registerCluster(program);
  registerContainers(program);
  program
    .command('test')
    .description('run the fast tests, and a test of each promise on a real cluster or kernel')
    .allowUnknownOption()
    .allowExcessArguments()
    .option('--retry', 'has no effect: a failed test is never repeated')
    .addHelpText(
      'after',
      '\nWith --all, it runs all tests that this machine supports. `verify all` runs the long trials.\nWith --fail-on-skip, a test that this machine cannot run is a failure.\nFurther arguments are passed to Jest: ./skein test libs/consensus/raft',
    )
    .action(async (_options: unknown, command: SkeinCommand) => {
      const local = await import('@skein/local-cluster');
      const home = homeFolder();
      // The tests use the programs that set-up has unpacked, as a local cluster does.
      const env = {
        ...process.env,
        PATH: local.searchPath(home, searchPath()),
        LD_LIBRARY_PATH: local.libraryPath(home),
      };
      const args = [join(home, 'tools', 'test.mjs'), ...command.args];
      process.exitCode = await runProgram(process.execPath, args, env);
    });
}

function registerCluster(program: SkeinCommand): void {
  program
    .command('up')
    .description(
      `start a local cluster in the background; its data is in ${stateFolder(homeFolder())}`,
    )
    .option(
      '--hosts <n>',
      'number of hosts, each a network namespace; default 3, or 1 with --single',
      wholeNumber('hosts', 1),
    )
    .option(
      '--single',
      'one manager and one host, with everything except NATS in one process; for small machines',
    )
    .option(
      '--port <n>',
      'port of the gateway on 127.0.0.1; default 8480, or a free one if that is in use',
      wholeNumber('port', 0, maxPort),
    )
    .option(
      '--nats-port <n>',
      'port of NATS on 127.0.0.1; default 4222, or a free one if that is in use',
      wholeNumber('nats-port', 0, maxPort),
    )
    .option(
      '--etcd-api [port]',
      'also answer the etcd API on 127.0.0.1, without authentication; default port 2379, or a free one if that is in use',
      wholeNumber('etcd-api', 0, maxPort),
    )
    .option(
      '--store <address>',
      "keep the state in etcd instead of Skein's managers: etcd://HOST:PORT,HOST:PORT, or 'etcd' to start three members here",
      storeAddress,
    )
    .addHelpText(
      'after',
      '\nWith OTEL_EXPORTER_OTLP_ENDPOINT=http://127.0.0.1:4318 a trace of each request is sent to that collector.',
    )
    .action(async (options: UpOptions) => (await import('./cluster')).up(options));
  program
    .command('down')
    .description('stop all local clusters and demos and clean up after crashed ones')
    .option('--purge', 'also delete the data of the local cluster')
    .action(async (options: { purge?: boolean }) => (await import('./cluster')).down(options));
}

function registerContainers(program: SkeinCommand): void {
  const container = program
    .command('container')
    .description(
      'manage test containers of the local cluster: network namespaces without an image',
    );
  container
    .command('add <name>')
    .description('create a test container; with --host and --network, also attach it')
    .option('--host <host>', 'host to place it on')
    .option('--network <network>', 'network to attach it to')
    .action(async (name: string, options: { host?: string; network?: string }) => {
      const { addContainer } = await import('./containers');
      await addContainer({ home: homeFolder(), name, ...options });
    });
  container
    .command('list')
    .alias('ls')
    .description('list test containers and their endpoints')
    .runsLocally(() => import('./containers'), 'printContainers');
  container
    .command('remove <name>')
    .alias('rm')
    .description('remove a test container; its endpoint stays until you detach it')
    .action(async (name: string) => {
      const { removeContainer } = await import('./containers');
      await removeContainer({ home: homeFolder(), name });
    });
  program
    .command('exec <place> [command...]')
    .description('run a command in a test container, or on a host (host:h1), of the local cluster')
    .passThroughOptions()
    .examples(`${skein} exec a ping b`, `${skein} exec host:h1 ip -d link`)
    .action(async (place: string, words: string[]) => {
      // The parser passes on everything after the place, including the `--` that ends options.
      const argv = words[0] === '--' ? words.slice(1) : words;
      const { commandLine } = await import('./containers');
      const line = await commandLine({ home: homeFolder(), path: searchPath(), place, argv });
      const { searchPath: withTools } = await import('@skein/local-cluster');
      const env = { ...process.env, PATH: withTools(homeFolder(), searchPath()) };
      process.exitCode = await runProgram(line[0] as string, line.slice(1), env);
    });
}

function runProgram(
  program: string,
  args: readonly string[],
  env: NodeJS.ProcessEnv = process.env,
): Promise<number> {
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, { stdio: 'inherit', env });
    // The terminal sends Ctrl-C to both processes. The child decides how to handle it.
    const ignore = () => undefined;
    const terminate = () => child.kill('SIGTERM');
    process.on('SIGINT', ignore).on('SIGTERM', terminate);
    child.once('error', reject);
    child.once('exit', (code, signal) => {
      process.off('SIGINT', ignore).off('SIGTERM', terminate);
      resolve(signal === null ? (code ?? 1) : 130);
    });
  });
}
