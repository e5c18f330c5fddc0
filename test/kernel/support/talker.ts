// A server and client of TCP and UDP in a network namespace, driven from a scenario.

import { fork, type ChildProcess } from 'node:child_process';
import type { TalkerCommands } from './talker-program';

export class Talker {
  readonly #child: ChildProcess;
  readonly #waiting = new Map<number, (result: unknown) => void>();

  constructor(netns: string, ports: readonly number[] = []) {
    const program = new URL('./talker-program.js', import.meta.url).pathname;
    this.#child = fork(program, [netns, ...ports.map(String)], {
      execPath: 'nsenter',
      execArgv: [`--net=/run/netns/${netns}`, '--', process.execPath],
    });
    this.#child.on('message', ([id, result]: [number, unknown]) => this.#waiting.get(id)?.(result));
  }

  run<C extends keyof TalkerCommands>(
    command: C,
    ...values: Parameters<TalkerCommands[C]>
  ): ReturnType<TalkerCommands[C]> {
    const id = this.#waiting.size;
    this.#child.send([id, command, ...values]);
    return new Promise<unknown>((done) => this.#waiting.set(id, done)) as ReturnType<
      TalkerCommands[C]
    >;
  }

  stop(): void {
    this.#child.kill('SIGKILL');
  }
}
