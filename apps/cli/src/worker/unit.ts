// A program that the supervisor runs in place of systemd, with the last lines of its log.

import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { stdout } from '@skein/machine';
import type { UnitCommand } from './unit-file';

const restartMs = 250;
const stopLimitMs = 10_000;
const maxLogLines = 200;

export interface UnitOptions {
  /** Is called for each run, since the settings may have changed. */
  readonly command: () => UnitCommand;
  /** It is not started again when it ends. */
  readonly isOneShot?: boolean;
}

export class Unit {
  readonly log: { readonly atMs: number; readonly line: string }[] = [];
  #child: ChildProcess | undefined;
  #restart: NodeJS.Timeout | undefined;
  #restarts = 0;
  #startedAtUs = 0n;
  #isWanted = false;

  constructor(private readonly options: UnitOptions) {}

  get isActive(): boolean {
    return this.#isWanted;
  }

  /** As `systemctl show` names them. */
  get properties(): Record<string, string> {
    const betweenRuns = this.#isWanted ? 'auto-restart' : 'dead';
    return {
      LoadState: 'loaded',
      ActiveState: this.#isWanted ? 'active' : 'inactive',
      SubState: this.#child === undefined ? betweenRuns : 'running',
      MainPID: String(this.#child?.pid ?? 0),
      NRestarts: String(this.#restarts),
      InvocationID: String(this.#startedAtUs),
      ExecMainStartTimestampMonotonic: String(this.#startedAtUs),
    };
  }

  start(): void {
    if (this.#isWanted) return;
    this.#isWanted = true;
    this.#restarts = 0;
    this.#run();
  }

  /** Resolves when the present run has ended. */
  async ended(): Promise<void> {
    if (this.#child !== undefined) await once(this.#child, 'exit');
  }

  async stop(): Promise<void> {
    this.#isWanted = false;
    clearTimeout(this.#restart);
    const child = this.#child;
    child?.kill();
    const limit = setTimeout(() => child?.kill('SIGKILL'), stopLimitMs);
    await this.ended();
    clearTimeout(limit);
  }

  /** Writes a line to the program's input. */
  async tell(line: string): Promise<void> {
    const input = this.#child?.stdin;
    if (input) await new Promise((resolve) => input.write(`${line}\n`, resolve));
  }

  #run(): void {
    const { words, env } = this.options.command();
    // A process that outlives the container must not hold the container's own output open.
    const child = spawn(words[0]!, words.slice(1), { env });
    this.#child = child;
    child.stdin.on('error', () => undefined);
    this.#startedAtUs = process.hrtime.bigint() / 1_000n;
    for (const output of [child.stdout, child.stderr])
      createInterface(output).on('line', (line) => this.#note(line));
    child.once('exit', () => {
      this.#child = undefined;
      if (this.options.isOneShot) this.#isWanted = false;
      if (!this.#isWanted) return;
      this.#restarts += 1;
      this.#restart = setTimeout(() => this.#run(), restartMs);
    });
  }

  #note(line: string): void {
    stdout.line(line);
    if (this.log.push({ atMs: Date.now(), line }) > maxLogLines) this.log.shift();
  }
}
