// A server and a client in one network namespace, in a process that stays, so that a scenario can make many calls quickly.

import { fork, type ChildProcess } from 'node:child_process';

export interface Call {
  readonly to: string;
  readonly port?: number;
  readonly isUdp?: boolean;
  /** The text is padded to this length. */
  readonly bytes?: number;
  readonly text?: string;
  readonly from?: string;
  readonly fromPort?: number;
  readonly waitMs?: number;
  /** The TCP connection sends its text only at `release`. */
  readonly isHeld?: boolean;
}

export type PeerRequest = Call | 'heard' | 'release';

export class Peer {
  readonly #child: ChildProcess;
  readonly #waiting: ((answer: string) => void)[] = [];

  constructor(netns: string) {
    this.#child = fork(new URL('./peer-program.js', import.meta.url).pathname, [netns], {
      execPath: 'nsenter',
      execArgv: [`--net=/run/netns/${netns}`, '--', process.execPath],
    });
    this.#child.on('message', ({ id, answer }: { id: number; answer: string }) =>
      this.#waiting[id]?.(answer),
    );
  }

  /** The server's name, the address that it saw, and the number of bytes. Or an error's code, or "nothing". */
  call(to: string, more: Omit<Call, 'to'> = {}): Promise<string> {
    return this.#ask({ to, ...more });
  }

  /** The texts of all datagrams so far. */
  async heard(): Promise<string[]> {
    return (await this.#ask('heard')).split('\n');
  }

  async release(): Promise<void> {
    await this.#ask('release');
  }

  stop(): void {
    this.#child.kill('SIGKILL');
  }

  #ask(request: PeerRequest): Promise<string> {
    return new Promise((resolve) =>
      this.#child.send({ id: this.#waiting.push(resolve) - 1, request }),
    );
  }
}
