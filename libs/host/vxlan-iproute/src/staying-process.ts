// A process of `ip`, `bridge` or `nft` that keeps running for the next batch, because starting one takes longer than
// writing a hundred rows. Each batch ends with a command that must fail: its error message shows that everything
// before it is done. The process remembers devices by name and keeps its namespace alive, so end it before replacing
// either.

import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import type { Socket } from 'node:net';
import { commandTimeoutMs } from './run-command';

export type Tool = 'ip' | 'bridge' | 'nft';

/** A process that has used more devices ends after its batch, because it remembers each. */
const maxMet = 4_096;

export const stayingCommands: Readonly<Record<Tool, readonly string[]>> = {
  ip: ['ip', '-force', '-batch', '-'],
  bridge: ['bridge', '-force', '-batch', '-'],
  nft: ['nft', '-i'],
};

const marks: Readonly<Record<Tool, string>> = {
  ip: 'link show dev skein-no-such',
  bridge: 'fdb show dev skein-no-such',
  nft: 'list table bridge skein-no-such',
};

export interface Done {
  /** False if the process ended before the batch was done. */
  readonly isDone: boolean;
  readonly entered: boolean;
  /** Error messages. */
  readonly said: string;
  /** Number of lines that the process got before this batch. */
  readonly before: number;
}

interface Running {
  readonly count: number;
  /** Number of lines that the process got before this batch. */
  readonly before: number;
  readonly resolve: (done: Done) => void;
}

export class StayingProcess {
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #ended: Promise<void>;
  readonly #met = new Set<string>();
  #stderr = '';
  #given = 0;
  #running: Running | undefined;
  #last: Promise<unknown> = Promise.resolve();
  isOpen = true;

  constructor(
    private readonly tool: Tool,
    child: ChildProcessWithoutNullStreams,
    onEnd: () => void,
  ) {
    this.#child = child;
    this.#child.stdout.resume();
    this.#child.stderr.on('data', (part: Buffer) => this.#hear(part.toString('utf8')));
    this.#ended = new Promise((resolve) => {
      const ended = (): void => {
        this.isOpen = false;
        this.#lose();
        onEnd();
        resolve();
      };
      this.#child.once('error', (fault) => {
        this.#stderr += fault.message;
        ended();
      });
      this.#child.once('close', ended);
    });
    this.#rest();
  }

  /** Runs one batch at a time, in order. */
  run(text: string, count: number): Promise<Done> {
    const done = this.#last.then(() => this.#write(text, count));
    this.#last = done;
    return done;
  }

  hasMet(device: string): boolean {
    return this.#met.has(device);
  }

  end(): Promise<void> {
    this.isOpen = false;
    this.#hold(true);
    void this.#last.then(() => this.#child.stdin.end());
    return this.#ended;
  }

  #write(text: string, count: number): Promise<Done> {
    this.#hold(true);
    for (const [, device = ''] of text.matchAll(/ dev (\S+)/g)) this.#met.add(device);
    return new Promise((resolve) => {
      const timer = setTimeout(() => this.#child.kill('SIGKILL'), commandTimeoutMs);
      const before = this.#given;
      this.#given += count + 1;
      this.#running = {
        count,
        before,
        resolve: (done) => {
          clearTimeout(timer);
          this.#running = undefined;
          this.#stderr = '';
          this.#rest();
          resolve(done);
        },
      };
      if (this.#child.exitCode !== null || this.#child.pid === undefined) this.#lose();
      this.#child.stdin.write(`${text}${marks[this.tool]}\n`);
    });
  }

  #hear(text: string): void {
    this.#stderr += text;
    const running = this.#running;
    if (running === undefined) return;
    const { count, before } = running;
    const end = `Command failed -:${before + count + 1}\n`;
    const isBatch = this.tool !== 'nft';
    const said = isBatch ? (this.#stderr.endsWith(end) ? this.#stderr : null) : this.#saidByNft();
    if (said !== null) running.resolve({ isDone: true, entered: true, said, before });
  }

  /** Null if more output is expected. */
  #saidByNft(): string | null {
    const at = this.#stderr.lastIndexOf(`\n${marks.nft}\n`);
    if (at < 0 || !/\^\s*$/.test(this.#stderr.slice(at))) return null;
    // The line before the mark is the error message for the mark itself.
    return this.#stderr.slice(0, this.#stderr.lastIndexOf('\n', at - 1) + 1);
  }

  /** The process ended before the batch was done. */
  #lose(): void {
    const entered = !/^nsenter:/m.test(this.#stderr);
    this.#running?.resolve({ isDone: false, entered, said: this.#stderr, before: 0 });
  }

  #rest(): void {
    if (!this.isOpen) return;
    if (this.#met.size > maxMet) {
      void this.end();
      return;
    }
    this.#hold(false);
  }

  /** Only a running batch keeps this process alive. */
  #hold(isHeld: boolean): void {
    const { stdin, stdout, stderr } = this.#child;
    for (const each of [this.#child, stdin as Socket, stdout as Socket, stderr as Socket]) {
      if (isHeld) each.ref();
      else each.unref();
    }
  }
}
