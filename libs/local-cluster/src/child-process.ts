// One process of the cluster, with its log file: started, checked for readiness, stopped or killed.

import { spawn, type ChildProcess } from 'node:child_process';
import { closeSync, existsSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { tryOr } from '@skein/basics';
import { SkeinError } from '@skein/errors';
import { readOwnFile, requestOverSocket } from '@skein/machine';
import { fileMode } from './private-files';

const stopTimeoutMs = 6_000;
const engineTimeoutMs = 60_000;

export interface ProcessSpec {
  /** `nats`, `consensus-m1`, `ipam`, `registry`, `gateway`, `agent-h1`. */
  readonly name: string;
  readonly command: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** Network namespace of the process. Absent: the cluster's own. */
  readonly netns?: string;
  /** True for Skein's services, which report over IPC when they are ready. */
  readonly saysReady: boolean;
  /** For an engine: it is ready when it responds on this socket, and its pid is in this file. */
  readonly engine?: { readonly socket: string; readonly pidFile: string };
  readonly inheritsHttpSocket?: boolean;
}

export interface ServiceProcessOptions {
  readonly logDir: string;
  readonly nsenter: string;
  readonly httpFd: number;
  readonly onExit: (name: string, reason: string) => void;
}

export class ServiceProcess {
  #child: ChildProcess | null = null;
  #ready: Promise<void> = Promise.resolve();
  #exited: Promise<void> = Promise.resolve();
  #startedAt = 0;
  /** True from the start until a stop or kill is requested. An exit meanwhile is a crash. */
  wanted = false;

  constructor(
    readonly spec: ProcessSpec,
    private readonly options: ServiceProcessOptions,
  ) {}

  get pid(): number | null {
    return this.#child?.pid ?? null;
  }

  /** The pid of the actual program. For an engine this is a child of the init process. */
  get programPid(): number | null {
    const { engine } = this.spec;
    if (engine === undefined || this.#child === null) return this.pid;
    const pid = existsSync(engine.pidFile) ? Number(readOwnFile(engine.pidFile)) : 0;
    return pid > 0 ? pid : this.pid;
  }

  get ranForMs(): number {
    return performance.now() - this.#startedAt;
  }

  get running(): boolean {
    return this.#child !== null;
  }

  start(): void {
    if (this.#child !== null) return;
    const { spec, options } = this;
    const enter =
      spec.netns === undefined ? [] : [options.nsenter, `--net=/run/netns/${spec.netns}`, '--'];
    const [command, ...args] = [...enter, ...spec.command] as [string, ...string[]];
    // eslint-disable-next-line skein/one-file-writer -- a log
    const log = openSync(join(options.logDir, `${spec.name}.log`), 'a', fileMode);
    const child = spawn(command, args, {
      env: {
        PATH: process.env['PATH'] ?? '',
        LD_LIBRARY_PATH: process.env['LD_LIBRARY_PATH'],
        NODE_COMPILE_CACHE: process.env['NODE_COMPILE_CACHE'],
        ...spec.env,
      },
      stdio: [
        'ignore',
        log,
        log,
        ...(spec.saysReady ? (['ipc'] as const) : []),
        ...(spec.inheritsHttpSocket ? [options.httpFd] : []),
      ],
    });
    closeSync(log);
    this.#child = child;
    this.#startedAt = performance.now();
    this.wanted = true;
    this.#exited = new Promise((resolve) => {
      const ended = (reason: string): void => {
        this.#child = null;
        resolve();
        options.onExit(spec.name, reason);
      };
      child.once('exit', (code, signal) => ended(signal ?? `exit code ${code}`));
      child.once('error', (error) => ended(error.message));
    });
    this.#ready = spec.saysReady
      ? this.#readyMessage(child)
      : spec.engine === undefined
        ? Promise.resolve()
        : this.#answers(child, spec.engine.socket);
    this.#ready.catch(() => undefined);
  }

  #readyMessage(child: ChildProcess): Promise<void> {
    return new Promise((resolve, reject) => {
      child.on('message', (message: { type?: string }) => {
        if (message.type === 'ready') resolve();
      });
      child.once('error', reject);
      child.once('exit', (code, signal) => {
        reject(this.#startError(`exited (${signal ?? `exit code ${code}`}) before it was ready`));
      });
    });
  }

  async #answers(child: ChildProcess, socket: string): Promise<void> {
    const deadline = performance.now() + engineTimeoutMs;
    while (!(await engineAnswers(socket))) {
      const hasEnded = child.exitCode !== null || child.signalCode !== null;
      if (hasEnded || performance.now() > deadline) {
        throw this.#startError(hasEnded ? 'ended' : `did not answer within ${engineTimeoutMs} ms`);
      }
      await delay(50);
    }
  }

  #startError(how: string): SkeinError {
    const { name } = this.spec;
    const log = join(this.options.logDir, `${name}.log`);
    const message = `${name} ${how}${lastWords(log)}; see ${log}`;
    return new SkeinError('unavailable', message, { facts: { process: name, log } });
  }

  /** Resolves when the process reports that it is ready. Rejects if it exits before. */
  ready(): Promise<void> {
    return this.#ready;
  }

  async kill(): Promise<void> {
    this.wanted = false;
    const { programPid } = this;
    if (this.#child !== null && programPid !== null) killNow(programPid);
    await this.#exited;
  }

  async stop(): Promise<void> {
    this.wanted = false;
    const child = this.#child;
    if (child === null) return;
    child.kill('SIGTERM');
    const { programPid } = this;
    const limitMs = this.spec.engine === undefined ? stopTimeoutMs : engineTimeoutMs;
    const timer = setTimeout(() => programPid !== null && killNow(programPid), limitMs);
    await this.#exited;
    clearTimeout(timer);
  }
}

/** Resolves when all are ready. */
export async function startAll(processes: readonly ServiceProcess[]): Promise<void> {
  for (const process of processes) process.start();
  await Promise.all(processes.map((process) => process.ready()));
}

export function engineAnswers(socketPath: string): Promise<boolean> {
  return requestOverSocket({ socketPath, path: '/_ping', timeout: 2_000 }).then(
    ({ status }) => status === 200,
    () => false,
  );
}

function killNow(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
  }
}

/** The last line of a log, or the error in it, to show to the user. */
function lastWords(log: string): string {
  const line = readOwnFile(log).trim().split('\n').at(-1) ?? '';
  // Services log JSON. The message of an error includes those of its causes.
  const entry = tryOr(() => JSON.parse(line) as { err?: { message?: string } }, null);
  const words = entry?.err?.message ?? line;
  return words === '' ? '' : ` (${words.slice(0, 300)})`;
}
