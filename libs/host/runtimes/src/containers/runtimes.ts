// Answers the questions that concern all runtimes of a host together.

import type { Part, TimeLimit } from '@skein/agent';
import type { Fault } from '@skein/problems';
import { startFaults } from './starts/start-faults';
import type { DownContainer } from './starts/start-plan';

export interface RuntimeAnswers {
  /** The containers that got no network. */
  readonly down: readonly DownContainer[];
  /** Resolves when the runtime has the network. Rejects with the reason if it does not get it. */
  awaitNetwork?(networkId: string, limit: TimeLimit): Promise<void>;
}

export class Runtimes implements Part {
  constructor(private readonly all: readonly RuntimeAnswers[]) {}

  problems(): Fault[] {
    return startFaults(this.all.flatMap(({ down }) => down));
  }

  async awaitNetwork(networkId: string, limit: TimeLimit): Promise<void> {
    await Promise.all(this.all.map(async (runtime) => runtime.awaitNetwork?.(networkId, limit)));
  }
}
