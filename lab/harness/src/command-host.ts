// Runs several `skein` commands in one process, since a short command spends most of its time on starting Node. Commands that read standard
// input, or that run until they are stopped, need their own process.

import { spawn, type ChildProcess, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { join } from 'node:path';
import { eventually } from '@skein/waiting';
import { builtProgram } from './built-program';

export interface Run {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
}

export interface StartedCommand {
  readonly child: ChildProcessWithoutNullStreams;
  readonly ended: Promise<Run>;
  /** Waits until the standard output matches, and returns it. Throws if the command ends before. */
  seen(pattern: RegExp): Promise<string>;
  /** Sends SIGINT, like Ctrl-C. */
  interrupt(): Promise<Run>;
}

/** Starts a command in its own process. */
export function startCommand(
  args: readonly string[],
  cwd: string,
  env: NodeJS.ProcessEnv,
): StartedCommand {
  const argv = ['--no-warnings', builtProgram('cli'), ...args];
  const child = spawn(process.execPath, argv, { cwd, env });
  let stdout = '';
  let stderr = '';
  child.stdout.on('data', (chunk: Buffer) => (stdout += chunk.toString()));
  child.stderr.on('data', (chunk: Buffer) => (stderr += chunk.toString()));
  // A command may end without reading its input.
  child.stdin.on('error', () => undefined);
  const ended = new Promise<Run>((resolve, reject) => {
    child.once('error', reject);
    child.once('close', (code) => resolve({ code, stdout, stderr }));
  });
  const seen = async (pattern: RegExp): Promise<string> => {
    await eventually(() => pattern.test(stdout) || child.stdout.closed, 60_000);
    if (pattern.test(stdout)) return stdout;
    throw new Error(`ended without ${pattern}: ${JSON.stringify(await ended)}`);
  };
  const interrupt = (): Promise<Run> => {
    child.kill('SIGINT');
    return ended;
  };
  return { child, ended, seen, interrupt };
}

export class CommandHost {
  readonly #child: ChildProcess;
  #last: Promise<unknown> = Promise.resolve();

  /** `program`: the bundled CLI. */
  constructor(
    program: string,
    folder: string,
    private readonly env: Readonly<Record<string, string | undefined>>,
  ) {
    const host = join(import.meta.dirname, 'command-process.mjs');
    this.#child = spawn(process.execPath, ['--no-warnings', host, program], {
      cwd: folder,
      env,
      stdio: ['ignore', 'inherit', 'inherit', 'ipc'],
    });
  }

  run(args: readonly string[], env: Readonly<Record<string, string>> = {}): Promise<Run> {
    const run = this.#last.then(() => this.#runNow(args, env));
    this.#last = run.catch(() => undefined);
    return run;
  }

  stop(): void {
    this.#child.kill('SIGKILL');
  }

  #runNow(args: readonly string[], env: Readonly<Record<string, string>>): Promise<Run> {
    const child = this.#child;
    return new Promise((resolve, reject) => {
      const onExit = (code: number | null): void =>
        reject(new Error(`skein ${args.join(' ')} ended the host process with ${code}`));
      child.once('exit', onExit);
      child.once('message', (run: Run) => {
        child.off('exit', onExit);
        resolve(run);
      });
      child.send({ args, env: { ...this.env, ...env } });
    });
  }
}
