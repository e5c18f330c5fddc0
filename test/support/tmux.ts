// A real terminal of a given size, provided by a separate tmux server, that tests can type into and read.

import { execFileSync } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { eventually } from '@skein/waiting';

export const lackingTmux: string | null = (() => {
  try {
    execFileSync('tmux', ['-V']);
    return null;
  } catch {
    return 'not installed: apt install tmux';
  }
})();

const timeoutMs = 20_000;

export class TerminalWindow {
  /** Uses a separate server without the user's settings. */
  readonly #flags: readonly string[] = [
    '-L',
    `skein-${process.pid}-${randomBytes(3).toString('hex')}`,
    '-f',
    '/dev/null',
  ];

  constructor(
    size: { readonly columns: number; readonly rows: number },
    command: readonly string[],
    env: Readonly<Record<string, string>> = {},
  ) {
    const args = ['new-session', '-d', '-x', String(size.columns), '-y', String(size.rows)];
    execFileSync('tmux', [...this.#flags, ...args, ...command], {
      env: { ...process.env, ...env },
    });
  }

  #tmux(...args: readonly string[]): string {
    return execFileSync('tmux', [...this.#flags, ...args]).toString();
  }

  /** Presses keys by their tmux names: `Tab`, `C-c`, `Enter`. */
  press(...keys: readonly string[]): void {
    this.#tmux('send-keys', ...keys);
  }

  type(text: string): void {
    this.#tmux('send-keys', '-l', text);
  }

  resize(columns: number, rows: number): void {
    this.#tmux('resize-window', '-x', String(columns), '-y', String(rows));
  }

  screen(): string {
    return this.#tmux('capture-pane', '-p');
  }

  /** Copies everything that is written to the terminal from now on to this file. */
  record(file: string): void {
    this.#tmux('pipe-pane', `cat > ${file}`);
  }

  /** Waits until the screen matches, and returns it. Throws with the current screen after a timeout. */
  async shows(wanted: RegExp): Promise<string> {
    return eventually(() => {
      const screen = this.screen();
      if (!wanted.test(screen)) throw new Error(`the screen does not show ${wanted}:\n${screen}`);
      return screen;
    }, timeoutMs);
  }

  close(): void {
    this.#tmux('kill-server');
  }
}
