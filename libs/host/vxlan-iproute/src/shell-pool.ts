// Small shells that wait to be replaced by a command. Forking this large process blocks it for milliseconds, which
// would happen just when a container engine waits for an address.

import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import type { Socket } from 'node:net';
import { quoted } from './command-shell';
import { startProcess } from './start-process';

/** Enough for the first container of a network, including the commands in the host's namespace. */
const count = 5;
/** New shells are started one at a time, after the current work is done. */
const refillMs = 500;
/** Reads only one line of its input. The rest is for the command. */
const script = 'IFS= read -r command && eval "exec $command"';

export class ShellPool {
  readonly #waiting: ChildProcessWithoutNullStreams[] = [];
  #refill: NodeJS.Timeout | undefined;

  constructor() {
    this.#refillSoon();
  }

  /**
   * Starts the command in its own process group. Its arguments must not contain line breaks. Throws if no process can
   * be started.
   */
  start(argv: readonly string[]): ChildProcessWithoutNullStreams {
    this.#refillSoon();
    const spare = this.#waiting.pop();
    if (spare === undefined) {
      const [command = '', ...args] = argv;
      return startProcess(command, args);
    }
    spare.stdin.write(`${argv.map(quoted).join(' ')}\n`);
    return spare;
  }

  #refillSoon(): void {
    clearTimeout(this.#refill);
    this.#refill = setTimeout(() => {
      this.#add();
      if (this.#waiting.length < count) this.#refillSoon();
    }, refillMs).unref();
  }

  /** The shell ends with this process, because its input is closed then. */
  #add(): void {
    if (this.#waiting.length >= count) return;
    const spare = this.#tryStart();
    if (spare === null) return;
    const { stdin, stdout, stderr } = spare;
    for (const each of [spare, stdin as Socket, stdout as Socket, stderr as Socket]) each.unref();
    const drop = (): void => {
      const at = this.#waiting.indexOf(spare);
      if (at >= 0) this.#waiting.splice(at, 1);
    };
    spare.once('error', drop).once('close', drop);
    this.#waiting.push(spare);
  }

  /** Null if no process can be started now. The next refill tries again. */
  #tryStart(): ChildProcessWithoutNullStreams | null {
    try {
      return startProcess('sh', ['-c', script]);
    } catch {
      return null;
    }
  }
}
