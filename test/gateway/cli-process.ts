// Runs the CLI in a folder whose `.skein/client.json` contains a gateway. Commands that read standard input, or that run until they are
// stopped, get their own process.

import type { ChildProcess } from 'node:child_process';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { builtProgram, CommandHost, inherited, type Run, startCommand } from '@skein/harness';

export interface RunOptions {
  readonly env?: Record<string, string>;
  readonly stdin?: string;
}

/** A command that runs until it is stopped. */
export interface Following {
  readonly child: ChildProcess;
  /** Resolves with the output so far when it matches. */
  seen(pattern: RegExp): Promise<string>;
  /** Sends SIGINT, like Ctrl-C. */
  interrupt(): Promise<Run>;
}

export class CliProcess {
  readonly #host: CommandHost;

  private constructor(readonly folder: string) {
    this.#host = new CommandHost(builtProgram('cli'), this.work, inherited);
  }

  static async prepare(url: string, token: string): Promise<CliProcess> {
    const folder = await mkdtemp(join(tmpdir(), 'skein-cli-'));
    await mkdir(join(folder, 'work', '.skein'), { recursive: true });
    const path = join(folder, 'work', '.skein', 'client.json');
    await writeFile(path, JSON.stringify({ url, token }));
    return new CliProcess(folder);
  }

  get work(): string {
    return join(this.folder, 'work');
  }

  async remove(): Promise<void> {
    this.#host.stop();
    await rm(this.folder, { recursive: true, force: true });
  }

  run(args: readonly string[], options: RunOptions = {}): Promise<Run> {
    if (options.stdin === undefined) return this.#host.run(args, options.env);
    const started = this.start(args, options);
    started.child.stdin.end(options.stdin);
    return started.ended;
  }

  follow(args: readonly string[], options: RunOptions = {}): Following {
    const { child, ended, output } = this.start(args, options);
    const seen = (pattern: RegExp): Promise<string> =>
      new Promise((resolve, reject) => {
        const look = (): void => {
          if (pattern.test(output())) resolve(output());
        };
        child.stdout.on('data', look);
        void ended.then((run) => reject(new Error(`ended: ${JSON.stringify(run)}`)));
        look();
      });
    return {
      child,
      seen,
      interrupt: () => {
        child.kill('SIGINT');
        return ended;
      },
    };
  }

  private start(args: readonly string[], { env }: RunOptions) {
    return startCommand(args, this.work, { ...inherited, ...env });
  }
}
