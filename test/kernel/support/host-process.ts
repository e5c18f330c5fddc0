// A `ReconciledHost` in a process of its own, in the network namespace that has the host's name.

import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import type { FastCount, Peer } from '@skein/kernel';
import type { EgressState, OverlayShare, TunnelPlan } from '@skein/dataplane';
import type { Outcome } from './reconciled-host';

export interface Tunnel {
  readonly plan: TunnelPlan | undefined;
  /** By public key. */
  readonly privateKeys: Readonly<Record<string, string>>;
}

export type HostRequest =
  | { share: OverlayShare; tunnel: Tunnel | undefined }
  | 'check'
  | 'peers'
  | 'withdraw'
  | 'egressStates'
  | 'fastCounts';

export class HostProcess {
  readonly #child: ChildProcess;

  /** `more`: the VXLAN port, the prefix of namespaces, and imitated `KernelLimits` as JSON. */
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

  program(share: OverlayShare, tunnel?: Tunnel): Promise<Outcome> {
    return this.#ask({ share, tunnel });
  }

  check(): Promise<Outcome> {
    return this.#ask('check');
  }

  peers(): Promise<Peer[]> {
    return this.#ask('peers');
  }

  fastCounts(): Promise<FastCount[]> {
    return this.#ask('fastCounts');
  }

  /** As at the start of a shutdown. */
  withdraw(): Promise<Outcome> {
    return this.#ask('withdraw');
  }

  /** By `egressCheckKey`. */
  egressStates(): Promise<Record<string, EgressState>> {
    return this.#ask('egressStates');
  }

  stop(): void {
    this.#child.kill('SIGKILL');
  }

  async #ask<T>(request: HostRequest): Promise<T> {
    this.#child.send(request);
    const [answer] = (await once(this.#child, 'message')) as [{ outcome?: T; fault?: string }];
    if (answer.outcome === undefined) throw new Error(answer.fault);
    return answer.outcome;
  }
}
