// A `ReconciledHost` in a process of its own, in the network namespace that has the host's name.

import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import type { OverlayShare } from '@skein/vxlan';
import type { Outcome } from './reconciled-host';

export class HostProcess {
  readonly #child: ChildProcess;

  /** `more`: the VXLAN port and the prefix of namespaces. */
  constructor(name: string, vtep: string, more: readonly string[] = []) {
    this.#child = fork(
      new URL('./overlay-host.js', import.meta.url).pathname,
      [name, vtep, ...more],
      {
        execPath: 'nsenter',
        execArgv: [`--net=/run/netns/${name}`, '--', process.execPath],
      },
    );
  }

  program(share: OverlayShare): Promise<Outcome> {
    return this.#ask(share);
  }

  check(): Promise<Outcome> {
    return this.#ask('check');
  }

  stop(): void {
    this.#child.kill('SIGKILL');
  }

  async #ask(request: OverlayShare | 'check'): Promise<Outcome> {
    this.#child.send(request);
    const [answer] = (await once(this.#child, 'message')) as [
      { outcome?: Outcome; fault?: string },
    ];
    if (answer.outcome === undefined) throw new Error(answer.fault);
    return answer.outcome;
  }
}
