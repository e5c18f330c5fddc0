// Runs programs inside a local cluster: on a host, in a container of the cluster, or in the network
// of a Docker container. Programs that are still running end with the cluster.

import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { join } from 'node:path';
import { SkeinError } from '@skein/errors';
import {
  commandInWorld,
  findProgram,
  type LocalCluster,
  netnsOfContainer,
  netnsOfHost,
} from '@skein/local-cluster';

export type Place =
  | { readonly at: 'world' }
  | { readonly at: 'host'; readonly host: string }
  | { readonly at: 'container'; readonly container: string }
  /** Runs in the network of a process, given by its pid in the cluster's namespace. */
  | { readonly at: 'process'; readonly pid: number }
  | { readonly at: 'netns'; readonly name: string };

export class Places {
  readonly #programs: { nsenter: string; unshare: string; mount: string };

  constructor(
    private readonly cluster: LocalCluster,
    private readonly options: { home: string; path: string },
  ) {
    const find = (program: 'nsenter' | 'unshare' | 'mount') =>
      findProgram(program, options.home, options.path);
    this.#programs = { nsenter: find('nsenter'), unshare: find('unshare'), mount: find('mount') };
  }

  start(place: Place, argv: readonly string[]): ChildProcess {
    const [command, ...args] = this.#commandIn(place, argv) as [string, ...string[]];
    return spawn(command, args, { stdio: ['ignore', 'pipe', 'pipe'] });
  }

  /** Starts a hidden command of the CLI beside the hosts, with pipes for its input and output. */
  startCommand(name: string): ChildProcess {
    const { home } = this.options;
    const cli = [process.execPath, '--no-warnings', join(home, 'dist', 'cli.js'), name];
    const [command = '', ...args] = this.#commandIn({ at: 'world' }, cli);
    return spawn(command, args, { cwd: home, stdio: ['pipe', 'pipe', 'inherit'] });
  }

  /** Returns standard output; throws `internal` with the error output if the program fails. */
  run(place: Place, argv: readonly string[], timeoutMs = 60_000): Promise<string> {
    const [command, ...args] = this.#commandIn(place, argv) as [string, ...string[]];
    return new Promise((resolve, reject) => {
      execFile(
        command,
        args,
        { timeout: timeoutMs, maxBuffer: 32 << 20 },
        (error, stdout, stderr) => {
          if (error === null) resolve(stdout);
          else reject(new SkeinError('internal', `${argv.join(' ')}: ${stderr.trim() || stdout}`));
        },
      );
    });
  }

  /** Runs a script of `ip` and `bridge` commands. It stops at the first failure. */
  script(lines: readonly string[]): Promise<string> {
    return this.run({ at: 'world' }, ['sh', '-ec', lines.join('\n')]);
  }

  #commandIn(place: Place, argv: readonly string[]): string[] {
    const inside = [...enterNetwork(place, this.#programs.nsenter), ...argv];
    return commandInWorld(this.cluster.record, this.#programs, { world: true }, inside);
  }
}

function enterNetwork(place: Place, nsenter: string): string[] {
  switch (place.at) {
    case 'world':
      return [];
    case 'process':
      return [nsenter, '--target', String(place.pid), '--net', '--'];
    case 'host':
      return enterNetns(nsenter, netnsOfHost(place.host));
    case 'container':
      return enterNetns(nsenter, netnsOfContainer(place.container));
    case 'netns':
      return enterNetns(nsenter, place.name);
  }
}

const enterNetns = (nsenter: string, name: string): string[] => [
  nsenter,
  `--net=/run/netns/${name}`,
  '--',
];
